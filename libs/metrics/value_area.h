// The beginning of an area of values, for its writer and its readers.
#pragma once
#include <atomic>
#include <cstdint>
#include <span>

namespace motet::metrics {

inline constexpr std::size_t kHeader = 32;

struct Head {
    std::uint64_t written_ns = 0;
    std::uint32_t pid = 0, length = 0, entries = 0, extra = 0;
};
static_assert(sizeof(Head) + sizeof(std::uint64_t) == kHeader);

// Areas begin at page boundaries, so the sequence is aligned.
inline std::atomic_ref<std::uint64_t> sequence_of(std::span<const std::uint8_t> area) {
    return std::atomic_ref<std::uint64_t>(*reinterpret_cast<std::uint64_t*>(const_cast<std::uint8_t*>(area.data())));
}

void publish(std::span<std::uint8_t> area, const Head& head, std::span<const std::uint8_t> bytes);

}  // namespace motet::metrics
