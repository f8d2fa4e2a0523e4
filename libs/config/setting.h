// A key as its readers ask for it. keys.h makes one from the key's row, and Snapshot answers it.
#pragma once
#include <algorithm>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "libs/base/time.h"

namespace motet::config {

constexpr std::optional<std::uint64_t> decimal(std::string_view text) {
    std::uint64_t value = 0;
    for (const char c : text) {
        const auto digit = static_cast<std::uint64_t>(c - '0');
        if (c < '0' || c > '9' || value > (UINT64_MAX - digit) / 10) return std::nullopt;
        value = value * 10 + digit;
    }
    return text.empty() ? std::nullopt : std::optional(value);
}

constexpr bool is_yes(std::string_view text) { return text == "yes" || text == "on" || text == "true" || text == "1"; }

// T is text, a truth value, a number, or a Duration that is written in milliseconds.
template <class T>
struct Setting {
    std::string_view section, name, fallback;
    std::uint64_t max = UINT32_MAX;
    bool zero_is_unset = false;
    std::optional<std::size_t> item = {};

    // In one item of a section that is a list.
    constexpr Setting of(std::size_t index) const { return {section, name, fallback, max, zero_is_unset, index}; }
    std::string path() const {
        return std::string(section).append(section.empty() ? "" : ".").append(item ? std::to_string(*item) + "." : "") +=
               name;
    }
    constexpr T by_default() const { return read(fallback).value_or(T{}); }

    // A snapshot may come from a process that was taken over, so a number is bounded here once more.
    constexpr std::optional<T> read(std::string_view text) const {
        if constexpr (std::same_as<T, std::string_view>) {
            return text;
        } else if constexpr (std::same_as<T, bool>) {
            return is_yes(text);
        } else {
            const bool negative = std::signed_integral<T> && text.starts_with('-');
            const auto number = decimal(text.substr(negative ? 1 : 0));
            if (!number || (*number == 0 && zero_is_unset)) return std::nullopt;
            const std::uint64_t bounded = negative ? 0 - std::min(*number, max + 1) : std::min(*number, max);
            if constexpr (std::same_as<T, Duration>)
                return milliseconds(static_cast<std::int64_t>(bounded));
            else
                return static_cast<T>(bounded);
        }
    }
};

}  // namespace motet::config
