// What reloads change besides the key: the network in which the nodes have their addresses, and what each network carries.
#pragma once
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "libs/config/link_table.h"
#include "tests/sim/history.h"

namespace motet::sim {

// Of one node's file.
struct Edit {
    std::uint32_t network = 0;
    std::uint32_t setting = 0;  // stands for all that has to be equal everywhere
    bool broken = false;        // the reader refuses it; a start takes the last file that was not
    friend bool operator==(const Edit&, const Edit&) = default;
};

class Addresses {
public:
    using Question = std::pair<NodeId, std::uint64_t>;  // its asker and number

    explicit Addresses(History& history) : history_(history) {}

    static config::LinkTable table(std::uint32_t network, const std::vector<NodeId>& nodes);
    // Only frames up to `bytes` pass from the one node to the other in this network. Node 0: each.
    void limit(std::uint32_t network, NodeId from, NodeId to, std::uint32_t bytes) { limits_[{network, from, to}] = bytes; }
    bool carries(std::uint32_t network, NodeId from, NodeId to, std::size_t bytes) const;
    void heal() { limits_.clear(); }

    void on_request(NodeId asker, const std::set<NodeId>& members) { asked_among_[asker] = members; }
    // Judges that a node, in a ring of these members, puts a file into force.
    void on_commit(NodeId node, Question question, std::set<NodeId> members, const Edit& before, const Edit& after);

private:
    History& history_;
    std::map<std::tuple<std::uint32_t, NodeId, NodeId>, std::uint32_t> limits_;
    std::map<NodeId, std::set<NodeId>> asked_among_;
    std::map<Question, Edit> decided_;
};

}  // namespace motet::sim
