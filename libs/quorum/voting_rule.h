// What one configuration file takes for a quorum, before anything is changed at run time.
#pragma once
#include <algorithm>
#include <compare>
#include <cstdint>
#include <span>
#include <vector>

#include "libs/base/ids.h"

namespace motet {

struct VotingRule {
    struct Node {
        NodeId id = 0;
        std::uint32_t votes = 0;
        friend auto operator<=>(const Node&, const Node&) = default;
    };
    std::vector<Node> nodes;         // ascending; empty: the file has no provider or no node list, and so no rule
    std::uint32_t device_votes = 0;  // or those of the witness
    std::uint32_t needed = 0;
    NodeId tie_breaker = 0;  // in a ring of all the half with this node goes on; 0: no half does
    bool shrinks = false;    // last_man_standing
    friend auto operator<=>(const VotingRule&, const VotingRule&) = default;

    const Node* find(NodeId id) const {
        const auto found = std::ranges::lower_bound(nodes, id, {}, &Node::id);
        return found != nodes.end() && found->id == id ? &*found : nullptr;
    }
    std::uint64_t votes_of(std::span<const NodeId> some) const {
        std::uint64_t sum = 0;
        for (const NodeId id : some)
            if (const Node* node = find(id)) sum += node->votes;
        return sum;
    }
    std::uint64_t node_votes() const {
        std::uint64_t sum = 0;
        for (const Node& node : nodes) sum += node.votes;
        return sum;
    }
};

}  // namespace motet
