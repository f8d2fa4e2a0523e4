// How long a member may say nothing: both edges of what `token` and `consensus` promise.
#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

constexpr std::uint64_t kSeeds = 100;

struct Cluster {
    // With a token time that grows with the number of nodes, as Corosync's does.
    explicit Cluster(std::uint64_t seed)
        : nodes(ids(3 + seed % 4)),
          net({.nodes = nodes, .seed = seed, .tune = [](Config& config) {
                   config.token = 1000_ms + 650_ms * (static_cast<std::int64_t>(config.nodes.size()) - 2);
                   config.consensus = Duration{config.token.ns * 12 / 10};
                   config.token_retransmit = Duration{config.token.ns * 10 / 42};
                   config.hold = Duration{config.token_retransmit.ns * 8 / 10} - 10_ms;
                   config.quick_rest = config.nodes.size() % 2 == 1;
               }}) {
        net.start_all();
        formed = net.run_until_formed(nodes, 30_s);
        net.run_for(3_s + some(1'000));
        victim = static_cast<NodeId>(1 + some(nodes.size() * 1'000).ns / 1'000'000'000);
        if (seed % 3 == 0) net.node(1).submit("under way");
    }
    static std::vector<NodeId> ids(std::uint64_t count) {
        std::vector<NodeId> all;
        for (NodeId id = 1; id <= count; ++id) all.push_back(id);
        return all;
    }
    Duration some(std::uint64_t ms) { return {static_cast<std::int64_t>(net.draw() * static_cast<double>(ms) * 1e6)}; }
    Duration token() const { return 1000_ms + 650_ms * (size - 2); }
    Duration timeout() const { return token() * 22 / 10; }
    Duration hold() const { return token() / 5; }  // at most; the token may have rested so long when a fault begins
    // Whether a survivor was told that the victim left.
    bool excluded() {
        const Node& other = net.node(victim == 1 ? 2 : 1);
        return std::any_of(other.configurations.begin(), other.configurations.end(), [this](const Configuration& each) {
            return !each.regular && std::find(each.changed.begin(), each.changed.end(), victim) != each.changed.end();
        });
    }

    std::vector<NodeId> nodes;
    std::int64_t size = static_cast<std::int64_t>(nodes.size());
    Net net;
    bool formed = false;
    NodeId victim = 0;
};

TEST(Silence, APauseBelowTheTokenTimeLessOneHoldChangesNothing) {
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        Cluster cluster(seed);
        ASSERT_TRUE(cluster.formed);
        const RingId ring = cluster.net.node(1).core.ring();
        cluster.net.pause(cluster.victim);
        cluster.net.run_for(cluster.token() - cluster.hold());
        cluster.net.resume(cluster.victim, seed % 2 == 0);
        cluster.net.run_for(5_s);
        EXPECT_EQ(cluster.net.node(1).core.ring(), ring)
            << "seed " << seed << ", node " << cluster.victim << " of " << cluster.nodes.size();
    }
}

// What `motetctl timing` judges by.
TEST(Silence, TheLongestWaitForTheTokenIsRemembered) {
    Net net({.nodes = {1, 2, 3}});
    net.start_all();
    ASSERT_TRUE(net.run_until_formed({1, 2, 3}));
    net.run_for(3_s);
    const Histogram& waits = net.node(1).core.counters().token_waits;
    EXPECT_GT(waits.count(), 10u);
    EXPECT_LT(waits.longest(), 50_ms);  // while it rests nobody waits
    ASSERT_TRUE(net.node(1).submit("wanted"));
    net.pause(2);
    net.run_for(700_ms);
    net.resume(2, true);
    net.run_for(1_s);
    EXPECT_GT(waits.longest(), 500_ms);
    EXPECT_LT(waits.longest(), 760_ms);
    EXPECT_LT(waits.within(0.5), 50_ms);
    EXPECT_EQ(waits.within(1), waits.longest());
}

TEST(Silence, APauseBelowTheTimeOutLessOneHoldExcludesNobody) {
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        Cluster cluster(seed);
        ASSERT_TRUE(cluster.formed);
        cluster.net.pause(cluster.victim);
        cluster.net.run_for(cluster.timeout() - cluster.hold() - 60_ms);
        cluster.net.resume(cluster.victim, seed % 2 == 0);
        ASSERT_TRUE(cluster.net.run_until_formed(cluster.nodes, 5_s)) << "seed " << seed;
        EXPECT_FALSE(cluster.excluded()) << "seed " << seed << ", node " << cluster.victim << " of "
                                         << cluster.nodes.size();
    }
}

// The newcomer knows nothing of who is who; it waits as long as the members do.
TEST(Silence, APauseWhileAnotherNodeComesExcludesNobody) {
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        Cluster cluster(seed);
        ASSERT_TRUE(cluster.formed);
        Net& net = cluster.net;
        const auto newcomer = static_cast<NodeId>(cluster.victim == 3 ? 2 : 3);
        std::vector<NodeId> others = cluster.nodes;
        std::erase(others, newcomer);
        const std::uint64_t stored = net.node(newcomer).stored_sequence;
        net.kill(newcomer);
        ASSERT_TRUE(net.run_until_formed(others, 20_s)) << "seed " << seed;
        net.run_for(1_s + cluster.some(300));
        net.pause(cluster.victim);
        net.run_for(cluster.some(50));
        net.add(newcomer, stored);
        net.start(newcomer);
        net.run_for(200_ms + cluster.some(700));
        net.resume(cluster.victim, seed % 2 == 0);
        EXPECT_TRUE(net.run_until_formed(cluster.nodes, 200_ms)) << "seed " << seed;
        EXPECT_FALSE(cluster.excluded()) << "seed " << seed << ", node " << cluster.victim << " of "
                                         << cluster.nodes.size();
    }
}

TEST(Silence, ADeadNodeIsGivenUpAfterTokenAndConsensus) {
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        Cluster cluster(seed);
        ASSERT_TRUE(cluster.formed);
        const Instant died = cluster.net.now;
        cluster.net.kill(cluster.victim);
        std::erase(cluster.nodes, cluster.victim);
        ASSERT_TRUE(cluster.net.run_until_formed(cluster.nodes, 10_s)) << "seed " << seed;
        EXPECT_GT(cluster.net.now - died, cluster.timeout() - cluster.hold()) << "seed " << seed;
        EXPECT_LT(cluster.net.now - died, cluster.timeout() + 60_ms) << "seed " << seed;
    }
}

TEST(Silence, WhoDiesAsSoonAsItHasComeIsGivenUpAsQuickly) {
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        Cluster cluster(seed);
        ASSERT_TRUE(cluster.formed);
        Net& net = cluster.net;
        std::vector<NodeId> others = cluster.nodes;
        std::erase(others, cluster.victim);
        const std::uint64_t stored = net.node(cluster.victim).stored_sequence;
        net.kill(cluster.victim);
        net.run_for(cluster.some(5));
        net.add(cluster.victim, stored);
        net.start(cluster.victim);
        net.run_for(cluster.some(20));
        net.kill(cluster.victim);
        EXPECT_TRUE(net.run_until_formed(others, cluster.timeout() + 100_ms))
            << "seed " << seed << ", node " << cluster.victim << " of " << cluster.nodes.size();
    }
}

TEST(Silence, BesideCorosyncTheSameTimesHold) {
    Net net({.nodes = {1, 2, 3}});
    for (Node* each : net.alive()) each->corosync_like = true;
    net.start_all();
    ASSERT_TRUE(net.run_until_formed({1, 2, 3}));
    net.run_for(3_s);
    const Instant died = net.now;
    net.kill(3);
    ASSERT_TRUE(net.run_until_formed({1, 2}, 20_s));
    EXPECT_GT((net.now - died).ms(), 5900);
}

}  // namespace
}  // namespace motet::totem::test
