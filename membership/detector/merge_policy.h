// Which nodes outside the ring Totem may hear of. A view of the peers at one moment; it keeps no state.
//
// Every attempt to merge stops the ring, and one with a node that cannot reach all members stops it for `consensus`. So two
// rings merge only when both name the same part.
#pragma once
#include "membership/detector/link_map.h"

namespace motet::detector {

class MergePolicy {
public:
    // `closed`: this node merges with nobody.
    MergePolicy(const Peers& peers, const LinkMap& map, bool quorate, bool closed)
        : peers_(peers), map_(map), quorate_(quorate), closed_(closed) {
        // Where files differ, a ring can be at work although this node has no quorum in it.
        for (const auto& [node, peer] : peers) quorate_ = quorate_ || (peer.member && peer.at_work());
    }

    // This node's half of the decision, which it tells the peer.
    bool admits(NodeId node) const {
        const Peer& asking = peers_.at(node);
        if (closed_ || !asking.link.usable()) return false;
        if (by_parts(asking)) return asking.in_part && map_.offer() != 0 && asking.report.part == map_.offer();
        // Without parts, a node that misses a member would break a quorate ring up again and again.
        const auto is_reached = [&](const auto& each) {
            const auto& [id, peer] = each;
            return id == node || !peer.member || !peer.link.usable() || asking.report.reaches(id);
        };
        return !quorate_ ||
               (asking.link.good() && (!all_members_report(peers_) || std::ranges::all_of(peers_, is_reached)));
    }

    // Both halves. Of a node without heartbeats nothing is known, and Totem tries.
    bool may_merge(NodeId node) const {
        const auto found = peers_.find(node);
        if (found == peers_.end() || !found->second.heartbeats) return !closed_;
        return (by_parts(found->second) || found->second.report.admits) && admits(node);
    }

    // Each new ring makes the applications exchange their states, and after a split the links come back one by one. So a
    // newcomer, which has no quorum and has been heard for less than `patience`, waits for company. A quorate ring waits
    // until the other newcomers are ready too, and those that it has lost together with this one. Any other ring waits if
    // it has just heard a quorate one, as both will go there. A node that has restarted does not wait for silent ones: they
    // may be off, and its vote may be needed for the next step of the maintenance.
    bool awaits_others(NodeId node, Duration patience, Instant now) const {
        const auto is_new = [&](const Peer& peer) { return peer.link.usable() && now - peer.usable_since < patience; };
        const auto found = peers_.find(node);
        if (!all_members_report(peers_) || found == peers_.end() || !is_new(found->second) || found->second.report.quorate)
            return false;
        const Instant lost_at = found->second.lost_at;
        const bool restarted = found->second.session_since > lost_at;
        return std::ranges::any_of(peers_, [&](const auto& each) {
            const auto& [id, other] = each;
            if (other.member) return false;
            if (!quorate_) return is_new(other) && other.report.quorate;
            const bool lost_too = !restarted && other.lost_at != Instant{} && other.lost_at > lost_at - patience &&
                                  other.lost_at < lost_at + patience;
            return (is_new(other) || lost_too) && !may_merge(id);
        });
    }

private:
    bool by_parts(const Peer& peer) const { return map_.chooses() && peer.chooses(); }

    const Peers& peers_;
    const LinkMap& map_;
    bool quorate_, closed_;
};

}  // namespace motet::detector
