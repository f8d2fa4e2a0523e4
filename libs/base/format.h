// Messages as sentences with gaps: formatted("node {} is down: {}", id, cause). The compiler checks the gaps against the
// values.
//
// Use this and not std::format, which compiles the whole formatter anew in every source that calls it. Use neither
// std::print, which throws on a full disk, nor the time zones of <chrono>, which open files that a confined process cannot.
// Client libraries do not link this.
#pragma once
#include <concepts>
#include <format>
#include <string>
#include <string_view>
#include <type_traits>

namespace motet {

std::string formatted_unchecked(std::string_view sentence, std::format_args values);

// By itself the formatter would print a class that derives from std::string as a list of its characters.
template <class Value>
using Shown = std::conditional_t<std::convertible_to<const Value&, std::string_view>, std::string_view, Value>;

// Lists, truth values and the like have a form there that no sentence wants.
template <class Value>
concept TextOrNumber =
    std::same_as<Shown<Value>, std::string_view> || (std::is_arithmetic_v<Value> && !std::same_as<Value, bool>);

template <TextOrNumber... Values>
[[nodiscard]] std::string formatted(std::format_string<const Shown<Values>&...> sentence, const Values&... values) {
    return formatted_unchecked(sentence.get(), std::make_format_args(static_cast<const Shown<Values>&>(values)...));
}

}  // namespace motet
