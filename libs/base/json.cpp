#include "libs/base/json.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "libs/base/assert.h"
#include "libs/base/text.h"

namespace motet {
namespace {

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
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    if (text.size() <= most && std::ranges::all_of(text, is_plain)) out_ += std::exchange(text, {});
    for (const std::size_t begin = out_.size(); !text.empty() && out_.size() - begin < most;) {
        const auto [code, length] = first_character(text);
        if (code == '"' || code == '\\') out_ += '\\';
        if (length == 0 || code < 0x20 || (code >= 0x7f && code < 0xa0))
            out_ += escaped(length == 0 ? static_cast<std::uint8_t>(text[0]) : code);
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
