// Changes to the text of a configuration, as motetctl asks motet-config for them.
#pragma once
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace motet::config {

// Keys are named as in a snapshot of the text before the edit: "totem.token", "nodelist.node.2.ring1_addr".
struct Edits {
    using Node = std::map<std::string, std::string>;  // "nodeid", "name", "ring0_addr"

    std::map<std::string, std::optional<std::string>> keys;  // without a value: it is erased
    std::vector<std::size_t> removed_nodes;                  // their places in the list
    std::vector<Node> added_nodes;
    std::vector<std::string> comments;  // each becomes a line at the end

    bool empty() const { return keys.empty() && removed_nodes.empty() && added_nodes.empty() && comments.empty(); }
};

}  // namespace motet::config
