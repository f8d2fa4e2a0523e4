// Changes to the text of a configuration, as motetctl asks motet-config for them.
#pragma once
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/result.h"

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

inline constexpr std::size_t kEditsMax = 4096;  // of each of the four kinds, and keys of one node

// A key of Edits in its parts: "totem.interface", "1", "mcastport".
struct EditedKey {
    std::string section, item, name;  // `item` is empty in a section that is no list
};
std::optional<EditedKey> edited_key(std::string_view key);

// Keys of plain sections, of nodes, of links and of subsystems' logging. A subsystem's item stays until its key subsys is
// erased; sections and links go with their last key.
bool is_editable(std::string_view key);

// What motet-config --edit reads from its standard input. It answers with the line "yaml" or "corosync" and the new text.
struct EditRequest {
    std::string text;
    Edits edits;

    std::string encode() const;
    static Result<EditRequest> decode(std::string_view bytes);
};

}  // namespace motet::config
