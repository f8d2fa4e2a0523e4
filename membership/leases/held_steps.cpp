// The steps of a synchronisation that wait.
//
// The first step, before any client hears of the ring, waits until the nodes that were left out can no longer count this
// node's vote, and until this node's clients can read whether it has lost quorum with them. Motet's own step, the one
// behind the count of votes, waits until they can read that count: no message of the ring is delivered before.
//
// The step of quorum waits until the clients of cpg can read their new groups, which is Corosync's order. dlm_controld
// stops a lockspace when its group changes, and closes the connection to a node when quorum reports it gone. A lock request
// between the two in the other order crashes GFS2.
#include <algorithm>

#include "membership/node/node.h"

namespace motet::node {

void Node::hold_step(std::uint32_t service, sync::Round round) {
    held_ = {service, round};
    held_since_ = now_;
    if (service == sync::kQuorum) return;
    if (service == sync::kMotet) return heartbeats_.publish(now_, true);
    for (const NodeId member : totem_.members()) heartbeats_.takes_part(member, sync_.has(member, sync::kLeases));
    ask_witness_soon();
}

// A new process gives quorum only to a majority. Its first ring, of itself alone, must not wait: its start would.
Instant Node::granted_until() const {
    return heartbeats_.granted_to_others_until(sync_.all_have(sync::kInheritedLeases) && heartbeats_.is_majority());
}

// A majority does not merge meanwhile: until it has counted itself quorate it would admit nodes with bad links.
bool Node::waits_for_non_members() {
    if (held_.service != sync::kCmap) return false;
    if (heartbeats_.needs_outsiders(now_)) return true;
    if (heartbeats_.is_majority()) return false;
    return std::max(granted_until(), awaits_witness_until()) > now_;
}

// The count would find no quorum without the leases of new members. One that grants none has a bad link, and will go.
// A count without the nodes that are about to be taken back would start wait_for_all again.
Instant Node::held_until() const {
    if (held_.service != sync::kCmap) return {};
    const bool complete = heartbeats_.holds_all_leases(now_) && !heartbeats_.needs_outsiders(now_);
    const Instant leases = complete ? Instant{} : held_since_ + config_.totem.token;
    return std::max({leases, granted_until(), awaits_witness_until()});
}

// The service whose worker the held step waits for.
std::uint32_t Node::held_by() const {
    if (held_.service != sync::kQuorum)
        return held_.service == kNobody || heartbeats_.confirmed() ? kNobody : sync::kQuorum;
    return attached(sync::kCpg, held_.round) && !services_[sync::kCpg]->activated() ? sync::kCpg : kNobody;
}

void Node::release_step() {
    if (held_.service == kNobody || totem_.state() != totem::State::operational) return;
    if (held_by() != kNobody || held_until() > now_) return;
    const Awaited step = std::exchange(held_, {});
    begin_step(step.service, step.round);
}

Node::Awaited Node::awaited() const {
    const std::uint32_t service = held_by();
    return service != kNobody ? Awaited{service, held_.round} : awaited_;
}

}  // namespace motet::node
