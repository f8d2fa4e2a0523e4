// MOTET_FIELDS lists the members of a type once. That list writes and reads the JSON of a status page
// (libs/status/fields.h), and the bytes of a saved state (libs/base/archive.h).
#pragma once
#include <string_view>

// each_field(take) calls take(name, field) for every field. A name is that of the member, without an underscore at the end.
// A class that is only saved may keep the list among its private members.
#define MOTET_FIELDS(...)                                                                           \
    friend struct ::motet::FieldAccess;                                                             \
    static constexpr std::string_view field_names() { return #__VA_ARGS__; }                        \
    auto with_fields(auto&& take) { return take(__VA_ARGS__); }                                     \
    auto with_fields(auto&& take) const { return take(__VA_ARGS__); }                               \
    void each_field(this auto&& self, auto&& take) {                                                \
        std::string_view names = field_names();                                                     \
        self.with_fields([&](auto&... all) { (take(::motet::take_field_name(names), all), ...); }); \
    }

namespace motet {

// Removes the first name from a list with commas.
constexpr std::string_view take_field_name(std::string_view& names) {
    names.remove_prefix(names.find_first_not_of(", "));
    const std::string_view name = names.substr(0, names.find(','));
    names.remove_prefix(name.size());
    return name.substr(0, name.find_last_not_of('_') + 1);
}

// The archive reaches a list and its hooks through this friend, so that a private hook is not passed over in silence.
struct FieldAccess {
    template <class T>
    static constexpr bool has_list() {
        return requires { T::field_names(); };
    }
    template <class T>
    static constexpr std::string_view names() {
        return T::field_names();
    }
    static auto with_fields(auto& value, auto&& take) { return value.with_fields(take); }

    static bool accept(auto& value) {
        if constexpr (requires { value.is_valid(); })
            if (!value.is_valid()) return false;
        if constexpr (requires { value.on_loaded(); }) return value.on_loaded();
        return true;
    }
};

}  // namespace motet
