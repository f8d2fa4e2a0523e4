// Two links between all nodes, and the choice between them by the Path of udps.
#pragma once
#include <array>
#include <cstdint>
#include <vector>

#include "libs/base/ids.h"
#include "membership/transport/udps/path.h"
#include "tests/sim/plan.h"
#include "tests/sim/prng.h"

namespace motet::sim {

class Links {
public:
    static constexpr std::uint32_t kCount = 2;

    explicit Links(const Plan& plan);

    // Whether a frame that is sent now arrives.
    bool passes(NodeId from, NodeId to, wire::FrameRole role, Instant now);
    // `to` 0: all.
    void set_loss(NodeId from, NodeId to, std::uint32_t link, std::uint32_t per_million, Instant now);
    void heal(Instant now);
    // Of the better link, by round trips.
    std::uint32_t least_loss(NodeId from, NodeId to);

private:
    struct Pair {
        std::vector<transport::udps::Path> paths;
        std::array<std::uint32_t, kCount> loss{};
        Instant pinged_until;
    };
    Pair& pair(NodeId from, NodeId to) { return pairs_[(from - 1) * nodes_ + to - 1]; }
    // Pings are no events: those up to now are made up for before a frame is sent or a loss changes.
    void ping(NodeId from, NodeId to, Instant now);
    void ping_all(Instant now);

    std::uint32_t nodes_;
    Prng chance_;
    std::vector<Pair> pairs_;
};

}  // namespace motet::sim
