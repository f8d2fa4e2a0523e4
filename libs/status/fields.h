// What a process tells of itself is a struct. MOTET_FIELDS lists its members once, and that list writes and reads the JSON.
#pragma once
#include <optional>
#include <string>
#include <vector>

#include "libs/base/fields.h"
#include "libs/base/json.h"

namespace motet::status {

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
