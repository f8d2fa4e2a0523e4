// Fields of the sections that motet's processes publish. Those may be broken: every field is optional, no control character
// reaches the terminal.
#pragma once
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/health/answer.h"

namespace motet::health {

using Json = nlohmann::ordered_json;

// Null if there is nothing, or nothing readable.
inline Json section(const Answer& answer, const char* name) {
    const auto it = answer.find(name);
    if (it == answer.end() || it->second.body.empty()) return nullptr;
    Json parsed = Json::parse(it->second.body, nullptr, false);
    if (!parsed.is_object()) return nullptr;
    parsed["age_ms"] = it->second.age_ms;
    parsed["responding"] = it->second.age_ms >= 0 && it->second.age_ms <= kHangNoticeMs;
    return parsed;
}

inline std::string text_of(const Json& object, const char* key, const char* fallback = "") {
    if (!object.is_object() || !object.contains(key)) return fallback;
    const Json& value = object[key];
    if (value.is_string()) return printable(value.get<std::string>());
    return value.is_null() ? fallback : printable(value.dump());
}

inline std::int64_t number_of(const Json& object, const char* key, std::int64_t fallback = 0) {
    if (!object.is_object() || !object.contains(key) || !object[key].is_number_integer()) return fallback;
    return object[key].get<std::int64_t>();
}

inline bool flag_of(const Json& object, const char* key, bool fallback) {
    if (!object.is_object() || !object.contains(key) || !object[key].is_boolean()) return fallback;
    return object[key].get<bool>();
}

inline Json list_of(const Json& object, const char* key) {
    if (!object.is_object() || !object.contains(key) || !object[key].is_array()) return Json::array();
    return object[key];
}

inline std::string duration(std::int64_t ms) {
    const std::int64_t s = ms / 1000;
    if (s < 120) return formatted("{} s", s);
    if (s < 7200) return formatted("{} min", s / 60);
    if (s < 172'800) return formatted("{} h", s / 3600);
    return formatted("{} d", s / 86'400);
}

inline std::string counted(std::int64_t count, const char* what) {
    return formatted("{} {}{}", count, what, count == 1 ? "" : "s");
}

}  // namespace motet::health
