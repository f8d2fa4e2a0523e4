// The table of a worker's clients on its page.
#pragma once
#include <cstdint>
#include <span>

namespace motet::metrics {

// What a worker tells of each of its clients; shown under stats.ipcs.
struct ConnectionValues {
    std::uint64_t id = 0;
    std::int32_t pid = 0;
    std::uint32_t service = 0;  // Corosync's number
    char process[16] = {};      // its name, ended by NUL
    std::uint64_t requests = 0, replies = 0, events = 0;
    std::uint64_t invalid = 0, flow_control_count = 0;
    std::uint32_t queued = 0;  // bytes of events that wait beyond its ring
    std::uint16_t flow_control = 0;
    std::uint16_t closed = 0;  // 1: one of the last that have gone
};
static_assert(sizeof(ConnectionValues) == 80);
inline constexpr std::size_t kConnectionValuesMax = 4096;
// The table of all clients and how many have gone since the writer's first.
void write_connections(std::span<std::uint8_t> area, std::span<const ConnectionValues> connections, std::uint64_t closed);

}  // namespace motet::metrics
