// Plans in which links between any pairs of nodes fail: for the random seeds, and for the count of all small graphs.
#pragma once
#include <cstdint>
#include <vector>

#include "tests/sim/plan.h"

namespace motet::sim {

struct Graph {
    enum class Fault : std::uint8_t { none, dead, dead_upwards, dead_downwards, lossy };
    struct Link {
        NodeId low = 0, high = 0;
        Fault fault = Fault::none;
    };
    // The links fail together in a running cluster, are bad from its start, stay bad when an outage of the whole network or
    // a split ends, or fail one after the other.
    enum class Onset : std::uint8_t { running, start, outage, split, in_turn };

    Plan cluster;       // without steps
    NodeId off = 0;     // It is stopped before.
    NodeId misses = 0;  // It loses the quorum device or the witness too.
    Onset onset = Onset::running;
    std::vector<Link> links;
};

// Every link among the nodes that run, without a fault.
std::vector<Graph::Link> links_of(const Graph& graph);
// It lasts for so many T after the last link has failed.
Plan plan_of(const Graph& graph, std::int64_t timeouts);

}  // namespace motet::sim
