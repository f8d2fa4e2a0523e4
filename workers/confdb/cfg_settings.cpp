#include "workers/confdb/cfg_settings.h"

#include <algorithm>
#include <charconv>

namespace motet::cfg {
namespace {

std::string number(std::uint64_t n) { return std::to_string(n); }

template <class T>
T number_in(std::string_view line) {
    T value = 0;
    std::from_chars(line.data() + line.find('=') + 1, line.data() + line.size(), value);
    return value;
}

std::string_view take_line(std::string_view& text) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    return line;
}

}  // namespace

std::string difference(NodeId a, std::string_view text_a, NodeId b, std::string_view text_b) {
    // Sorted "key=value" lines on both sides.
    while (!text_a.empty() || !text_b.empty()) {
        std::string_view rest_a = text_a, rest_b = text_b;
        const std::string_view line_a = take_line(rest_a), line_b = take_line(rest_b);
        if (line_a == line_b) {
            text_a = rest_a, text_b = rest_b;
            continue;
        }
        const std::string_view key_a = line_a.substr(0, line_a.find('=')), key_b = line_b.substr(0, line_b.find('='));
        const auto value = [](std::string_view line) {
            return std::string(line.substr(std::min(line.find('=') + 1, line.size())));
        };
        const auto only = [](std::string_view key, NodeId has, NodeId lacks) {
            return std::string(key) + " is set on node " + number(has) + " and not on node " + number(lacks);
        };
        if (text_b.empty() || (!text_a.empty() && key_a < key_b)) return only(key_a, a, b);
        if (text_a.empty() || key_b < key_a) return only(key_b, b, a);
        return std::string(key_a) + " is " + value(line_a) + " on node " + number(a) + " and " + value(line_b) +
               " on node " + number(b);
    }
    return {};
}

std::string without_addresses(std::string_view text, const std::set<NodeId>& nodes, std::uint8_t links) {
    std::string kept;
    std::set<std::string, std::less<>> left_out;  // a node's id is sorted in front of its addresses
    while (!text.empty()) {
        const std::string_view line = take_line(text), key = line.substr(0, line.find('='));
        if (key.starts_with("nodelist.node.") && key.ends_with(".nodeid") && nodes.contains(number_in<NodeId>(line)))
            for (unsigned link = 0; link < 8; ++link)
                if ((links >> link & 1U) != 0)
                    left_out.insert(std::string(key.substr(0, key.rfind('.'))) + ".ring" + number(link) + "_addr");
        if (!left_out.contains(key)) kept.append(line).append("\n");
    }
    return kept;
}

std::uint64_t config_version(std::string_view text) {
    while (!text.empty())
        if (const std::string_view line = take_line(text); line.starts_with("totem.config_version="))
            return number_in<std::uint64_t>(line);
    return 0;
}

}  // namespace motet::cfg
