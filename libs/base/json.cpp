#include "libs/base/json.h"

#include <cstdint>
#include <utility>

#include "libs/base/assert.h"

namespace motet {
namespace {

struct Character {
    std::uint32_t code = 0;
    std::size_t length = 0;  // 0: the text does not begin with UTF-8
};

// RFC 3629: no overlong form, no surrogate, nothing above U+10FFFF.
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

std::string escaped(std::uint32_t byte) {
    constexpr std::string_view kDigits = "0123456789abcdef";
    return std::string("\\u00") + kDigits[byte >> 4 & 0xf] + kDigits[byte & 0xf];
}

}  // namespace

JsonWriter& JsonWriter::open(char bracket) {
    literal({&bracket, 1});
    closers_ += bracket == '{' ? '}' : ']';
    first_ = true;
    return *this;
}

JsonWriter& JsonWriter::close() {
    MOTET_ASSERT(!closers_.empty());
    out_ += closers_.back();
    closers_.pop_back();
    first_ = false;
    return *this;
}

JsonWriter& JsonWriter::key(std::string_view name) {
    value(name);
    out_ += ':';
    first_ = true;
    return *this;
}

JsonWriter& JsonWriter::value(std::string_view text, std::size_t most) {
    literal("\"");
    for (const std::size_t begin = out_.size(); !text.empty() && out_.size() - begin < most;) {
        const auto [code, length] = first_character(text);
        if (code == '"' || code == '\\') out_ += '\\';
        if (length == 0)
            out_ += escaped(static_cast<std::uint8_t>(text[0]));
        else if (code < 0x20 || (code >= 0x7f && code < 0xa0))
            out_ += escaped(code);
        else
            out_ += text.substr(0, length);
        text.remove_prefix(length == 0 ? 1 : length);
    }
    out_ += '"';
    return *this;
}

JsonWriter& JsonWriter::literal(std::string_view json) {
    if (!std::exchange(first_, false)) out_ += ',';
    out_ += json;
    return *this;
}

}  // namespace motet
