// What may be wrong with the characters of a file before anybody looks at its meaning: other encodings, characters that
// nobody sees, and what comes along when text is copied from web pages and chats. Pure.
#pragma once
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace motet::reader {

// A character that looks like another one, or like nothing.
struct Odd {
    std::size_t at = 0, size = 0;  // bytes
    std::string what;              // "a no-break space (U+00A0), which looks like a blank"
};
std::optional<Odd> find_odd(std::string_view text);

// The text with odd characters as <U+00A0>, for messages.
std::string visible(std::string_view text);

// Of the first byte that is no UTF-8; npos if there is none.
std::size_t first_foreign_byte(std::string_view text);
// "not UTF-8: the byte 0xfc; save the file as UTF-8"
std::string foreign_byte_message(std::string_view text, std::size_t at);

// Blanks on both sides removed, by Corosync's idea of a blank: a lone byte 0xA0, the no-break space of old code pages, is
// one.
std::string_view trimmed(std::string_view text);

// A line of Markdown around copied text: three backquotes or tildes.
bool is_fence(std::string_view line);

// A value as YAML reads it back unchanged: plain where nothing can be misunderstood, otherwise in double quotes.
std::string yaml_scalar(const std::string& value);
std::string yaml_quoted(std::string_view value);
// The exception: in quotes, U+FFFD stands for each byte that is no UTF-8, and for each noncharacter of Unicode.
std::string as_read_back(std::string_view value);

}  // namespace motet::reader
