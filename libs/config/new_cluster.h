// The configuration of a new cluster from a list of its nodes. Pure.
#pragma once
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/result.h"

namespace motet::config {

struct NewNode {
    std::string name;                    // may be empty when there is an address
    std::vector<std::string> addresses;  // by link; empty: the name is looked up
};

// "alpha", "alpha=192.0.2.1", "alpha=192.0.2.1,198.51.100.1" for two links, or an address alone.
Result<NewNode> parse_new_node(std::string_view text);

struct NewCluster {
    std::string name = "motet";
    std::string transport = "udps";  // or knet, which Corosync nodes can join
    std::vector<NewNode> nodes;      // with their addresses
    std::string witness = {};        // its host; empty: none
    std::string witness_id = {};
};

// What is wrong with it as a whole; "" for a good one.
std::string fault_of(const NewCluster& cluster);

// Of a good one: motet.yaml. Nodes get their ids in the order of the list.
std::string motet_yaml(const NewCluster& cluster);

}  // namespace motet::config
