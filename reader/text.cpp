#include "reader/text.h"

#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cstdint>

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::reader {
namespace {

struct Kind {
    std::uint32_t first, last;
    std::format_string<const std::uint32_t&> what;
};

constexpr Kind kOdd[] = {
    {0x00a0, 0x00a0, "a no-break space (U+{:04X}), which looks like a blank"},
    {0x00ad, 0x00ad, "a soft hyphen (U+{:04X}), which is invisible"},
    {0x0085, 0x0085, "a line break of old machines (U+{:04X})"},
    {0x1680, 0x1680, "a wide blank (U+{:04X})"},
    {0x2000, 0x200a, "a wide or narrow blank (U+{:04X})"},
    {0x200b, 0x200f, "an invisible character (U+{:04X})"},
    {0x2010, 0x2015, "a dash (U+{:04X}) that is not the one of the keyboard"},
    {0x2018, 0x201f, "a typographic quote (U+{:04X})"},
    {0x2028, 0x2029, "an invisible line break (U+{:04X})"},
    {0x202a, 0x202e, "an invisible character (U+{:04X})"},
    {0x202f, 0x202f, "a narrow no-break space (U+{:04X}), which looks like a blank"},
    {0x205f, 0x2064, "an invisible character (U+{:04X})"},
    {0x3000, 0x3000, "a wide blank (U+{:04X})"},
    {0xfeff, 0xfeff, "a byte-order mark (U+{:04X}), which is invisible"},
    {0xff01, 0xff5e, "a full-width letter or sign (U+{:04X})"},
};

constexpr std::string_view kBlank = " \t\r\v\f";

constexpr char kOldBlank = '\xa0';

bool is_blank(char c) { return kBlank.find(c) != kBlank.npos; }

// Behind other bytes above 0x7f it is the end of a letter in UTF-8.
bool ends_with_old_blank(std::string_view text) {
    if (!text.ends_with(kOldBlank)) return false;
    const std::size_t before = text.find_last_not_of(kOldBlank);
    return before == text.npos || static_cast<unsigned char>(text[before]) < 0x80;
}

}  // namespace

std::optional<Odd> find_odd(std::string_view text) {
    for (std::size_t at = 0; at < text.size();) {
        const Character c = first_character(text.substr(at));
        const auto* kind = std::find_if(std::begin(kOdd), std::end(kOdd), [&c](const Kind& k) {
            return c.length > 1 && c.code >= k.first && c.code <= k.last;
        });
        if (kind != std::end(kOdd)) return Odd{at, c.length, formatted(kind->what, c.code)};
        at += std::max<std::size_t>(c.length, 1);
    }
    return std::nullopt;
}

std::string visible(std::string_view text) {
    std::string out;
    while (const std::optional<Odd> odd = find_odd(text)) {
        out += formatted("{}<U+{:04X}>", text.substr(0, odd->at), first_character(text.substr(odd->at)).code);
        text.remove_prefix(odd->at + odd->size);
    }
    return out + std::string(text);
}

std::size_t first_foreign_byte(std::string_view text) {
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t size = first_character(text.substr(at)).length;
        if (size == 0) return at;
        at += size;
    }
    return std::string_view::npos;
}

std::string foreign_byte_message(std::string_view text, std::size_t at) {
    return formatted("not UTF-8: the byte 0x{:02x}, a letter of an old code page; save the file as UTF-8",
                     static_cast<unsigned char>(text[at]));
}

std::string_view trimmed(std::string_view text) {
    while (!text.empty() && (is_blank(text.front()) || text.front() == kOldBlank)) text.remove_prefix(1);
    while (!text.empty() && (is_blank(text.back()) || ends_with_old_blank(text))) text.remove_suffix(1);
    return text;
}

bool is_fence(std::string_view line) {
    line = trimmed(line);
    return line.starts_with("```") || line.starts_with("~~~");
}

std::string yaml_scalar(const std::string& value) {
    constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/-+";
    const bool fine = !value.empty() && value != "null" && value != "Null" && value != "NULL" && value[0] != '-' &&
                      value[0] != '.' && value.find_first_not_of(kPlain) == value.npos;
    return fine ? value : yaml_quoted(value);
}

std::string yaml_quoted(std::string_view value) {
    YAML::Emitter out;
    // The file may be JSON, whose escapes YAML reads too.
    out << YAML::EscapeAsJson << YAML::DoubleQuoted << std::string(value);
    return out.c_str();
}

std::string as_read_back(std::string_view value) { return YAML::Load(yaml_quoted(value)).Scalar(); }

}  // namespace motet::reader
