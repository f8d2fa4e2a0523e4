// Text of others on its way to a terminal or a log, bytes as text, and lists as text.
#pragma once
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace motet {

struct Character {
    std::uint32_t code = 0;
    std::size_t length = 0;  // 0: the text does not begin with UTF-8
};

// Of a text that is not empty. RFC 3629: no overlong form, no surrogate, nothing above U+10FFFF.
Character first_character(std::string_view text);

// UTF-8 stays; a "?" stands for each control character, for each that reorders the text around it, and for each other byte.
std::string printable(std::string_view text);
// The same, but lines stay lines.
std::string printable_lines(std::string_view text);

std::string hex(std::string_view bytes);
std::string from_hex(std::string_view text);  // as far as it is hexadecimal

// Every part, also the empty ones: "a,,b," has four. An empty text has none.
std::vector<std::string> split(std::string_view text, char between);
// The parts that are not empty.
std::vector<std::string> words_of(std::string_view text, char between = ' ');
// Empty lines stay, and the last line needs no line feed.
std::vector<std::string> lines_of(std::string_view text);
std::string joined(std::span<const std::string> parts, std::string_view between = ", ");

}  // namespace motet
