// The settings that nodes put into their votes on a reload: "key=value" lines, sorted by key (config::shared_settings()).
#pragma once
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "libs/base/ids.h"

namespace motet::cfg {

// The first setting in which two texts differ: "totem.token is 3000 on node 1 and 5000 on node 2"; "" if none.
std::string difference(NodeId a, std::string_view text_a, NodeId b, std::string_view text_b);

// Without the addresses of these nodes on these links (bit n: link n). Behind NAT the files name a node differently.
std::string without_addresses(std::string_view text, const std::set<NodeId>& nodes, std::uint8_t links);

// totem.config_version; 0 if there is none.
std::uint64_t config_version(std::string_view text);

}  // namespace motet::cfg
