#include "tests/sim/processes.h"

#include <algorithm>
#include <utility>

namespace motet::sim {

using supervisor::Action;
using supervisor::HangWatch;

Processes::Processes(Owner& owner, Duration timeout, Mutator* mutator, Prng& chance, Instant now)
    : owner_(owner), timeout_(timeout), mutator_(mutator), chance_(chance), tick_at_(now) {
    lives_[kSupervisor].stage = Life::Stage::running;
    state_.start(now, actions_);
    act(now);
}

// --- the kernel

void Processes::wake(Instant now) { woken_at_ = std::min(woken_at_, now + microseconds(chance_.between(20, 2000))); }

void Processes::strike(Process process, Fault fault, Duration length, Instant now) {
    Life& life = lives_[process];
    const auto extend = [&](Instant& until) { until = std::max(until, now + length); };
    if (fault == Fault::stopped) extend(life.stopped_until);
    if (fault == Fault::paging) extend(shortages_[process].pages_until);
    if (fault == Fault::no_start) extend(shortages_[process].starts_until);
    if ((fault == Fault::killed || fault == Fault::state_lost) && life.stage == Life::Stage::running) {
        life.stage = Life::Stage::killed;
        life.state_lost = fault == Fault::state_lost;
    }
    wake(now);
}

void Processes::stop(Instant now) {
    terminated_ = true;
    wake(now);
}

bool Processes::is_late(Process process, Instant now) const {
    const Life& life = lives_[process];
    return life.stage == Life::Stage::killed ||
           (life.stage == Life::Stage::running && now < std::max(life.stopped_until, shortages_[process].pages_until));
}

bool Processes::serves(Process worker, std::uint64_t link, Instant now) const {
    return link != 0 && lives_[worker].link == link && !is_late(worker, now);
}

Instant Processes::deadline(Instant now) const {
    Instant first = is_late(kSupervisor, now) ? woken_at_ : std::min({woken_at_, tick_at_, state_.deadline()});
    for (Process each = 0; each < kProcesses; ++each)
        for (const Instant at : {lives_[each].hello_at, lives_[each].stopped_until, shortages_[each].pages_until})
            if (at > now) first = std::min(first, at);
    return first;
}

void Processes::run(Instant now) {
    woken_at_ = kNever;
    if (!is_late(kSupervisor, now)) run_supervisor(now);
    for (Process child = 0; child < kSupervisor; ++child) run_child(child, now);
}

// --- the children

void Processes::run_child(Process child, Instant now) {
    Life& life = lives_[child];
    // Not even SIGKILL ends a process that waits for a disk.
    if (life.stage == Life::Stage::killed && now >= shortages_[child].pages_until) end(child, now);
    if (life.stage != Life::Stage::running || is_late(child, now)) return;
    ++life.signs_of_life;
    if (life.hello_at <= now) {
        life.hello_at = kNever;
        life.outbox.push_back(control::header_of(control::Type::hello));
        wake(now);
    }
    for (; child != kMembership && !life.inbox.empty(); life.inbox.pop_front()) {
        if (static_cast<control::Type>(life.inbox.front().type) == control::Type::stop) return end(child, now);
        life.link = control::fields_of<control::Start>(life.inbox.front()).incarnation;
        life.outbox.push_back(control::header_of(control::Type::ready));
        wake(now);
    }
}

void Processes::end(Process child, Instant now) {
    lives_[child].stage = Life::Stage::zombie;
    lives_[child].link = 0;
    if (child == kMembership) owner_.membership_ended();
    wake(now);
}

std::optional<control::Header> Processes::receive() {
    Life& life = lives_[kMembership];
    if (life.stage != Life::Stage::running || life.inbox.empty()) return std::nullopt;
    const control::Header message = life.inbox.front();
    life.inbox.pop_front();
    return message;
}

void Processes::send(const control::Header& message, Instant now) {
    lives_[kMembership].outbox.push_back(message);
    wake(now);
}

void Processes::exit(Instant now) { end(kMembership, now); }

// --- the supervisor

void Processes::run_supervisor(Instant now) {
    if (terminated_) state_.stop(0, now, actions_);
    act(now);
    // After a pause the poller reports the children in any order.
    const auto first = static_cast<Process>(chance_.below(kSupervisor));
    for (Process turn = 0; turn < kSupervisor; ++turn) {
        const Process child = (first + turn) % kSupervisor;
        Life& life = lives_[child];
        for (const control::Header& message : std::exchange(life.outbox, {})) on_message(child, message, now);
        if (state_.owes_hello(child, now) && now < shortages_[child].pages_until) state_.extend_start(child, now);
        if (life.stage != Life::Stage::zombie) continue;
        const supervisor::State::Legacy legacy{.resumable = links_[child] != 0 && !life.state_lost,
                                               .progressed = state_.phase(child) == supervisor::Phase::ready};
        life = {};
        state_.on_exit(child, now, actions_, legacy);
        act(now);
    }
    state_.on_time(now, actions_);
    act(now);
    if (now < tick_at_) return;
    for (Process child = 0; child < kSupervisor; ++child) {
        if (now - tick_at_ > milliseconds(500)) lives_[child].watch.begin_anew();
        look_for_hang(child, now);
    }
    tick_at_ = now + seconds(1);
}

void Processes::on_message(Process child, const control::Header& message, Instant now) {
    switch (static_cast<control::Type>(message.type)) {
        case control::Type::hello: state_.on_hello(child, now, actions_); break;
        case control::Type::ready: state_.on_ready(child, now); break;
        case control::Type::fatal: state_.stop(supervisor::kExitGaveUp, now, actions_); break;
        default: {
            const auto broken = control::fields_of<control::LinkBroken>(message);
            if (mutator_ != nullptr && mutator_->cuts_only_running_workers() && !state_.has_links(broken.worker)) return;
            state_.on_link_broken(broken.worker, broken.incarnation, now, actions_);
        }
    }
    act(now);
}

void Processes::look_for_hang(Process child, Instant now) {
    if (!state_.has_links(child)) return;
    Life& life = lives_[child];
    const HangWatch::Child kind = child == kMembership ? HangWatch::Child::membership
                                  : child == kAdmin    ? HangWatch::Child::admin
                                                       : HangWatch::Child::worker;
    const HangWatch::Look look{.page_written = life.signs_of_life,
                               .inputs = life.signs_of_life,
                               .has_work = links_[child] != 0 && owner_.has_deliveries(child),
                               .waits_for_disk = now < shortages_[child].pages_until};
    if (life.watch.look(kind, look, HangWatch::limit(kind, HangWatch::kSilenceDefault, timeout_), now))
        state_.on_hung(child, now, actions_);
    act(now);
}

void Processes::act(Instant now) {
    for (const Action& action : std::exchange(actions_, {})) {
        const auto child = static_cast<Process>(action.child);
        Life& life = lives_[child];
        wake(now);
        switch (action.kind) {
            case Action::Kind::launch: launch(child, now); break;
            case Action::Kind::hand_over: hand_over(child); break;
            case Action::Kind::ask_to_stop: life.inbox.push_back(control::header_of(control::Type::stop)); break;
            case Action::Kind::kill: strike(child, life.state_lost ? Fault::state_lost : Fault::killed, {}, now); break;
            case Action::Kind::cut_clients:
                if (links_[child] != 0) owner_.disconnect_clients(child);
                tell_membership(child, true);
                links_[child] = 0;
                break;
            case Action::Kind::quit: quit_ = true; break;
            case Action::Kind::abort:  // A process that is late does not act on SIGABRT.
            case Action::Kind::failed: break;
        }
    }
}

void Processes::launch(Process child, Instant now) {
    if (now < shortages_[child].starts_until) {
        state_.on_not_started(child, now, actions_);
        return act(now);
    }
    lives_[child] = {};
    lives_[child].stage = Life::Stage::running;
    lives_[child].hello_at = now + microseconds(chance_.between(2000, 30'000));
}

void Processes::hand_over(Process child) {
    Life& life = lives_[child];
    life.started = true;
    if (child == kMembership) {
        for (Process worker = kCpg; worker < kAdmin; ++worker) tell_membership(worker, false);
        return life.inbox.push_back(control::header_of(control::Type::go));
    }
    if (child != kAdmin && links_[child] == 0) {
        links_[child] = state_.link(child);
        tell_membership(child, false);
    }
    // The number of the link stands for its descriptors.
    life.inbox.push_back(control::header_of(control::Start{.incarnation = links_[child]}));
}

// Header::n stands for the number of descriptors.
void Processes::tell_membership(Process worker, bool ended) {
    if (links_[worker] == 0 || !lives_[kMembership].started) return;
    control::Header message = control::header_of(control::Link{worker, links_[worker]});
    message.n = ended ? 0 : 3;
    lives_[kMembership].inbox.push_back(message);
}

}  // namespace motet::sim
