#include "supervisor/children/state.h"

#include <algorithm>
#include <array>
#include <utility>

#include "libs/base/assert.h"

namespace motet::supervisor {

const char* name(Phase phase) {
    switch (phase) {
        case Phase::down: return "down";
        case Phase::waiting: return "waiting to be restarted";
        case Phase::launched:
        case Phase::greeted: return "starting";
        case Phase::handed_over: return "started";
        case Phase::ready: return "ready";
        case Phase::aborting:
        case Phase::killed: return "being replaced";
        case Phase::stopping: return "stopping";
    }
    return "down";
}

void State::start(Instant now, Actions& out) {
    for (std::size_t i = 0; i < children_.size(); ++i) launch(i, now, out);
}

void State::launch(std::size_t child, Instant now, Actions& out) {
    Child& c = children_[child];
    c.phase = Phase::launched;
    c.launched_at = now;
    c.ready_in_this_life = false;
    c.due = now + kHelloLimit;
    ++c.launches;
    out.push_back({Action::Kind::launch, child});
}

void State::hand_over(std::size_t child, Instant now, Actions& out) {
    Child& c = children_[child];
    c.phase = Phase::handed_over;
    c.handed_over_at = now;
    if (child != 0 && c.link == 0) c.link = c.launches;
    c.due = kNever;
    out.push_back({Action::Kind::hand_over, child});
}

void State::kill(std::size_t child, Actions& out) {
    children_[child].phase = Phase::killed;
    children_[child].due = kNever;
    out.push_back({Action::Kind::kill, child});
}

void State::cut_clients(std::size_t child, Actions& out) {
    MOTET_ASSERT(child != 0 && !has_links(child), "child %zu would go on with a link that has ended", child);
    children_[child].kept = false;
    children_[child].link = 0;
    out.push_back({Action::Kind::cut_clients, child});
}

void State::on_hello(std::size_t child, Instant now, Actions& out) {
    Child& c = children_[child];
    if (c.phase != Phase::launched) return;
    c.start_pause = {};
    if (child == 0) {
        c.phase = Phase::greeted;
        c.due = now + kGatherLimit;
    } else {
        hand_over(child, now, out);
    }
    greet_membership(now, out);
}

// A worker's link that comes after GO makes the ring form again, so the first GO waits for all hellos, but not for long.
void State::greet_membership(Instant now, Actions& out) {
    if (children_[0].phase != Phase::greeted) return;
    bool awaited = false;
    for (std::size_t i = 1; i < children_.size(); ++i) awaited = awaited || (i != outlasting_ && phase(i) == Phase::launched);
    if (!awaited || now >= children_[0].due) hand_over(0, now, out);
}

void State::on_ready(std::size_t child, Instant) {
    Child& c = children_[child];
    if (c.phase != Phase::handed_over) return;
    c.phase = Phase::ready;
    c.was_ready = c.ready_in_this_life = true;
    c.kept = false;
}

void State::hurry(std::size_t child, Instant now, Actions& out) {
    if (phase(child) == Phase::waiting) launch(child, now, out);
}

void State::on_hung(std::size_t child, Instant now, Actions& out) {
    Child& c = children_[child];
    if (!running(child) || c.phase == Phase::aborting || c.phase == Phase::killed || c.phase == Phase::stopping) return;
    c.phase = Phase::aborting;
    c.due = now + kAbortGrace;
    out.push_back({Action::Kind::abort, child});
}

void State::on_broken(std::size_t child, Instant, Actions& out) {
    if (running(child) && children_[child].phase != Phase::killed) kill(child, out);
}

// All nodes may be waiting for this, so it does not wait for an exit, which a hung disk can put off.
bool State::on_link_broken(std::size_t child, std::uint64_t link, Instant now, Actions& out) {
    if (link == 0 || children_[child].link != link) return false;
    if (phase(child) != Phase::launched) on_broken(child, now, out);   // one that is only starting gets a new link
    cut_clients(child, out);
    return true;
}

// Deaths 1-3 of a streak cost nothing, 4-6 a moment, more 1 s doubling to 10 s. A life that got some work done ends a streak.
Duration State::count_death(std::size_t child, Instant now, bool progressed) {
    Child& c = children_[child];
    if (child == 0) progressed = now - c.launched_at >= kRingHeld;
    if (c.ready_in_this_life && (progressed || now - c.launched_at >= kLivedWell)) c.streak = 0;
    ++c.streak;
    if (now - c.crowd_since >= kLivedWell) c.crowd = 0, c.crowd_since = now;
    if (++c.crowd > kCrowdedDeaths && c.streak == 1) return kCrowdedDelay;
    if (c.streak >= kStreakMax) return kFailedRetry;
    if (c.streak <= 3) return {};
    if (c.streak <= 6) return std::array{milliseconds(10), milliseconds(50), milliseconds(200)}[c.streak - 4];
    return std::min(seconds(std::int64_t{1} << (c.streak - 7)), seconds(10));
}

void State::on_exit(std::size_t child, Instant now, Actions& out, Legacy legacy) {
    Child& c = children_[child];
    if (!running(child)) return;
    c.phase = Phase::down;
    c.due = kNever;
    Duration delay = stops(child) ? Duration() : count_death(child, now, legacy.progressed);
    if (legacy.pause) delay = std::max(delay, kSecondTryPause);
    c.kept = child != 0 && legacy.resumable && !stopping_ && c.streak < kStreakMax;
    if (child != 0 && !c.kept) cut_clients(child, out);
    if (stops(child)) return next_stop_step(now, out);

    const bool just_failed = c.streak == kStreakMax;
    // A worker that has served before may recover; what never came up will not by itself.
    if (just_failed && (child == 0 || (child < own_ && !c.was_ready))) {
        out.push_back({Action::Kind::failed, child, kExitGaveUp});
        return stop(kExitGaveUp, now, out);
    }
    if (just_failed) out.push_back({Action::Kind::failed, child, 0});
    c.phase = Phase::waiting;
    c.due = now + delay;
    greet_membership(now, out);
    on_time(now, out);
}

void State::on_not_started(std::size_t child, Instant now, Actions& out) {
    Child& c = children_[child];
    if (!running(child)) return;
    c.phase = Phase::down;
    c.due = kNever;
    if (c.start_pause == Duration()) c.not_started_since = now;
    c.start_pause = std::clamp(c.start_pause * 2, kStartPause, kStartPauseMax);
    if (child != 0 && c.kept && (stopping_ || now - c.not_started_since >= kWithoutWorkerMax)) cut_clients(child, out);
    if (stops(child)) return next_stop_step(now, out);
    c.phase = Phase::waiting;
    c.due = now + c.start_pause;
    greet_membership(now, out);
}

bool State::any_worker_running() const {
    for (std::size_t i = 1; i < children_.size(); ++i)
        if (running(i) && i != outlasting_) return true;
    return false;
}

void State::on_time(Instant now, Actions& out) {
    for (std::size_t i = 0; i < children_.size(); ++i) {
        Child& c = children_[i];
        if (c.due > now) continue;
        if (stops(i)) {
            c.due = kNever;
            if (running(i)) kill(i, out);
            continue;
        }
        switch (c.phase) {
            case Phase::launched:
            case Phase::aborting: kill(i, out); break;
            case Phase::greeted: greet_membership(now, out); break;
            case Phase::waiting:
                launch(i, now, out);
                break;
            default: c.due = kNever;
        }
    }
}

Instant State::deadline() const {
    Instant first = kNever;
    for (const Child& c : children_) first = std::min(first, c.due);
    return first;
}

void State::stop(int code, Instant now, Actions& out) {
    if (stopping_) return;
    stopping_ = true;
    exit_code_ = code;
    for (std::size_t i = 1; i < children_.size(); ++i) {
        Child& c = children_[i];
        if (i == outlasting_) continue;
        if (!running(i)) {
            c.phase = Phase::down;
            c.due = kNever;
            if (c.kept) cut_clients(i, out);
        } else if (has_links(i)) {
            c.phase = Phase::stopping;
            c.due = now + kStopLimit;
            out.push_back({Action::Kind::ask_to_stop, i});
        } else if (c.phase != Phase::killed) {
            kill(i, out);
        }
    }
    next_stop_step(now, out);
}

// Membership is asked last, so that the workers' leaves go out before the ring's.
void State::next_stop_step(Instant now, Actions& out) {
    if (any_worker_running()) return;
    Child& m = children_[0];
    if (has_links(0)) {
        m.phase = Phase::stopping;
        m.due = now + kStopLimit;
        out.push_back({Action::Kind::ask_to_stop, 0});
    } else if (!running(0)) {
        m.phase = Phase::down;
        m.due = kNever;
        if (!quit_said_) out.push_back({Action::Kind::quit, 0, exit_code_});
        quit_said_ = true;
    } else if (m.phase != Phase::killed && m.phase != Phase::stopping) {
        kill(0, out);
    }
}

}  // namespace motet::supervisor
