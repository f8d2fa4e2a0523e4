// Draws the plans that show that load alone never changes the ring: no fault, slow or long lines, and clients that send all
// they can.
#include <algorithm>
#include <numeric>

#include "tests/sim/plan.h"
#include "tests/sim/prng.h"

namespace motet::sim {

Plan draw_load(std::uint64_t seed) {
    Prng chance(seed, 7);
    const auto one_of = [&](std::initializer_list<std::uint32_t> values) {
        return values.begin()[chance.below(values.size())];
    };
    Plan plan;
    plan.seed = seed;
    plan.nodes = one_of({3, 3, 4, 5, 8});
    plan.clients_per_node = 1;
    plan.token_ms = one_of({1000, 3000});
    plan.netmtu = one_of({1500, 65536, 65536});
    plan.link.mbit = one_of({2, 10, 10, 100, 1000});
    plan.link.narrow_mbit = plan.link.mbit >= 100 ? one_of({0, plan.link.mbit / 10}) : 0;
    plan.link.queue_kib = one_of({32, 128, 4096});
    plan.link.delay_us = one_of({50, 50, 1000, 10'000});
    // By then a ring of all stands. A start can need two rings, and on the slowest lines each takes two seconds.
    const std::int64_t formed_us = plan.link.mbit < 10 ? 8'000'000 : 4'000'000;
    plan.keep.resize(plan.nodes);
    std::iota(plan.keep.begin(), plan.keep.end(), 1);
    plan.keep_from_us = plan.steady_from_us = formed_us;
    plan.end_us = formed_us + 3 * plan.timeout().us();

    const auto add = [&](std::int64_t at_us, Act act, std::uint32_t node, std::uint64_t a, std::uint64_t b) {
        Step& step = plan.steps.emplace_back();
        step.at_us = at_us, step.act = act, step.node = node, step.client = 1, step.a = a, step.b = b;
    };
    const std::uint64_t busy = 1 + chance.below(plan.nodes);
    for (std::uint32_t node = 1; node <= plan.nodes; ++node) {
        add(0, Act::join, node, 1, 0);
        const std::uint64_t size = one_of({4000, 16'384, 300'000});
        if (node <= busy)
            add(formed_us + chance.between(0, 500'000), Act::multicast, node, size, 3'000'000 / busy / size + 1);
    }
    std::ranges::stable_sort(plan.steps, {}, &Step::at_us);
    return plan;
}

}  // namespace motet::sim
