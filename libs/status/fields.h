// What a process tells of itself is a struct. MOTET_FIELDS lists its members once, and that list writes and reads the JSON.
#pragma once
#include <optional>
#include <string>
#include <vector>

#include "libs/base/json.h"

// The names in the JSON are those of the members, without an underscore at the end.
#define MOTET_FIELDS(...)                                                                          \
    void each_field(auto&& take) { ::motet::status::each_named(take, #__VA_ARGS__, __VA_ARGS__); } \
    void each_field(auto&& take) const { ::motet::status::each_named(take, #__VA_ARGS__, __VA_ARGS__); }

namespace motet::status {

void each_named(auto& take, std::string_view names, auto&... fields) {
    const auto next_name = [&names] {
        names.remove_prefix(names.find_first_not_of(", "));
        const std::string_view name = names.substr(0, names.find(','));
        names.remove_prefix(name.size());
        return name.substr(0, name.find_last_not_of('_') + 1);
    };
    (take(next_name(), fields), ...);
}

// An optional field that is empty is left out. A type with write_value() or write_fields() sees to itself.
template <class T>
void write(JsonWriter& out, const T& what) {
    if constexpr (requires { what.write_value(out); }) {
        what.write_value(out);
    } else if constexpr (requires { out.value(what); }) {
        out.value(what);
    } else if constexpr (requires { what.begin(); }) {
        out.open('[');
        for (const auto& item : what) write(out, item);
        out.close();
    } else {
        out.open('{');
        what.each_field([&out](std::string_view name, const auto& field) {
            if constexpr (requires { field.write_fields(out); }) {
                field.write_fields(out);
            } else if constexpr (requires { field.has_value(); }) {
                if (field) write(out.key(name), *field);
            } else {
                write(out.key(name), field);
            }
        });
        out.close();
    }
}

std::string to_json(const auto& what) {
    JsonWriter out;
    write(out, what);
    return out.str();
}

}  // namespace motet::status
