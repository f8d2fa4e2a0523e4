// Messages as sentences with gaps: formatted("node {} is down: {}", id, cause). The compiler checks the gaps against the
// values.
//
// Use this and not std::format, which compiles the whole formatter anew in every source that calls it. Use neither
// std::print, which throws on a full disk, nor the time zones of <chrono>, which open files that a confined process cannot.
// Client libraries do not link this.
#pragma once
#include <format>
#include <string>
#include <string_view>

namespace motet {

std::string formatted_unchecked(std::string_view sentence, std::format_args values);

template <class... Values>
[[nodiscard]] std::string formatted(std::format_string<const Values&...> sentence, const Values&... values) {
    return formatted_unchecked(sentence.get(), std::make_format_args(values...));
}

}  // namespace motet
