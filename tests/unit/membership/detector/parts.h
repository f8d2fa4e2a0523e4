// Heartbeats with the leases and the gossip that they carry, put together as in a node.
#pragma once
#include "membership/detector/heartbeats.h"

namespace motet::detector {

struct Outputs : Output, leases::Output {};

struct Parts {
    Parts(const Config& config, std::uint64_t session, Outputs& out, const wire::FileRule& file)
        : leases({config.self, config.timeout, file.rule}, session, 1, out),
          gossip(leases),
          beats(config, session, leases, gossip, out) {
        gossip.set_file({file.version, config.self, file.rule});
    }

    void set_members(std::span<const NodeId> members, Instant now) {
        beats.set_members(members);
        leases.set_members(members, now);
        beats.set_considered(members, now);
    }
    void on_quorum_state(const wire::QuorumState& state) {
        if (leases.on_quorum_state(state)) beats.tell_non_members();
    }
    void on_time(Instant now) {
        beats.on_time(now);
        if (leases.deadline() <= now) leases.publish(now, false);
    }

    leases::Leases leases;
    Gossip gossip;
    Heartbeats beats;
};

}  // namespace motet::detector
