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

void Lifecycle::start(Instant now, Duration lease) {
    host_.read_quorum_state();
    node_.withdraw(now);
    enter(Phase::withdrawing, now + lease);
}

void Lifecycle::stop(Instant now) {
    if (phase_ < Phase::running) enter(Phase::ended);
    if (phase_ == Phase::running) enter(Phase::draining, now + kDrainingMax);
}

void Lifecycle::advance(Instant now) {
    if (phase_ == Phase::withdrawing && (node_.withdrawn() || now >= deadline_)) {
        enter(Phase::running);
        host_.before_start();
        node_.start(now);
    }
    if (phase_ == Phase::draining && ((host_.all_submitted() && node_.totem().all_sent()) || now >= deadline_)) {
        enter(Phase::leaving, now + kLeavingMax);
        node_.withdraw(now);
    }
    if (phase_ == Phase::leaving && (node_.withdrawn() || now >= deadline_)) {
        enter(Phase::ended);
        node_.leave(now);
    }
}

}  // namespace motet::node
