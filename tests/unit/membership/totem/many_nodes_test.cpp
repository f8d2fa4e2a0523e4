// Rings of many nodes: in virtual time, so what is seen here is what the protocol costs, not the processors.
#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

constexpr std::size_t kCount = 128;

std::vector<NodeId> first(std::size_t count) {
    std::vector<NodeId> ids;
    for (NodeId id = 1; id <= count; ++id) ids.push_back(id);
    return ids;
}

std::vector<NodeId> here(Net& net) {
    std::vector<NodeId> ids;
    for (Node* each : net.alive()) ids.push_back(each->id);
    return ids;
}

NodeId any(Net& net) {
    const std::vector<NodeId> ids = here(net);
    return ids[static_cast<std::size_t>(net.draw() * static_cast<double>(ids.size()))];
}

std::string rings(Net& net) {
    std::map<std::string, int> all;
    for (Node* each : net.alive()) {
        const std::string ring = std::string(name(each->core.state())) + " " + std::to_string(each->core.ring().seq);
        ++all[ring + " with " + std::to_string(each->core.members().size())];
    }
    std::string text;
    for (const auto& [ring, nodes] : all) text += "\n" + std::to_string(nodes) + " nodes: " + ring;
    return text;
}

// Joins may come while the first ring is being formed already. Their senders are in it.
TEST(ManyNodes, FormTheirFirstRingInOneGo) {
    for (const Duration send_join : {0_ms, 80_ms}) {
        Net net({.nodes = first(kCount), .seed = 1, .tune = [=](Config& config) { config.send_join = send_join; }});
        net.jitter = 40_us;
        net.start_all();
        ASSERT_TRUE(net.run_until_formed(first(kCount), 100_ms + send_join * 3)) << rings(net);
        for (Node* each : net.alive()) {
            // A transitional and a regular one, of a ring of its own and of this one.
            EXPECT_LE(each->configurations.size(), 4u) << "node " << each->id;
            EXPECT_LE(each->core.counters().joins_sent, 8u) << "node " << each->id;
        }
    }
}

// Each round two nodes die, of which one is given up at once, and those of the round before come back.
TEST(ManyNodes, LiveThroughChurn) {
    // Short times: while so many nodes wait, their joins take seconds to simulate.
    Net net({.nodes = first(kCount), .tune = [](Config& config) {
                 config.token = 500_ms, config.consensus = 600_ms, config.token_retransmit = 119_ms, config.hold = 85_ms;
             }});
    net.start_all();
    ASSERT_TRUE(net.run_until_formed(first(kCount), 1_s)) << rings(net);
    std::vector<NodeId> away;
    for (int round = 0; round < 3; ++round) {
        const std::vector<NodeId> back = std::exchange(away, {});
        const std::uint64_t sequence = net.alive().front()->core.ring().seq;
        for (const bool at_once : {true, false}) {
            const NodeId dead = any(net);
            net.kill(dead);
            away.push_back(dead);
            Node& witness = net.node(any(net));
            if (at_once) witness.core.give_up({&dead, 1}, net.now, witness);
            witness.submit("round " + std::to_string(round));
            net.run_for(Duration{static_cast<std::int64_t>(net.draw() * 20e6)});
        }
        for (const NodeId id : back) {
            net.add(id, sequence);
            net.start(id);
        }
        // For the second one so many nodes wait for `token` and `consensus` once, like few.
        ASSERT_TRUE(net.run_until_formed(here(net), 1100_ms + 400_ms)) << "round " << round << rings(net);
    }
}

// The second one dies before the services have synchronised after the first death.
TEST(ManyNodes, OneDeathAfterTheOtherIsWaitedForOnceOnly) {
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        Net net({.nodes = first(8), .seed = seed});
        net.start_all();
        ASSERT_TRUE(net.run_until_formed(first(8), 1_s)) << "seed " << seed << rings(net);
        net.run_for(100_ms);
        net.kill(7);
        net.node(1).core.give_up(std::array<NodeId, 1>{7}, net.now, net.node(1));
        net.node(1).settle();
        net.run_for(Duration{static_cast<std::int64_t>(net.draw() * 5e6)});
        net.kill(8);
        ASSERT_TRUE(net.run_until_formed(first(6), Config{}.token + Config{}.consensus + 100_ms))
            << "seed " << seed << rings(net);
    }
}

}  // namespace
}  // namespace motet::totem::test
