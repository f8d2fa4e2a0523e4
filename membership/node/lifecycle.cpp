#include "membership/node/lifecycle.h"

#include "libs/base/assert.h"

namespace motet::node {
namespace {

// For what services said last: that clients leave their groups, and that this node leaves in order.
constexpr Duration kDrainingMax = milliseconds(500);
// For a quorum worker that is still there. Without its word the peers wait until the leases have run out.
constexpr Duration kLeavingMax = milliseconds(200);

}  // namespace

void Lifecycle::enter(Phase phase, Instant deadline) {
    MOTET_ASSERT(phase > phase_);
    phase_ = phase;
    deadline_ = deadline;
}

// This is asked after a fault inside the node, before any client or node hears of another ring.
bool Lifecycle::ends_for_fencer() {
    MOTET_ASSERT(misled_ == nullptr);
    misled_ = workers_.fencers().misled_by_partition(node_.config().totem.nodes.size(),
                                                     node_.leases().device_makes_quorum_alone());
    if (misled_ != nullptr) enter(Phase::ended);
    return misled_ != nullptr;
}

void Lifecycle::start(Instant now) {
    MOTET_ASSERT(phase_ == Phase::waiting && !node_.started());
    // A cpg worker that already knows such programs has outlived a membership process.
    if (ends_for_fencer()) return;
    // The quorum worker may hold leases from a predecessor. If it does not answer, they run out meanwhile.
    const Worker* const quorum = workers_.serving(sync::kQuorum);
    enter(Phase::withdrawing, quorum != nullptr && quorum->inherited() ? now + node_.config().timeout() : now);
    host_.before_withdrawal();
    read_quorum_state(now);
    if (phase_ != Phase::ended) node_.withdraw(now);
}

void Lifecycle::read_quorum_state(Instant now) {
    if (phase_ == Phase::waiting || phase_ == Phase::ended) return;
    Worker* const quorum = workers_.serving(sync::kQuorum);
    if (quorum != nullptr) node_.on_votes_needed(quorum->votes_needed());
    auto state = quorum != nullptr ? quorum->take_quorum_state() : std::nullopt;
    if (!state || (state->stalled && ends_for_fencer())) return;
    state->stalled = state->stalled && workers_.fencers().sbd;  // Only its watchdog needs the node to stay alone.
    node_.on_quorum_state(*state, now);
}

// A node that can neither serve its clients nor disconnect them goes, as after a hang of this process.
void Lifecycle::follow_workers(Instant now) {
    workers_.advance(now);
    const bool sbd = workers_.fencers().sbd;
    node_.set_under_sbd(sbd, now);
    node_.set_serving(workers_.fencers().serving);
    const ServiceSet blocking = workers_.blocking();
    if (sbd_done_at_ <= now) sbd_done_at_ = kNever;
    if ((blocking != 0 || sbd_done_at_ != kNever || node_.rolled_back()) == node_.isolated()) return;
    if (blocking == 0) return node_.end_isolation(now);
    if (ends_for_fencer()) return;
    const std::string name = contains(blocking, sync::kCpg)      ? "cpg"
                             : contains(blocking, sync::kQuorum) ? "quorum"
                                                                 : "confdb";
    if (sbd) sbd_done_at_ = now + node_.config().stay_alone;
    node_.isolate("it stays alone until the clients of " + name + " are disconnected" +
                      (sbd ? ", and until sbd has had its time" : ""),
                  now);
}

void Lifecycle::stop(Instant now) {
    if (phase_ < Phase::running) enter(Phase::ended);
    if (phase_ == Phase::running) enter(Phase::draining, now + kDrainingMax);
}

void Lifecycle::advance(Instant now) {
    if (phase_ == Phase::withdrawing && (node_.clients_know() || now >= deadline_)) {
        enter(Phase::running);
        host_.before_start();
        node_.start(now);
    }
    if (phase_ == Phase::running) follow_workers(now);
    if (phase_ == Phase::draining && ((host_.all_submitted() && node_.totem().all_sent()) || now >= deadline_)) {
        enter(Phase::leaving, now + kLeavingMax);
        node_.withdraw(now);
    }
    if (phase_ == Phase::leaving && (node_.clients_know() || now >= deadline_)) {
        enter(Phase::ended);
        node_.leave(now);
    }
}

}  // namespace motet::node
