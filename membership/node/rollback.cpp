// A node whose memory was put back to a snapshot. It counts leases that have long ended, has forgotten those that it has
// granted since, and gets no new ones, as the voters have seen higher numbers of its session. So it does what a boot does.
#include "membership/node/node.h"
#include "membership/node/ring_reserve.h"

namespace motet::node {

void Node::on_rollback(std::uint64_t highest_seen) {
    // Before its start a node holds no lease, and the next answer of a voter brings the proof again.
    if (rolled_back() || !started()) return;
    // Random numbers may be restored with the snapshot too. A session that is used twice all the same ends with the next
    // proof.
    state_ = RolledBack{(config_.session + ((highest_seen << 32 ^ static_cast<std::uint64_t>(now_.ns)) << 2 | 2)) | 1};
    // The others may still be in one of the rings that this node would number next.
    constexpr std::uint64_t kSkipped = RingReserve::kAhead / 4;
    least_ring_seq_ = totem_.ring().seq + kSkipped + highest_seen % kSkipped;
    stay_alone(kNever, wire::Departure::rolled_back, "it drops its leases, and joins again as after a boot");
}

// The voters take a new session for the return of their leases, so the clients must have lost quorum before.
void Node::begin_session() {
    if (!clients_know() || totem_.state() != totem::State::operational || totem_.members().size() != 1) return;
    config_.session = std::get<RolledBack>(state_).next_session;
    state_ = Isolated();
    leases_.begin_session(config_.session, now_);
    heartbeats_.begin_session(config_.session);
    witness_.ask_soon(now_);
}

}  // namespace motet::node
