// What heartbeats tell of files and disks: which quorate rings there are and by which rule, and which ring sequence each
// node has stored. Pure.
#pragma once
#include <optional>

#include "membership/detector/peer.h"
#include "membership/leases/leases.h"

namespace motet::detector {

class Gossip {
public:
    explicit Gossip(const leases::Leases& leases) : leases_(leases) {}
    // Its holder is this node.
    void set_file(wire::FileRule file) { file_ = std::move(file); }
    // The ring sequence on this node's disk.
    void on_stored(std::uint64_t ring_seq) { stored_ = ring_seq; }

    void stamp(wire::Heartbeat& beat, const Peers& peers, Instant now) const;
    // Of a fresh heartbeat. Returns whether the nodes outside the ring should hear of it at once.
    bool take(const wire::Heartbeat& beat, Report& report) const;

    // A quorate ring with another rule, of which a member is heard.
    std::optional<wire::QuorateRing> ring_outside(const Peers& peers) const;
    // Whether all members, or a majority of the nodes, have this sequence on their disks.
    bool is_stored(std::uint64_t ring_seq, const Peers& peers) const;

private:
    std::optional<wire::QuorateRing> ring_for(const Peer& peer, const Peers& peers, Instant now) const;

    const leases::Leases& leases_;
    wire::FileRule file_;
    std::optional<std::uint64_t> stored_;
};

}  // namespace motet::detector
