// The three promises on which fencing rests (docs/fencing.md), judged by what one quorum client on each node can read.
//
//   Order     holds in every run.
//   Patience  holds for the nodes that a plan names with `keep`.
//   Progress  holds from the moment that a plan names with `steady`.
#pragma once
#include <vector>

#include "libs/base/time.h"
#include "tests/sim/history.h"
#include "tests/sim/plan.h"

namespace motet::sim {

class Promises {
public:
    // What the client of a node has read last. A client without a connection is not quorate.
    struct Notice {
        bool quorate = false;
        RingId ring;
        std::vector<NodeId> members;
    };

    Promises(const Plan& plan, History& history) : plan_(plan), history_(history), nodes_(plan.nodes + 1) {}

    void notified(NodeId node, Notice notice, Instant now);
    // The node's membership process has ended, and with it the memory of the leases that it has granted.
    void forgot(NodeId node, Instant now) { nodes_[node].forgot_at = now; }
    // Its quorum worker stands still, or has had its first turn since.
    void stands_still(NodeId node, bool still) { nodes_[node].still = still; }
    // Totem has entered a ring, or has left it to form another one.
    void ring_entered(NodeId node, const std::vector<NodeId>& members, Instant now);
    void ring_left(NodeId node, Instant now);
    // A client gets a message of this ring.
    void delivered(NodeId node, RingId ring, const std::vector<NodeId>& members);
    // To be called before time moves on to `now`.
    void judge(Instant now);
    // The faults are taken away: only Order holds from here on.
    void healed(Instant now);

private:
    struct Node {
        Notice notice;
        bool still = false;
        Instant forgot_at = kNever;
        // The last quorate ring without this node, and until when the node may still be quorate for an earlier one.
        RingId excluded_by;
        Instant excused_until;
    };

    void judge_order(Instant now);
    void find_steady_ring();
    bool kept(NodeId node, Instant now) const;

    const Plan& plan_;
    History& history_;
    std::vector<Node> nodes_;     // by id
    std::vector<NodeId> steady_;  // the members of the ring that has to last
    bool began_ = false, due_ = false, healed_ = false;
};

}  // namespace motet::sim
