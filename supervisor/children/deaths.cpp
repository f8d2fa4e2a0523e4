// The end of a child: what it said last, why it ended, and what a successor can go on with.
#include <csignal>
#include <utility>

#include "libs/ring/state_page.h"
#include "libs/sandbox/calls.h"
#include "supervisor/children/children.h"
#include "supervisor/log/logging.h"

namespace motet::supervisor {
namespace {

constexpr int kLastMessages = 1 << 16;     // of a child that has ended: more than its socket holds
constexpr std::uint64_t kSomeWork = 4096;  // bytes of inputs: more than come by themselves in a moment

}  // namespace

std::string in_hand(const WorkerState::Look& look) {
    const std::string position = "position " + std::to_string(look.position);
    switch (static_cast<ring::Marker>(look.kind)) {
        case ring::Marker::none: return "nothing";
        case ring::Marker::request:
            return "a request of connection " + std::to_string(look.conn) + ", which ends at " + position;
        case ring::Marker::delivery: return "a delivery (" + position + ")";
        default: return "an input of its own (" + position + ")";
    }
}

void Children::on_exit(std::size_t index, bool abandon) {
    Child& child = children_[index];
    if (!child.process.pidfd) return;
    hear_out(index);
    Ended ended = reap(child.process);
    if (!ended.ended && !abandon) return;
    if (!ended.ended)
        ended = {.signalled = true, .code = SIGKILL, .text = "killed, but one of its threads still waits for a disk"};
    const bool renewed = std::exchange(child.renewed, false) && ended.signalled && ended.code == SIGKILL;
    if (renewed) ended.text = "replaced after an upgrade";
    for (int i = 0; i < 16; ++i) child.read_errors(plan_[index], node_.now);
    child.last_exit = ended.text;
    const bool expected = renewed || (state_.stopping() && !ended.signalled && ended.code == 0);
    note_exit(index, ended, expected);
    {
        const logging::Quiet said;
        if (expected)
            MOTET_LOG(info, "%s has stopped", plan_[index].program);
        else
            MOTET_LOG(warning, "%s (pid %d) ended after %lld ms: %s", plan_[index].program,
                      static_cast<int>(child.process.pid),
                      static_cast<long long>((node_.now - state_.launched_at(index)).ms()), ended.text.c_str());
    }
    const State::Legacy legacy = is_worker(index) ? judge_death(index, ended) : State::Legacy();
    owner_.on_exit(index);
    // A socket that has filled up while this process was late has lost membership's word that the node must end.
    if (index == kMembership && !ended.signalled && ended.code == kExitGivenUp) owner_.stop_with(ended.code, nullptr);
    // A job of disk.h may hold the same files, and would keep them in the poller.
    for (const UniqueFd* fd : {&child.control, &child.process.pidfd, &child.process.errors})
        node_.poller->remove(fd->get());
    if (!ended.ended) abandoned_.push_back(std::move(child.process));
    if (index == plan_.admin()) admin_killed_at_ = kNever;
    child.process = {};
    child.control.reset();
    child.started = child.go_owed = false;
    Actions actions;
    state_.on_exit(index, node_.now, actions, legacy);
    act(actions);
}

// Everything it has said still counts: connections that are gone, what its ring has agreed upon, why it could not go on.
// Only its own start does not.
void Children::hear_out(std::size_t index) {
    const Child& child = children_[index];
    control::Message message;
    for (int i = 0; i < kLastMessages && child.control; ++i) {
        const control::Received received = control::receive(child.control.get(), false, message);
        if (received == control::Received::nothing || received == control::Received::closed) return;
        if (received == control::Received::malformed || message.type() == control::Type::hello ||
            message.type() == control::Type::ready)
            continue;
        on_message(index, message);
    }
}

// Whether a successor can go on, and without what. An input that has ended two workers in a row is not tried a third time:
// a request costs its client the connection, anything else the service its state.
State::Legacy Children::judge_death(std::size_t index, const Ended& ended) {
    Child& child = children_[index];
    const WorkerState::Look left = child.state.look();
    State::Legacy legacy{.resumable = child.link && left.resumable && !child.broken,
                         .progressed = child.link && (child.link.delivered() != child.delivered_at_start ||
                                                      left.snapshot != child.snapshot_at_start ||
                                                      left.journal > child.journal_at_start + kSomeWork)};
    const bool killed = ended.signalled && ended.code == SIGKILL && !child.aborted;  // by somebody outside: nobody's fault
    if ((killed && state_.phase(index) == Phase::ready) || (child.aborted && index == plan_.admin()))
        legacy.progressed = true;  // and no sign that the next life will be short
    if (!ended.signalled || killed || left.kind == 0) return legacy;
    const Fault fault{left.kind, left.conn, left.position};
    const auto kind = static_cast<ring::Marker>(fault.kind);
    MOTET_LOG(warning, "%s died while handling %s", plan_[index].program, in_hand(left).c_str());
    if (fault != std::exchange(child.last_fault, fault)) {
        legacy.pause = true;
        return legacy;
    }
    if (kind == ring::Marker::request) {
        if (child.quarantine.size() == Child::kQuarantineMax) child.quarantine.erase(child.quarantine.begin());
        child.quarantine.push_back(fault);
        MOTET_LOG(error, "%s: connection %llu will be disconnected: the same request crashed two workers",
                  plan_[index].program, static_cast<unsigned long long>(fault.conn));
    } else {
        MOTET_LOG(error,
                  "%s: two workers crashed on the same input; the service restarts without its saved state and its clients "
                  "are disconnected",
                  plan_[index].program);
        legacy.resumable = false;
    }
    return legacy;
}

// With what only now can be told: the call it was killed for, what it wrote last.
void Children::note_exit(std::size_t index, const Ended& ended, bool expected) {
    Child& child = children_[index];
    spool::Record event = child.event(plan_[index], "exit", expected ? log::Level::info : log::Level::warning, ended.text);
    if (ended.signalled)
        event.is.signal = ended.code;
    else
        event.is.exit_code = ended.code;
    if (ended.signalled && ended.code == SIGSYS &&
        (event.is.system_call = kernel_log_.killed_for(child.process.pid)) >= 0) {
        event.fields = sandbox::call_name(event.is.system_call);
        event.text = child.last_exit =
            "killed for a system call outside its list: " + std::to_string(event.is.system_call) + " (" + event.fields +
            ")";
        MOTET_LOG(error, "%s (pid %d) was %s. This can be an attack: check this host", plan_[index].program,
                  static_cast<int>(child.process.pid), event.text.c_str());
    } else if (ended.signalled && ended.code == SIGSYS)
        event.text = child.last_exit =
            ended.text + "; the kernel's log does not name the call. Where auditd runs: ausearch -m SECCOMP -p " +
            std::to_string(child.process.pid);
    if (!expected) event.recorder = child.page.recorder();
    logging::note(std::move(event));
}

}  // namespace motet::supervisor
