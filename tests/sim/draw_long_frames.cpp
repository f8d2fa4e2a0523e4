// Draws the plans that test Departure: tokens and heartbeats pass, longer frames do not, and then a node goes.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class LongFrames : Story {
public:
    explicit LongFrames(std::uint64_t seed) : Story(seed, 24) {}

    Plan draw() {
        static constexpr std::uint32_t kSettings[] = {0, 0, 1280, 1500, 9000};
        plan_.nodes = number(3, 7);
        plan_.link.two = chance_.percent(30);
        plan_.link.knet_mtu = kSettings[chance_.below(std::size(kSettings))];
        plan_.netmtu = chance_.percent(50) ? 1500 : 65536;
        plan_.link.delay_us = number(200, chance_.percent(20) ? 20'000 : 1000);
        // Mostly the nodes that remain have no vote to spare.
        const Ids running = shuffled(some(plan_.nodes, chance_.percent(70) ? plan_.nodes / 2 + 2 : plan_.nodes));
        plan_.late = without(up_to(plan_.nodes), running);
        pass(timeout_us_);
        spoil(running);
        for (const NodeId node : running)
            if (node == running.back() || chance_.percent(50)) send_long(node);
        pass(chance_.between(0, chance_.percent(50) ? 20'000 : timeout_us_));
        const NodeId lost = running.front();
        if (chance_.percent(30)) {
            add(Act::partition).components = {{lost}};
        } else {
            add(chance_.percent(60) ? Act::crash : Act::leave_ring, lost);
        }
        pass(timeout_us_);
        return finish();
    }

private:
    // On all paths, or on those of one node.
    void spoil(const Ids& running) {
        const NodeId hit = chance_.percent(50) ? 0 : running[chance_.below(running.size())];
        if (hit != 0 && chance_.percent(20)) return void(add(Act::deaf, hit));
        const std::uint32_t bytes = chance_.percent(25) ? number(200, 600) : number(600, 1450);
        const bool both_ways = chance_.percent(70);
        for (const NodeId from : running) {
            if (from == hit && !both_ways) continue;
            Step& step = add(Act::mtu, from);
            step.other = from == hit ? 0 : hit;
            step.a = bytes;
        }
    }

    void send_long(NodeId node) {
        Step& step = add(Act::multicast, node);
        step.client = 1;
        step.a = number(1500, 8000);
        step.b = number(1, chance_.percent(80) ? 2 : 20);
    }
};

}  // namespace

Plan draw_long_frames(std::uint64_t seed) { return LongFrames(seed).draw(); }

}  // namespace motet::sim
