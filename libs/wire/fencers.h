// The programs on a node that fence by what they see of the ring. The cpg worker knows them by their groups and tells
// membership in one word of shared memory, which outlasts both processes. See docs/internals/decisions/010.
#pragma once
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "libs/base/time.h"

namespace motet::wire {

struct Fencers {
    // For so long the cpg worker holds its cursor back, until dlm_controld has read that a lockspace has lost a node.
    static constexpr Duration kDlmReadsWithin = seconds(2);

    bool dlm = false, pacemaker = false;  // here, and on another node of the ring
    bool sbd = false;                     // here
    // A process here is in this group, to say that the node runs the service that a split should not move.
    static constexpr std::string_view kServingGroup = "motet-serving";
    bool serving = false;

    // The one that would fence a healthy node if this node's own failure looked to it like a partition; or null.
    // `quorate_alone`: it can be, with the votes of a quorum device.
    const char* misled_by_partition(std::size_t nodes_listed, bool quorate_alone = false) const {
        if (dlm) return "DLM";
        return pacemaker && (nodes_listed == 2 || quorate_alone) ? "Pacemaker" : nullptr;
    }

    std::uint64_t word() const { return (dlm ? 1U : 0U) | (pacemaker ? 2U : 0U) | (sbd ? 4U : 0U) | (serving ? 8U : 0U); }
    static Fencers of(std::uint64_t word) {
        return {(word & 1U) != 0, (word & 2U) != 0, (word & 4U) != 0, (word & 8U) != 0};
    }
};

}  // namespace motet::wire
