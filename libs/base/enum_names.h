// Which values of an enumeration have a name, as the compiler tells it. A list by hand could lag behind a new value, and
// then a good state would be refused.
#pragma once
#include <array>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <utility>

namespace motet {

inline constexpr std::size_t kEnumValuesMax = 256;  // a value beyond these counts as one without a name

// GCC and Clang end the name of a function with its template argument: "[with auto Value = Colour::red]". A value without a
// name is shown as "(Colour)7".
consteval std::string_view last_identifier(std::string_view function) {
    function.remove_suffix(1);
    function.remove_prefix(function.find_last_of(" :)") + 1);
    return function.front() == '-' || (function.front() >= '0' && function.front() <= '9') ? "" : function;
}

template <auto Value>
consteval auto name_of_value() {
    return last_identifier(__PRETTY_FUNCTION__);
}

// Without its namespace. Not for templates.
template <class Type>
consteval auto name_of_type() {
    return last_identifier(__PRETTY_FUNCTION__);
}

// By value; empty where a value has no name.
template <class Enum>
    requires std::is_scoped_enum_v<Enum>
inline constexpr auto kEnumNames = []<std::size_t... Values>(std::index_sequence<Values...>) {
    return std::array<std::string_view, kEnumValuesMax>{name_of_value<static_cast<Enum>(Values)>()...};
}(std::make_index_sequence<kEnumValuesMax>());

template <class Enum>
bool has_name(Enum value) {
    static constexpr auto kNamed = [] {
        std::array<bool, kEnumValuesMax> named{};
        for (std::size_t i = 0; i < kEnumValuesMax; ++i) named[i] = !kEnumNames<Enum>[i].empty();
        return named;
    }();
    const auto index = static_cast<std::size_t>(value);
    return index < kEnumValuesMax && kNamed[index];
}

}  // namespace motet
