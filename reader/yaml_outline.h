// yaml-cpp tells where a value begins. Where it ends follows from that, from the value and from the punctuation behind it.
#pragma once
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "reader/document.h"

namespace motet::reader {

struct YamlNode {
    enum class Kind : std::uint8_t { nothing, scalar, list, mapping } kind = Kind::nothing;
    Place at;
    std::string text;                // of a scalar
    std::vector<std::size_t> items;  // of a list; of a mapping: key, value, key, value ...
    std::size_t offset = 0;
    bool flow = false;        // a list or mapping in brackets
    std::size_t element = 0;  // of a key or an item
};

// Without the paths. nodes[0] is the root; the nodes learn their elements.
std::vector<Element> yaml_outline(std::string_view text, std::vector<YamlNode>& nodes);

}  // namespace motet::reader
