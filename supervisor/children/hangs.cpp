// Looking after the children once a second: which of them hangs, and which still runs an old program.
#include <algorithm>
#include <csignal>

#include "supervisor/children/children.h"
#include "supervisor/log/logging.h"

namespace motet::supervisor {
namespace {

// While motetctl waits for motet-admin: its successor must answer within motetctl's 2.5 s.
constexpr Duration kAskedMax = seconds(1);
constexpr Duration kAdminEndMax = milliseconds(300);  // after SIGKILL

HangWatch::Child kind_of(const Plan& plan, std::size_t index) {
    if (index == kMembership) return HangWatch::Child::membership;
    return index == plan.admin() ? HangWatch::Child::admin : HangWatch::Child::worker;
}

}  // namespace

void Children::look_after() {
    for (std::size_t i = 0; i < plan_.size(); ++i)
        look_for_hang(i, HangWatch::limit(kind_of(plan_, i), node_.options.hang, node_.configuration.patience()));
    std::erase_if(abandoned_, [](const Process& process) { return reap(process).ended; });
    renew_workers();
    if (node_.now - not_hung_before_ < kTick * 2) real_time_.begin_anew();
    if (children_[kMembership].started) real_time_.look(node_, children_[kMembership].process.pid);
}

void Children::look_at_admin() { look_for_hang(plan_.admin(), kAskedMax); }

// After an upgrade this process is the new program and its workers are not. One after the other is replaced like one that
// was killed, which its clients do not notice. Membership stays until the next restart: its end would take the node out of
// its ring.
void Children::renew_workers() {
    if (!renewing_ || state_.stopping()) return;
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (state_.phase(i) != Phase::ready && !state_.failed(i)) return;
    while (*renewing_ < plan_.size()) {
        const std::size_t i = (*renewing_)++;
        if (!state_.running(i)) continue;
        // A service of a third party may save no state, and would then lose its clients for the sake of a library.
        const pid_t pid = children_[i].process.pid;
        if (plan_[i].path != nullptr ? !is_outdated(pid) : replaced_code(pid).empty()) continue;
        MOTET_LOG(notice, "%s still runs a program or library from before the upgrade and is replaced", plan_[i].program);
        children_[i].renewed = true;
        send_signal(children_[i].process, SIGKILL);
        return;
    }
    renewing_.reset();
    if (is_outdated(children_[kMembership].process.pid))
        MOTET_LOG(notice, "motet-membership still runs the program from before the upgrade, until motet is restarted");
}

// We may have slept ourselves (SIGSTOP, a paused machine): then nobody is to blame.
void Children::look_for_hang(std::size_t index, Duration limit) {
    Child& child = children_[index];
    const Instant now = node_.now;
    const bool is_admin = index == plan_.admin();
    if (is_admin && state_.phase(index) == Phase::killed) {
        admin_killed_at_ = std::min(admin_killed_at_, now);
        if (now - admin_killed_at_ >= kAdminEndMax) on_exit(index, true);
        return;
    }
    if (!state_.has_links(index) && !(is_admin && state_.phase(index) == Phase::launched)) return;
    if (now - not_hung_before_ < kTick * 2) child.watch.begin_anew();
    const std::optional<ProcessTime> time = time_of(child.process.pid);
    if (!time) return;  // it is gone; its exit follows
    const std::optional<metrics::StatusText>& status = child.page.read();
    const WorkerState::Look look = child.state.look();
    // A service that may be at a breakpoint has the whole of --hang-ms, also with work in hand.
    const bool may_be_debugged = node_.options.unprotected && plan_[index].path != nullptr;
    const bool has_work = state_.phase(index) == Phase::ready && (look.busy || child.link.waiting());
    const HangWatch::Look seen{.page_written = status ? static_cast<std::uint64_t>(status->written_ns) : 0,
                               .inputs = look.heartbeat,
                               .has_work = has_work && !may_be_debugged,
                               .used = time->used,
                               .runnable = time->runnable,
                               .waits_for_disk = time->waits_for_disk};
    const std::optional<HangWatch::Hang> hang = child.watch.look(kind_of(plan_, index), seen, limit, now);
    if (!hang) return;
    const std::string lasting = std::to_string(hang->lasting.ms()) + " ms";
    const std::string what =
        hang->has_work ? "has not moved for " + lasting + " although it has work" : "has been silent for " + lasting;
    const std::string hand = look.kind != 0 ? ", with " + in_hand(look) + " in hand" : "";
    spool::Record event = child.event(plan_[index], "hung", log::Level::error, what + hand + "; it is replaced");
    event.recorder = child.page.recorder();
    logging::note(std::move(event));
    const logging::Quiet said;
    MOTET_LOG(error, "%s %s. It is replaced", plan_[index].program, what.c_str());
    Actions actions;
    state_.on_hung(index, now, actions);
    act(actions);
}

}  // namespace motet::supervisor
