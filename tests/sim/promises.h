// The promises on which fencing rests (docs/reference/promises.md), judged by what one quorum client on each node can read.
//
//   Order         holds in every run; where files differ, from the moment that a plan names with `met`.
//   Patience      holds for the nodes that a plan names with `keep`.
//   Progress      holds for dead links in every run (world_parts.cpp), and for lossy ones from the moment that a plan names
//   with `steady`. Availability  holds in every run, for the nodes that the world names whenever nothing has happened for 2
//   T. Departure     holds in every run; world_departures.cpp judges it. Cost          holds for the failures that a plan
//   names with `costs`.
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
    bool reads_quorate(NodeId node) const { return nodes_[node].notice.quorate; }
    const Notice& read(NodeId node) const { return nodes_[node].notice; }
    bool stands_still(NodeId node) const { return nodes_[node].still; }
    RingId ring_read(NodeId node) const { return nodes_[node].notice.ring; }
    // These nodes have to be quorate, until the next call.
    void available(std::vector<NodeId> nodes, Instant now);
    // And the ring of these has to stay as it is, until then.
    void has_to_last(std::vector<NodeId> nodes) { lasting_ = std::move(nodes); }
    // Its quorum worker stands still, or has had its first turn since.
    void stands_still(NodeId node, bool still) { nodes_[node].still = still; }
    // Totem has entered a ring, or has left it to form another one.
    void ring_entered(NodeId node, const std::vector<NodeId>& members, Instant now);
    void ring_left(NodeId node, Instant now);
    // The node has synchronised a ring, so that messages flow again.
    void synchronised(NodeId node, Instant now) { nodes_[node].synchronised = now; }
    // A client gets a message of this ring.
    void delivered(NodeId node, RingId ring, const std::vector<NodeId>& members);
    // To be called before time moves on to `now`.
    void judge(Instant now);
    // The faults are taken away: only Order, Availability and Departure hold from here on.
    void healed(Instant now);

private:
    struct Node {
        Notice notice;
        bool still = false;
        bool entered_all = false;  // its last ring had all nodes
        bool was_in = false;       // a quorate ring, since the last time that no node read of one
        Instant synchronised;      // last
        RingId excluded_by;        // the last quorate ring without this node
    };

    void judge_order(Instant now);
    void judge_overlap(Instant now);
    void judge_parts(Instant now);
    void judge_costs(Instant now);
    void ring_fails(NodeId node, Instant now);
    void find_steady_ring();
    bool asks_for_order(Instant now) const;
    void count_time(Instant now);
    bool kept(NodeId node, Instant now) const;

    const Plan& plan_;
    History& history_;
    std::vector<Node> nodes_;     // by id
    std::vector<NodeId> steady_;  // the members of the ring that has to last
    std::vector<NodeId> available_, lasting_;
    Instant counted_until_;
    std::size_t costs_judged_ = 0;
    bool disordered_ = false;  // said once
    Instant steady_from_ = Instant{} + microseconds(plan_.steady_from_us);
    bool began_ = false, suffered_ = false, due_ = false, healed_ = false;
};

}  // namespace motet::sim
