// Who has to leave a ring whose links are bad. A view of the peers at one moment; it keeps no state.
//
// Totem lets each node give up those that it does not hear, and lets the others take that over. One node with bad links
// can then have healthy ones put out. Here a node first asks whether the fault is its own, and if so it steps aside.
#pragma once
#include <span>
#include <tuple>
#include <vector>

#include "membership/detector/peer.h"

namespace motet::detector {

class FailureDetector {
public:
    // `timeout`: token + consensus.
    FailureDetector(const Peers& peers, NodeId self, std::uint32_t votes, quorum::Threshold needed, Duration timeout,
                    Instant now)
        : peers_(peers),
          self_(self),
          votes_(votes),
          needed_(needed),
          timeout_(timeout),
          now_(now),
          usable_(all_members_report(peers)) {}

    // The considered nodes whose link has been losing too much for the whole time-out, and those of them that it has not
    // reached. Of those, none that another node reaches and that the quorum needs.
    std::vector<NodeId> lossy() const { return failing(&LinkMonitor::lossy_since); }
    std::vector<NodeId> dead() const;
    // For Health: like lossy(), but it does not flicker with each answer.
    std::vector<NodeId> bad() const { return failing(&LinkMonitor::bad_since); }

    // Whether this node has to step aside rather than give up these nodes. It has if an observer still reaches one of them,
    // and of the two ends of that link this one has more bad links; or as many and fewer votes; or else the other one
    // breaks ties; or else it has the higher id.
    bool at_fault(std::span<const NodeId> suspects) const;

    // Whether the considered nodes that somebody reaches have a quorum without this node, and without the worse end of each
    // other bad link, which may be stepping aside at this moment.
    bool dispensable() const;
    bool is_quorum(std::span<const NodeId> nodes) const;

    // Whether to take over that `accuser` has given up `accused`: not against a good link from behind a bad one.
    bool believes(NodeId accuser, NodeId accused) const;
    // The same for an accuser and an accused outside the ring, which Totem alone never does.
    bool trusts_stranger(NodeId accuser) const { return usable_ && good(accuser); }

private:
    using Rank = std::tuple<int, std::int64_t, bool, NodeId>;  // the higher one goes
    Rank rank(NodeId node) const;
    bool reached_by_others(NodeId node) const;
    bool missed_by_all(NodeId node) const;
    std::vector<NodeId> living() const;
    std::vector<NodeId> failing(Instant (LinkMonitor::*since)() const) const;
    bool is_observer(const Peer& peer, const Peer& suspect) const;
    bool good(NodeId node) const;

    const Peers& peers_;
    NodeId self_;
    std::uint32_t votes_;
    quorum::Threshold needed_;
    Duration timeout_;
    Instant now_;
    bool usable_;
};

}  // namespace motet::detector
