#include "tests/sim/addresses.h"

#include "tests/sim/network.h"

namespace motet::sim {

config::LinkTable Addresses::table(std::uint32_t network, const std::vector<NodeId>& nodes) {
    config::LinkTable table;
    table.ports[0] = 5405;
    for (const NodeId node : nodes)
        table.nodes[node][0] =
            "10." + std::to_string(network) + "." + std::to_string(node / 256) + "." + std::to_string(node % 256);
    return table;
}

bool Addresses::carries(std::uint32_t network, NodeId from, NodeId to, std::size_t bytes) const {
    for (const NodeId sender : {NodeId{0}, from})
        for (const NodeId receiver : {NodeId{0}, to})
            if (const auto found = limits_.find({network, sender, receiver});
                found != limits_.end() && bytes > found->second)
                return false;
    return true;
}

void Addresses::on_commit(NodeId node, Question question, std::set<NodeId> members, const Edit& before, const Edit& after) {
    if (after.broken || decided_.try_emplace(question, after).first->second != after)
        history_.violate("R1", "node %u puts a file into force that another member lacks or has refused", node);
    if (after.network == before.network) return;
    ++history_.figures.moves;
    if (node == question.first) members.merge(std::set(asked_among_[node]));
    for (const NodeId other : members)
        if (other != node && !(carries(after.network, node, other, Network::kPacket) &&
                               carries(after.network, other, node, Network::kPacket)))
            history_.violate("Reload", "node %u moves to network %u, where it does not reach node %u", node, after.network,
                             other);
}

}  // namespace motet::sim
