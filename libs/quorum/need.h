// What a node needs for its next quorum. The quorum worker says it, so that membership has no rule of quorum of its own.
#pragma once
#include <cstdint>

#include "libs/quorum/rule.h"

namespace motet::quorum {

struct Need {
    // A device votes or not, and never says why. So a ring that is too small for its vote tells nothing of its server.
    enum class Device : std::uint8_t { untried, votes, refuses };

    Threshold threshold;
    std::uint32_t tie_ring = 0;       // A tie is won only by members that have the same here.
    std::uint32_t arbiter_votes = 0;  // that a quorum device or the witness would add
    Device device = Device::untried;
    bool has_quorum = false;  // by its last count, whatever has become of its leases since

    bool operator==(const Need&) const = default;

    // It travels as two words of shared memory: the threshold's, and this one.
    static constexpr std::uint32_t kVotesMask = (1U << 24) - 1;
    std::uint64_t second_word() const {
        return std::uint64_t{tie_ring} << 32 | std::uint32_t{has_quorum} << 26 | static_cast<std::uint32_t>(device) << 24 |
               (arbiter_votes & kVotesMask);
    }
    static Need of(std::uint64_t first, std::uint64_t second) {
        return {Threshold::of(first), static_cast<std::uint32_t>(second >> 32),
                static_cast<std::uint32_t>(second) & kVotesMask, static_cast<Device>(second >> 24 & 3),
                (second >> 26 & 1) != 0};
    }
};

}  // namespace motet::quorum
