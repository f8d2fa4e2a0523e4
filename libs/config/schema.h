// Finds keys and sections by their names, and checks values against the table of keys.h.
#pragma once
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "libs/base/result.h"
#include "libs/config/keys.h"

namespace motet::config {

inline constexpr std::size_t kValueMax = 4096;   // bytes of one value; totem.key is the longest there is

struct Section {
    std::string_view path;       // of keys, as with Corosync: "nodelist.node"
    std::string_view in_file;    // as written in motet.yaml: "nodelist"
    bool list;                   // occurs more than once
    std::string_view about;
};

std::span<const Key> keys();
std::span<const Section> sections();
// Of a section named as in the path of keys.
const Section* find_section(std::string_view path);
// A section known as such, or the parent of one ("resources").
bool is_section(std::string_view path);

const Key* find_key(std::string_view section, std::string_view name);
// By a complete cmap name: "nodelist.node.0.ring0_addr", "totem.interface.0.ttl".
const Key* find_key(std::string_view cmap_name);

// Of the key in cmap, as with Corosync: what only other programs read is kept there as it was written.
Type cmap_type(const Key& key);

// The value as cmap shows it, or why not: what is expected and what was given. `from_yaml` takes any truth value for a switch.
Result<std::string> normalise(const Key& key, std::string_view value, bool from_yaml);

// "10 to 20 ms", "yes or no", "text": for messages and manual pages.
std::string expectation(const Key& key);

// The nearest name in the section, else the full name of a key with exactly this name elsewhere; "" if nothing is near.
std::string suggestion(std::string_view section, std::string_view name);

}  // namespace motet::config
