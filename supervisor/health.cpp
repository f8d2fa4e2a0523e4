// Looking after the children once a second: which of them hangs, and whether the machine makes membership wait.
#include <algorithm>
#include <csignal>

#include "libs/base/log.h"
#include "libs/config/totem_settings.h"
#include "supervisor/events.h"
#include "supervisor/parts.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

constexpr Duration kStuckMax = seconds(3);  // a worker that has work and does none
// Silence is counted from the last status page, and the quorum worker is to notice the end of its leases first.
constexpr Duration kBeyondPatience = seconds(2);

}  // namespace

// The other nodes wait token + consensus for this one. Neither we nor the service manager give up sooner.
void Supervisor::configure_patience() {
    const config::TotemSettings totem = config::derive(start_.configuration.snapshot);
    const Duration patience = totem.token + totem.consensus + kBeyondPatience;
    membership_hang_ = std::max(start_.options.hang, patience);
    notify_.tolerate(patience);
}

bool Supervisor::membership_is_realtime() const {
    const Scheduling::RealTime wanted = scheduling_of(start_.configuration.snapshot).real_time;
    return realtime_priority_ > 0 &&
           (wanted == Scheduling::RealTime::always || (wanted == Scheduling::RealTime::as_needed && urgency_.realtime()));
}

// Membership that the machine makes wait is real-time for a while.
void Supervisor::look_for_waits() {
    const Child& membership = children_[kMembership];
    if (realtime_priority_ == 0 || !membership.started ||
        scheduling_of(start_.configuration.snapshot).real_time != Scheduling::RealTime::as_needed)
        return;
    const auto waits = waits_of(membership.process.pid);
    if (!waits) return;
    if (now_ - not_hung_before_ < kTick * 2) urgency_.begin_anew();
    const bool changed = urgency_.look(now_, *waits);
    if (changed && urgency_.realtime())
        MOTET_LOG(notice,
                  "motet-membership %s in the last second and is real-time now, for %lld s. "
                  "If this comes often, the machine is overloaded: add processors or reduce its load",
                  urgency_.mean().ns == 0
                      ? "did not get a processor"
                      : ("waited " + std::to_string(urgency_.mean().ns / 1000) + " us for a processor on average").c_str(),
                  static_cast<long long>(urgency_.span().ms() / 1000));
    else if (changed)
        MOTET_LOG(info, "motet-membership is no longer real-time");
    // Once also behind a predecessor, which may have left it the other way.
    if (changed || (resumed_ && !scheduled_))
        set_realtime(membership.process.pid, urgency_.realtime() ? realtime_priority_ : 0);
    scheduled_ = true;
}

// After an upgrade this process is the new program and its workers are not. One after the other is replaced like one that
// was killed, which its clients do not notice. Membership stays until the next restart: its end would take the node out of
// its ring.
void Supervisor::renew_workers() {
    if (!resumed_ || renewed_ || state_.stopping()) return;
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
    renewed_ = true;
    if (is_outdated(children_[kMembership].process.pid))
        MOTET_LOG(notice, "motet-membership still runs the program from before the upgrade, until motet is restarted");
}

// A child publishes its page at least every second, and a worker counts what it takes in. We may have slept ourselves
// (SIGSTOP, a paused machine): then nobody is to blame.
void Supervisor::look_for_hung_children() {
    Actions actions;
    const bool slept = now_ - not_hung_before_ < kTick * 2;
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        Child& child = children_[i];
        if (!state_.has_links(i)) continue;
        if (slept) {
            child.silent.begin_anew();
            child.stuck.begin_anew();
        }
        const std::optional<ProcessTime> time = time_of(child.process.pid);
        if (!time) continue;  // it is gone; its exit follows
        const std::optional<metrics::StatusText>& status = child.page.read();
        const WorkerState::Look look = is_worker(i) ? child.state.look() : WorkerState::Look();
        const std::string hand = look.kind != 0 ? ", with " + in_hand(look) + " in hand" : "";
        std::string what;
        if (is_worker(i) && child.state && state_.phase(i) == Phase::ready &&
            child.stuck.look(now_,
                             {.progress = look.heartbeat,
                              .has_work = look.busy || child.link.waiting(),
                              .used = time->used,
                              .runnable = time->runnable},
                             std::min(start_.options.hang, kStuckMax)))
            what = "has not moved for " + std::to_string(child.stuck.lasting(now_).ms()) + " ms although it has work";
        else if (child.silent.look(now_,
                                   {.progress = status ? static_cast<std::uint64_t>(status->written_ns) : 0,
                                    .used = time->used,
                                    .runnable = time->runnable},
                                   i == kMembership ? membership_hang_ : start_.options.hang))
            what = "has been silent for " + std::to_string(child.silent.lasting(now_).ms()) + " ms";
        if (what.empty()) continue;
        events::note({.process = plan_[i].name,
                      .pid = child.process.pid,
                      .kind = "hung",
                      .level = log::Level::error,
                      .text = what + hand + "; it is replaced",
                      .system_call_name = {},
                      .last = child.page.recorded()});
        const events::Quiet said;
        MOTET_LOG(error, "%s %s. It is replaced", plan_[i].program, what.c_str());
        state_.on_hung(i, now_, actions);
    }
    act(std::move(actions));
}

}  // namespace motet::supervisor
