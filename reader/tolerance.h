// What a start or a reload makes of a corosync.conf that Corosync runs and a check refuses. Nobody may be there to read a
// refusal, so the node runs without the setting and Health tells of it. Pure.
#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "libs/config/checks.h"
#include "libs/config/schema.h"
#include "libs/config/totem_settings.h"

namespace motet::reader {

// For a value that the schema does not allow.
struct Substitute {
    enum class Kind : std::uint8_t { refused, ignored, value } kind = Kind::refused;
    std::string value = {};
};
Substitute substitute(const config::Key& key, std::string_view written);

// Erases what the tolerable errors of config::check() name, and returns each of these errors once.
std::vector<config::Finding> tolerate(config::Snapshot& snapshot);
// Of one of those: "quorum.two_node is ignored".
std::string consequence_of(const config::Finding& finding);

// Corosync's choice among several nodes with addresses of this machine: the first that has its first address here.
std::optional<std::size_t> first_node_here(const config::TotemSettings& settings, const config::Host& host);

}  // namespace motet::reader
