#include "libs/base/text.h"

#include <algorithm>
#include <charconv>
#include <ranges>

namespace motet {
namespace {

bool is_control(std::uint32_t code) {
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

std::string without_controls(std::string_view text, bool lines) {
    std::string out;
    out.reserve(text.size());
    while (!text.empty()) {
        const auto [code, length] = first_character(text);
        out += length != 0 && (!is_control(code) || (lines && code == '\n')) ? text.substr(0, length) : "?";
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return out;
}

}  // namespace

Character first_character(std::string_view text) {
    constexpr std::uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
    const auto lead = static_cast<std::uint8_t>(text[0]);
    if (lead < 0x80) return {lead, 1};
    const std::size_t length = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
    if (lead < 0xc0 || lead >= 0xf8 || text.size() < length) return {};
    std::uint32_t code = lead & (0x7fU >> length);
    for (const char c : text.substr(1, length - 1)) {
        if ((static_cast<std::uint8_t>(c) & 0xc0) != 0x80) return {};
        code = code << 6 | (static_cast<std::uint8_t>(c) & 0x3fU);
    }
    if (code < kLeast[length] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return {};
    return {code, length};
}

std::string printable(std::string_view text) { return without_controls(text, false); }

std::string printable_lines(std::string_view text) { return without_controls(text, true); }

std::string hex(std::string_view bytes) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    std::string out;
    for (const char c : bytes)
        out += {kDigits[static_cast<std::uint8_t>(c) / 16], kDigits[static_cast<std::uint8_t>(c) % 16]};
    return out;
}

std::string from_hex(std::string_view text) {
    std::string out;
    for (std::uint8_t byte = 0;
         text.size() >= 2 && std::from_chars(text.data(), text.data() + 2, byte, 16).ptr == text.data() + 2;
         text.remove_prefix(2))
        out += static_cast<char>(byte);
    return out;
}

std::vector<std::string> split(std::string_view text, char between) {
    return text | std::views::split(between) | std::ranges::to<std::vector<std::string>>();
}

std::vector<std::string> words_of(std::string_view text, char between) {
    std::vector<std::string> words = split(text, between);
    std::erase(words, "");
    return words;
}

std::vector<std::string> lines_of(std::string_view text) {
    std::vector<std::string> lines = split(text, '\n');
    if (text.ends_with('\n')) lines.pop_back();
    return lines;
}

std::string joined(std::span<const std::string> parts, std::string_view between) {
    return parts | std::views::join_with(between) | std::ranges::to<std::string>();
}

}  // namespace motet
