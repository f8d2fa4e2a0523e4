// Reads a page into its struct. Its writer may be broken or of another release: a field that is missing or has another
// type keeps its initial value, and no control character reaches the terminal.
#pragma once
#include <algorithm>

#include "libs/health/fields.h"
#include "libs/status/membership.h"
#include "libs/status/services.h"
#include "libs/status/supervisor.h"

namespace motet::health {

// The two lists that status::Warnings writes.
Troubles troubles_in(const Json& object);

// False: the JSON is of another type.
template <class T>
bool read_into(T& out, const Json& json) {
    if constexpr (std::same_as<T, bool>) {
        if (!json.is_boolean()) return false;
        out = json.get<bool>();
    } else if constexpr (std::integral<T>) {
        if (!json.is_number_integer()) return false;
        out = json.get<T>();
    } else if constexpr (std::derived_from<T, std::string>) {
        if (!json.is_string()) return false;
        out = printable(json.get_ref<const std::string&>());
    } else if constexpr (requires { out.has_value(); }) {
        // Clang, which lints and fuzzes this, finds no default constructor for a nested struct with initializers.
        if (!read_into(out.emplace(typename T::value_type{}), json)) out.reset();
    } else if constexpr (requires { out.pop_back(); }) {
        if (!json.is_array()) return false;
        for (const Json& item : json)
            if (!read_into(out.emplace_back(), item)) out.pop_back();
    } else if constexpr (status::HasFields<T>) {
        if (!json.is_object()) return false;
        out.each_field([&json](std::string_view name, auto& field) {
            if constexpr (requires { field.all = Troubles(); })
                field.all = troubles_in(json);
            else if (const auto found = json.find(std::string(name)); found != json.end())
                read_into(field, *found);
        });
    }
    return true;
}

template <class Page>
Page read(const Json& section) {
    Page page;
    read_into(page, section);
    return page;
}

}  // namespace motet::health
