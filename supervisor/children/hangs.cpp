// Looking after the children once a second: which of them hangs, and which still runs an old program.
#include <algorithm>
#include <csignal>

#include "supervisor/children/children.h"
#include "supervisor/log/logging.h"

namespace motet::supervisor {
namespace {

constexpr Duration kStuckMax = seconds(3);  // a worker that has work and does none
// While motetctl waits for motet-admin: its successor must answer within motetctl's 2.5 s.
constexpr Duration kAskedMax = seconds(1);
constexpr Duration kAdminEndMax = milliseconds(300);  // after SIGKILL

}  // namespace

void Children::look_after() {
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        // The other nodes wait for this one too, and we do not give up sooner.
        const Duration limit = i == kMembership     ? std::max(node_.options.hang, node_.configuration.patience())
                               : i == plan_.admin() ? std::min(node_.options.hang, kStuckMax)
                                                    : node_.options.hang;
        look_for_hang(i, limit);
    }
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
    if (!outdated_ || state_.stopping()) return;
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (state_.phase(i) != Phase::ready && !state_.failed(i)) return;
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        if (!is_worker(i) || !state_.running(i) || !is_outdated(children_[i].process.pid)) continue;
        MOTET_LOG(notice, "%s still runs the program from before the upgrade and is replaced; its clients stay",
                  plan_[i].program);
        children_[i].renewed = true;
        send_signal(children_[i].process, SIGKILL);
        return;
    }
    outdated_ = false;
    if (is_outdated(children_[kMembership].process.pid))
        MOTET_LOG(notice, "motet-membership still runs the program from before the upgrade, until motet is restarted");
}

// A child publishes its page at least every second, and a worker counts what it takes in. We may have slept ourselves
// (SIGSTOP, a paused machine): then nobody is to blame.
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
    if (now - not_hung_before_ < kTick * 2) {
        child.silent.begin_anew();
        child.stuck.begin_anew();
    }
    const std::optional<ProcessTime> time = time_of(child.process.pid);
    if (!time) return;  // it is gone; its exit follows
    const std::optional<metrics::StatusText>& status = child.page.read();
    const WorkerState::Look look = child.state.look();
    // Membership has no such excuse: at its limit the other nodes have given this one up, whatever it waits for.
    const bool held_up = time->runnable || (time->waits_for_disk && index != kMembership);
    const Stall::Look working{look.heartbeat, look.busy || child.link.waiting(), time->used, held_up};
    const Stall::Look speaking{status ? static_cast<std::uint64_t>(status->written_ns) : 0, true, time->used, held_up};
    std::string what;
    if (child.state && state_.phase(index) == Phase::ready && child.stuck.look(now, working, std::min(limit, kStuckMax)))
        what = "has not moved for " + std::to_string(child.stuck.lasting(now).ms()) + " ms although it has work";
    else if (child.silent.look(now, speaking, limit))
        what = "has been silent for " + std::to_string(child.silent.lasting(now).ms()) + " ms";
    else
        return;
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
