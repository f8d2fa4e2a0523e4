// Which nodes belong in one ring. All nodes that hear of each other have the same reports about links, and cut them here
// into the same parts, in each of which all reach all. Pure; docs/internals/totem.md, "Bad links", has the rule.
#pragma once
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "libs/wire/link_report.h"

namespace motet::detector {

// By the id of their node. They are not null.
using Reports = std::map<NodeId, const wire::LinkReport::Content*>;

struct Choice {
    // Up to so many nodes, each part is the best one. Beyond, the search may end sooner, on all nodes at the same step.
    static constexpr std::size_t kExactUpTo = 16;
    static constexpr std::size_t kBadLinksMax = 64;

    // All lists of nodes are ascending.
    std::vector<NodeId> heard;  // the nodes of which this one hears, also through others, with itself
    std::vector<NodeId> best;   // the part that was chosen first
    std::vector<NodeId> own;    // the part with this node
    // The first links among `heard` that are not good, each with its lower id first.
    std::vector<std::pair<NodeId, NodeId>> bad_links;
};

// A link counts only if both of its ends list it. So a link that is dead one way is dead, and the last report of a dead
// node does no harm. `reports` must have that of `self`.
Choice choose_parts(NodeId self, const Reports& reports);
// The same, if all links are good. It needs no search.
std::optional<Choice> choose_whole(NodeId self, const Reports& reports);

// Whether `node` would be quorate in a ring of these nodes, which must all have a report.
bool is_quorate_in(NodeId node, std::span<const NodeId> ring, const Reports& reports);

}  // namespace motet::detector
