// Reads what values.h has published.
#pragma once
#include "libs/metrics/connections.h"
#include "libs/metrics/values.h"

namespace motet::metrics {

struct NamedValue {
    std::string name;
    ValueType type{};
    std::string bytes;  // native order; text without NUL
};
struct Values {
    std::vector<NamedValue> all;
    std::int64_t written_ns = 0;  // of the last commit, also of an unchanged set
    std::uint32_t pid = 0, left_out = 0;
};
// The whole last set. nullopt: never written, torn (a writer that died in the middle), or not what a ValueWriter writes.
// Values whose names begin with `but` are left out, if it is not empty.
std::optional<Values> read_values(std::span<const std::uint8_t> area, std::string_view but = {});

struct Connections {
    std::vector<ConnectionValues> all;
    std::uint64_t closed = 0;
};
std::optional<Connections> read_connections(std::span<const std::uint8_t> area);

}  // namespace motet::metrics
