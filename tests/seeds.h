// Which seeds a test draws from. Every suite takes SEED=n for one, and SEEDS=n and FIRST=n for many.
#pragma once
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <optional>

namespace motet::tests {

struct Seeds {
    std::uint64_t first, count;
};

// The value of the first of these variables that has one.
inline std::optional<std::uint64_t> number_in_environment(std::initializer_list<const char*> names) {
    for (const char* name : names)
        if (const char* text = std::getenv(name); text != nullptr && *text != '\0') return std::strtoull(text, nullptr, 10);
    return std::nullopt;
}

inline Seeds chosen_seeds(std::uint64_t usual_count) {
    const std::uint64_t count =
        number_in_environment({"SEED"}) ? 1 : number_in_environment({"MOTET_SIM_SEEDS"}).value_or(usual_count);
    return {number_in_environment({"SEED", "FIRST", "MOTET_SIM_FIRST"}).value_or(1),
            number_in_environment({"SEEDS"}).value_or(count)};
}

}  // namespace motet::tests
