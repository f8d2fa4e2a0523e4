#include "libs/metrics/connections.h"

#include <unistd.h>

#include <algorithm>

#include "libs/metrics/value_area.h"

namespace motet::metrics {

void write_connections(std::span<std::uint8_t> area, std::span<const ConnectionValues> connections, std::uint64_t closed) {
    if (area.size() < kHeader) return;
    connections = connections.first(
        std::min({connections.size(), kConnectionValuesMax, (area.size() - kHeader) / sizeof(ConnectionValues)}));
    publish(area,
            {closed, static_cast<std::uint32_t>(getpid()), static_cast<std::uint32_t>(connections.size_bytes()),
             static_cast<std::uint32_t>(connections.size()), 0},
            {reinterpret_cast<const std::uint8_t*>(connections.data()), connections.size_bytes()});
}

}  // namespace motet::metrics
