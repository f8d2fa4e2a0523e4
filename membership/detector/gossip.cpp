#include "membership/detector/gossip.h"

#include <utility>

namespace motet::detector {

void Gossip::stamp(wire::Heartbeat& beat, const Peers& peers, Instant now) const {
    beat.stored = stored_;
    beat.quorate_ring = ring_for(peers.at(beat.header.target), peers, now);
}

bool Gossip::take(const wire::Heartbeat& beat, Report& report) const {
    report.stored = beat.stored.value_or(0);
    const bool had_ring = std::exchange(report.quorate_ring, beat.quorate_ring).has_value();
    // This node may be the only one through which two quorate rings hear of each other.
    return beat.quorate_ring && !had_ring && !leases_.quorate();
}

// Nodes whose lists differ may never form a ring, so this is how they learn of each other's file. A node without quorum may
// be the only one that hears two quorate rings, and may be a member of one of them.
std::optional<wire::QuorateRing> Gossip::ring_for(const Peer& peer, const Peers& peers, Instant now) const {
    const bool quorate = leases_.quorate();
    std::optional<wire::QuorateRing> found;
    if (!peer.link.usable() || (quorate && peer.member && peer.report.quorate)) return found;
    // After a pause the worker's word is old, and the members may have gone on. Only their leases show that they have not.
    if (leases_.counted() && quorate && !leases_.ringless() && !leases_.has_broken_lease(now))
        return wire::QuorateRing{file_, static_cast<std::uint32_t>(leases_.members().size())};
    if (quorate || !peer.report.quorate) return found;
    for (const auto& [node, each] : peers) {
        const std::optional<wire::QuorateRing>& ring = each.report.quorate_ring;
        if (each.at_work() && ring && (!found || found->yields_to(*ring))) found = ring;
    }
    return found;
}

std::optional<wire::QuorateRing> Gossip::ring_outside(const Peers& peers) const {
    std::optional<wire::QuorateRing> found;
    for (const auto& [node, peer] : peers) {
        const std::optional<wire::QuorateRing>& ring = peer.report.quorate_ring;
        if ((peer.member && peer.report.quorate) || !peer.link.usable() || !ring) continue;
        if (ring->file.rule == file_.rule) continue;
        // What a node says itself is more recent than what is passed on.
        const auto holder = peers.find(ring->file.holder);
        if (ring->file.holder != node && holder != peers.end() && holder->second.link.usable()) continue;
        if (!found || found->yields_to(*ring)) found = ring;
    }
    return found;
}

bool Gossip::is_stored(std::uint64_t ring_seq, const Peers& peers) const {
    std::vector<NodeId> nodes = leases_.members();
    const auto behind = [&](NodeId node) {
        if (node == file_.holder) return stored_.value_or(0) < ring_seq;
        return peers.at(node).heartbeats && peers.at(node).report.stored < ring_seq;
    };
    if (std::erase_if(nodes, behind) == 0) return true;
    return file_.rule.is_majority(nodes);
}

}  // namespace motet::detector
