// The real core of a witness, its disk, and the paths between it and the nodes.
#pragma once
#include <array>
#include <optional>

#include "tests/sim/mutator.h"
#include "tests/sim/plan.h"
#include "tests/sim/prng.h"
#include "tests/sim/queue.h"
#include "witness/core/voter.h"

namespace motet::sim {

class Witness {
public:
    Witness(const Plan& plan, EventQueue& queue, Mutator* mutator);

    void send(NodeId from, ByteView request) { carry(from, Event::Kind::to_witness, request); }
    void on_request(NodeId from, ByteView bytes);
    void take_step(const Step& step);

private:
    void start();
    void carry(NodeId node, Event::Kind way, ByteView bytes);

    const Plan& plan_;
    EventQueue& queue_;
    Mutator* mutator_;
    Prng chance_;
    std::optional<witness::Voter> voter_;
    std::vector<witness::Record> disk_{{}};           // all that it has held
    std::vector<std::array<std::uint64_t, 2>> loss_;  // by node: of requests and of answers, per million
    std::uint64_t lives_ = 0;
};

}  // namespace motet::sim
