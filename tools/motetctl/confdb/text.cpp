#include "tools/motetctl/confdb/text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::ctl::tree_text {
namespace {

constexpr std::array<std::string_view, 12> kTypeNames{"i8",  "u8",  "i16", "u16", "i32", "u32",
                                                      "i64", "u64", "flt", "dbl", "str", "any"};
constexpr std::string_view kEmptyName = "\\&";

// Calls `use` with a zero of that type. Nothing for text and bytes.
template <class Use>
std::optional<std::string> with_number(Type type, Use use) {
    switch (type) {
        case Type::i8: return use(std::int8_t{});
        case Type::u8: return use(std::uint8_t{});
        case Type::i16: return use(std::int16_t{});
        case Type::u16: return use(std::uint16_t{});
        case Type::i32: return use(std::int32_t{});
        case Type::u32: return use(std::uint32_t{});
        case Type::i64: return use(std::int64_t{});
        case Type::u64: return use(std::uint64_t{});
        case Type::flt: return use(float{});
        case Type::dbl: return use(double{});
        default: return std::nullopt;
    }
}

template <class Number>
bool read_all(std::string_view text, Number& number) {
    const auto [end, problem] = std::from_chars(text.data(), text.data() + text.size(), number);
    return problem == std::errc{} && end == text.data() + text.size();
}

// The byte for which the beginning of the text stands, if that is \xHH.
std::string escape_at(std::string_view text) { return text.starts_with("\\x") ? from_hex(text.substr(2, 2)) : ""; }

std::string escape(char byte) { return formatted("\\x{:02X}", static_cast<unsigned char>(byte)); }

// A backslash stays as it is unless it would be read as an escape.
std::string escaped(std::string_view bytes, std::string_view also = {}) {
    std::string out;
    while (!bytes.empty()) {
        const std::string_view one = bytes.substr(0, std::max<std::size_t>(first_character(bytes).length, 1));
        const bool plain = printable(one) == one && !also.contains(one[0]) && escape_at(bytes).empty();
        out += plain ? std::string(one) : escape(one[0]);
        bytes.remove_prefix(plain ? one.size() : 1);
    }
    return out;
}

}  // namespace

std::string_view name_of(Type type) { return kTypeNames.at(std::to_underlying(type) - 1U); }

std::optional<Type> type_named(std::string_view name) {
    const auto* const found = std::ranges::find(kTypeNames, name);
    return found == kTypeNames.end() ? std::nullopt : std::optional(static_cast<Type>(found - kTypeNames.begin() + 1));
}

std::string text_of(const Value& value) {
    const auto number = with_number(value.type, [&](auto zero) -> std::optional<std::string> {
        if (value.bytes.size() != sizeof zero) return std::nullopt;
        std::memcpy(&zero, value.bytes.data(), sizeof zero);
        std::array<char, 32> digits{};
        return std::string(digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), zero).ptr);
    });
    return number ? *number : escaped(value.bytes);
}

std::optional<Value> value_of(Type type, std::string_view text) {
    if (type >= Type::text) return Value{type, std::string(text)};
    text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
    if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
    const auto bytes = with_number(type, [text](auto number) -> std::optional<std::string> {
        if (!read_all(text, number)) return std::nullopt;
        return std::string(reinterpret_cast<const char*>(&number), sizeof number);
    });
    return bytes ? std::optional(Value{type, *bytes}) : std::nullopt;
}

std::string unescaped(std::string_view text) {
    constexpr std::size_t kEscapeSize = 4;
    std::string out;
    while (!text.empty()) {
        const std::string byte = escape_at(text);
        out += byte.empty() ? text[0] : byte[0];
        text.remove_prefix(byte.empty() ? 1 : kEscapeSize);
    }
    return out;
}

// Nothing in a name may look like the end of a part, an index, a comment or the indentation of a line.
std::string text_of(const Step& step) {
    std::string text = step.name.empty() ? std::string(kEmptyName) : escaped(step.name, ".=");
    if (step.name == kEmptyName || text[0] == '#' || text[0] == ' ') text.replace(0, 1, escape(text[0]));
    if (text.ends_with(']')) text.replace(text.size() - 1, 1, escape(']'));
    return step.index == 0 ? text : formatted("{}[{}]", text, step.index);
}

std::string key_named(std::string_view part) { return part == kEmptyName ? "" : unescaped(part); }

std::optional<std::vector<Step>> steps_of(std::string_view path) {
    if (path.ends_with('.')) path.remove_suffix(1);
    std::vector<Step> steps;
    for (const std::string& whole : split(path, '.')) {
        std::string_view part = whole;
        std::size_t index = 0;
        if (part.ends_with(']')) {
            const std::size_t open = part.rfind('[');
            if (open == std::string_view::npos || !read_all(part.substr(open + 1, part.size() - open - 2), index))
                return std::nullopt;
            part = part.substr(0, open);
        }
        steps.push_back({key_named(part), index});
    }
    return steps;
}

std::string flat_name(std::string_view path) {
    const std::size_t key = path.rfind('.') + 1;
    std::string flat;
    for (const Step& step : steps_of(path.substr(0, key)).value_or(std::vector<Step>())) {
        flat += step.name + ".";
        const bool is_list = flat == "nodelist.node." || flat == "totem.interface." || flat == "logging.logger_subsys.";
        if (step.index != 0 || is_list) flat += formatted("{}.", step.index);
    }
    return flat + key_named(path.substr(key));
}

}  // namespace motet::ctl::tree_text
