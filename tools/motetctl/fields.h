// Fields and figures as motetctl prints them.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <string>

#include "libs/base/format.h"
#include "libs/health/fields.h"

namespace motet::ctl {

inline constexpr int kSchema = 1;  // of motetctl-json(5)

using health::counted;
using health::duration;
using health::flag_of;
using health::Json;
using health::list_of;
using health::number_of;
using health::section;
using health::text_of;

// In ASCII, as JSON itself would let the control characters above it through.
inline std::string dumped(const Json& json, int indent = 2) {
    return json.dump(indent, ' ', true, Json::error_handler_t::replace);
}

// As Corosync's tools print it: representative, dot, sequence in hexadecimal.
inline std::string ring_of(const Json& membership) {
    if (!membership.is_object() || !membership.contains("ring")) return "none";
    char text[64];
    std::snprintf(text, sizeof text, "%lld.%llx", static_cast<long long>(number_of(membership["ring"], "rep")),
                  static_cast<unsigned long long>(number_of(membership["ring"], "seq")));
    return text;
}

inline std::string padded(std::string text, std::size_t width) {
    const auto shown = static_cast<std::size_t>(std::ranges::count_if(text, [](char c) { return (c & 0xc0) != 0x80; }));
    if (shown < width) text.append(width - shown, ' ');
    return text + " ";
}

// Local time, with the day.
inline std::string when(std::int64_t time_ms) {
    const std::time_t seconds = static_cast<std::time_t>(time_ms / 1000);
    std::tm local{};
    localtime_r(&seconds, &local);
    std::array<char, 48> text{};
    const std::size_t size = std::strftime(text.data(), text.size(), "%F %T", &local);
    return formatted("{}.{:03}", std::string_view(text.data(), size), time_ms % 1000);
}

}  // namespace motet::ctl
