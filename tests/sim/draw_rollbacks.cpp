// Nodes that are put back to a snapshot of their memory, and answers that only seem to say so.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class Rollbacks : Story {
public:
    explicit Rollbacks(std::uint64_t seed) : Story(seed, 78) {
        plan_.stay_alone_ms = 0;
        if (chance_.percent(40)) plan_.witness_us = number(100, 50'000);
        plan_.nodes = plan_.witness_us != 0 ? 2 * number(1, 2) : number(3, 6);
        plan_.prefer = plan_.witness_us != 0 ? number(1, plan_.nodes) : 0;
        if (chance_.percent(30)) plan_.disk_ms = number(10, 500);
        if (chance_.percent(50)) plan_.link.duplicate = 100'000;
        pass(chance_.between(timeout_us_, 2 * timeout_us_));
    }

    Plan draw() {
        if (chance_.percent(40))
            history();
        else if (plan_.nodes == 2 && chance_.percent(50))
            survivor();
        else
            one_node();
        return finish();
    }

private:
    // Returns when the node runs again.
    void roll_back(NodeId node) {
        const std::int64_t away_us = chance_.between(100'000, chance_.percent(50) ? timeout_us_ / 4 : 3 * timeout_us_);
        add(Act::roll_back, node).a = static_cast<std::uint64_t>(away_us);
        pass(away_us);
    }

    // Afterwards the node is of use at the next death, for which it needs the witness too.
    void one_node() {
        const Ids order = shuffled(up_to(plan_.nodes));
        roll_back(order[0]);
        plan_.costs.push_back({now_us_, 2 * timeout_us_, up_to(plan_.nodes)});
        pass(2 * timeout_us_ + 1000);
        keep(without(up_to(plan_.nodes), {order[1]}), now_us_);
        add(Act::crash, order[1]);
    }

    // Only the witness can tell.
    void survivor() {
        const Ids order = shuffled(up_to(2));
        add(Act::crash, order[1]);
        pass(2 * timeout_us_);
        roll_back(order[0]);
        keep({order[0]}, now_us_ + 2 * timeout_us_);
    }

    void history() {
        for (unsigned steps = number(3, 10); steps > 0; --steps) {
            const NodeId node = number(1, plan_.nodes);
            switch (chance_.below(9)) {
                case 0: add(Act::partition).components = {some(plan_.nodes, number(1, plan_.nodes / 2))}; break;
                case 1: add(Act::heal); break;
                case 2: add(Act::crash, node); break;
                case 3: add(Act::start, node); break;
                case 4: add(Act::pause, node).a = number(1, 6000) * std::uint64_t{plan_.token_ms}; break;
                case 5: add(Act::jitter, node).a = number(1000, 30'000); break;
                default: roll_back(node);
            }
            pass(chance_.between(0, chance_.percent(50) ? timeout_us_ / 4 : 3 * timeout_us_));
        }
    }
};

}  // namespace

Plan draw_rollbacks(std::uint64_t seed) { return Rollbacks(seed).draw(); }

}  // namespace motet::sim
