// A configuration file of a simulated node, as far as it decides who is in the cluster and what a quorum is.
#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "libs/base/ids.h"
#include "libs/config/snapshot.h"

namespace motet::sim {

struct File {
    std::uint32_t version = 0;
    std::vector<NodeId> nodes;  // ascending
    NodeId heavy = 0;           // the node that has `heavy_votes`; all others have one
    std::uint32_t heavy_votes = 2;
    std::uint32_t two_node = 0, wait_for_all = 0, tie_breaker = 0, by_list = 0;
    std::uint32_t last_man = 0;  // the window of last_man_standing, in milliseconds
    std::uint32_t device = 0;    // its votes
    bool witness = false;

    bool lists(NodeId node) const;
    std::uint32_t votes_of(const std::vector<NodeId>& some) const;
    // Whatever went before: a tie is none, unless a device decides it.
    bool is_quorum(const std::vector<NodeId>& some) const;
    bool waits_for_all() const { return wait_for_all != 0 || two_node != 0 || last_man != 0; }
    config::Snapshot snapshot() const;
};

// The words of a scenario behind "file": "version 2 nodes 1 2 3 two-node 1".
std::string to_text(const File& file);
bool parse_file(const std::vector<std::string>& words, File& file);

}  // namespace motet::sim
