// Paths and values of the object database as text. Whatever is printed here reads back as the same bytes. Pure.
#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace motet::ctl::tree_text {

// cmap's numbers. Those below `text` are numbers of 8 to 64 bits.
enum class Type : std::uint8_t { i8 = 1, u8, i16, u16, i32, u32, i64, u64, flt, dbl, text, binary };

struct Value {
    Type type = Type::text;
    std::string bytes;
    bool operator==(const Value&) const = default;
};

std::string_view name_of(Type type);
std::optional<Type> type_named(std::string_view name);

// A number of the wrong size is printed as bytes.
std::string text_of(const Value& value);
// Nothing if the text is no number of that type. Text and bytes are taken as they are.
std::optional<Value> value_of(Type type, std::string_view text);
// Undoes the \xHH of text_of().
std::string unescaped(std::string_view text);

// A part of a path: the object with that number among those of its name.
struct Step {
    std::string name;
    std::size_t index = 0;
};

std::string text_of(const Step& step);
// Of the last part of a path, which has no index if it names a key.
std::string key_named(std::string_view part);
// Nothing if an index is no number. A final dot changes nothing.
std::optional<std::vector<Step>> steps_of(std::string_view path);
// The name that cmap has for the key. There the members of the configuration's lists have numbers from the first on.
std::string flat_name(std::string_view path);

}  // namespace motet::ctl::tree_text
