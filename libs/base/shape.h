// The layout that libs/base/archive.h gives a type, as a text with one line for each field. It is made from the type alone,
// so a test can tell that a saved state has changed its format.
#pragma once
#include <string>

#include "libs/base/archive.h"

namespace motet {

template <class T>
std::string shape_of(std::size_t depth = 0);

namespace stored {

template <class... T>
struct Types {};

struct TypesOfFields {
    template <class... T>
    Types<T...> operator()(const T&... /*fields*/) const {
        return {};
    }
};

template <class... T>
std::string shape_of_fields(Types<T...> /*types*/, std::string_view names, std::size_t depth) {
    const std::string indent(2 * depth, ' ');
    std::string text = "{\n";
    ((text += indent + "  " + std::string(take_field_name(names)) + ": " + shape_of<T>(depth + 1) + "\n"), ...);
    return text + indent + "}";
}

template <template <class...> class Template, class... T>
std::string shape_of_arguments(std::type_identity<Template<T...>> /*type*/, std::size_t depth) {
    std::string text;
    ((text += (text.empty() ? "(" : ", ") + shape_of<std::remove_const_t<T>>(depth)), ...);
    return text + ")";
}

template <class Enum>
std::string shape_of_enum() {
    std::string text = "enum" + std::to_string(8 * sizeof(Enum));
    for (std::size_t i = 0; i < kEnumValuesMax; ++i)
        if (!kEnumNames<Enum>[i].empty()) text += " " + std::string(kEnumNames<Enum>[i]) + "=" + std::to_string(i);
    return text;
}

// Whether char has a sign differs among processors, and changes no byte.
template <class T>
std::string shape_of_number() {
    if (std::same_as<T, char>) return "char";
    return (std::is_floating_point_v<T> ? "f" : std::is_signed_v<T> ? "i" : "u") + std::to_string(8 * sizeof(T));
}

}  // namespace stored

template <class T>
std::string shape_of(std::size_t depth) {
    if constexpr (stored::Listed<T>) {
        using Fields = decltype(FieldAccess::with_fields(std::declval<const T&>(), stored::TypesOfFields()));
        return stored::shape_of_fields(Fields(), FieldAccess::names<T>(), depth);
    } else if constexpr (stored::ByForm<T>) {
        return shape_of<decltype(std::declval<const T&>().saved_form())>(depth);
    } else if constexpr (std::same_as<T, bool>) {
        return "bool";
    } else if constexpr (stored::Number<T>) {
        return stored::shape_of_number<T>();
    } else if constexpr (std::is_enum_v<T>) {
        return stored::shape_of_enum<T>();
    } else if constexpr (stored::Maybe<T>) {
        return "maybe " + shape_of<std::remove_cvref_t<decltype(*std::declval<T&>())>>(depth);
    } else if constexpr (stored::kIs<T, std::pair>) {
        return "pair " + stored::shape_of_arguments(std::type_identity<T>(), depth);
    } else if constexpr (stored::kIs<T, std::variant>) {
        return "one of " + stored::shape_of_arguments(std::type_identity<T>(), depth);
    } else if constexpr (stored::Array<T>) {
        using Item = std::ranges::range_value_t<T>;
        return std::to_string(sizeof(T) / sizeof(Item)) + " of " + shape_of<Item>(depth);
    } else if constexpr (std::ranges::range<T>) {
        return (stored::Keyed<T> ? "set of " : "list of ") + shape_of<std::ranges::range_value_t<T>>(depth);
    } else {
        // Times, rings, types without members, and what a derived archive carries.
        return std::string(name_of_type<T>());
    }
}

}  // namespace motet
