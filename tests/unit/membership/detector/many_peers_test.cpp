// What heartbeats cost among many nodes.
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <numeric>

#include "tests/unit/membership/detector/parts.h"

namespace motet::detector {
namespace {

constexpr Duration kTimeout = seconds(8), kRound = kTimeout / 16;
constexpr NodeId kCount = 32;
const quorum::Rule kMajority{.provider = quorum::Provider::majority, .expected_votes = kCount};

// Node 1 is watched.
class ManyPeers : public testing::Test, public Outputs {
public:
    void unicast(NodeId, ByteView frame) override {
        const wire::Heartbeat beat = *wire::decode_heartbeat(frame);
        under_way.emplace_back(now + delay, beat);
        if (beat.header.nodeid != 1) return;
        longest = std::max(longest, frame.size());
        lists += beat.reachable || !beat.links || !beat.links->reports.empty() ? 1 : 0;
        if (!beat.answer) ++probes[beat.header.target];
    }
    void lease_table(const wire::LeaseTable&) override {}

    void form(const quorum::Rule& rule) {
        std::vector<NodeId> all(kCount);
        std::iota(all.begin(), all.end(), 1);
        Config config{0, {}, true, 1, kTimeout, milliseconds(50), milliseconds(200), rule};
        for (const NodeId id : all) config.nodes[id] = 1;
        for (const NodeId id : all) {
            config.self = id;
            nodes.emplace_back(config, id, *this, wire::FileRule{}).set_members(all, now);
            nodes.back().beats.on_votes_needed({.threshold = rule.threshold(rule.expected_in_ring()), .has_quorum = true});
        }
        pass(kTimeout / 2);
        probes.clear();
        longest = lists = 0;
    }

    void pass(Duration time) {
        for (const Instant end = now + time; now < end;) {
            now = now + milliseconds(1);
            for (Parts& node : nodes) node.on_time(now);
            for (; !under_way.empty() && under_way.front().first <= now; under_way.pop_front())
                if (const wire::Heartbeat& beat = under_way.front().second; beat.header.nodeid != silent)
                    nodes[beat.header.target - 1].beats.on_heartbeat(beat, now);
        }
    }

    // With its own.
    std::ptrdiff_t votes_for_longer_than(Duration time) const {
        return 1 + std::ranges::count_if(nodes[0].beats.peers(), [&](const auto& each) {
                   return nodes[0].leases.held(each.first).until() > now + time;
               });
    }

    Instant now{seconds(1000).ns};
    Duration delay;
    NodeId silent = 0;
    std::deque<Parts> nodes;
    std::deque<std::pair<Instant, wire::Heartbeat>> under_way;
    std::map<NodeId, int> probes;
    std::size_t longest = 0, lists = 0;
};

TEST_F(ManyPeers, AtRestEachIsProbedInEveryOtherRoundAndGetsNoList) {
    form(kMajority);
    pass(kTimeout);
    ASSERT_EQ(probes.size(), kCount - 1);
    for (const auto& [node, count] : probes) EXPECT_TRUE(count == 8 || count == 9) << node << ": " << count;
    EXPECT_EQ(lists, 0U);
    EXPECT_LT(longest, 136U);
    EXPECT_EQ(nodes[1].beats.peers().at(1).report.reachable.size(), kCount - 1);
}

TEST_F(ManyPeers, TheLeasesOfAQuorumAreNeverOlderThanOneRound) {
    form({.provider = quorum::Provider::all, .expected_votes = kCount - 4});
    for (int i = 0; i < 100; ++i) {
        pass(milliseconds(37));
        ASSERT_GE(votes_for_longer_than(kTimeout - kRound - milliseconds(2)), kCount - 4);
        ASSERT_EQ(votes_for_longer_than(kTimeout - kRound * 2 - milliseconds(2)), kCount);
    }
}

TEST_F(ManyPeers, AChangedListReachesAllWithinAQuarterOfTheTimeout) {
    form(kMajority);
    silent = 7;
    pass(kTimeout / 4);
    for (NodeId id = 2; id <= kCount; ++id) EXPECT_EQ(nodes[id - 1].beats.peers().at(1).report.reaches(7), false) << id;
}

TEST_F(ManyPeers, ALinkThatHasLostAProbeIsWatchedClosely) {
    form(kMajority);
    silent = 7;
    for (int ms = 0; ms < 2000 && probes[7] == 0; ++ms) pass(milliseconds(1));
    pass(milliseconds(1));
    silent = 0;
    pass(kRound / 2);
    probes.clear();
    pass(kRound * 4);
    EXPECT_GE(probes[7], 8);
    EXPECT_LE(probes[8], 3);
}

// If each late answer raised doubt, it would be eight probes in a round.
TEST_F(ManyPeers, LateAnswersDoNotBringMoreProbes) {
    form(kMajority);
    delay = milliseconds(100);
    pass(kTimeout);
    probes.clear();
    pass(kTimeout);
    EXPECT_FALSE(probes.empty());
    for (const auto& [node, count] : probes) EXPECT_LE(count, 16) << node;
}

TEST_F(ManyPeers, NorDoesAStallOfLessThanARound) {
    form(kMajority);
    delay = kRound * 2 / 5;
    pass(kRound * 2);
    EXPECT_FALSE(probes.empty());
    for (const auto& [node, count] : probes) EXPECT_LE(count, 2) << node;
}

TEST_F(ManyPeers, ANodeThatWasNeverHeardIsProbedNoMoreThanTotemLooksForIt) {
    silent = 7;
    form(kMajority);
    pass(seconds(10));
    EXPECT_LE(probes[7], 51);
}

TEST_F(ManyPeers, WhatAPeerHasLostWhileItWasCutOffRaisesNoSuspicion) {
    form(kMajority);
    silent = 7;
    pass(kTimeout / 2);
    ASSERT_FALSE(nodes[6].beats.peers().at(8).link.good());
    silent = 0;
    probes.clear();
    pass(kRound * 4);
    EXPECT_LE(probes[8], 3);
}

TEST_F(ManyPeers, NorDoesTheEmptyListOfANewProcess) {
    form(kMajority);
    Config config{7, {}, true, 1, kTimeout, milliseconds(50), milliseconds(200), kMajority};
    for (NodeId id = 1; id <= kCount; ++id) config.nodes[id] = 1;
    std::destroy_at(&nodes[6]);
    std::construct_at(&nodes[6], config, 107, *this, wire::FileRule{});
    pass(kRound * 4);
    EXPECT_LE(probes[8], 3);
}

TEST_F(ManyPeers, ALinkInDoubtKeepsItsPaceBehindAQueue) {
    form(kMajority);
    delay = milliseconds(100);
    pass(kTimeout);
    silent = 7;
    pass(kRound * 3);
    probes.clear();
    pass(kRound * 2);
    EXPECT_GE(probes[7], 16);
}

// How long it takes after a cut until the link is good again, if a frame is under way for 4 ms.
class ManyPeersAndAHeal : public ManyPeers {
public:
    Duration heal(Duration delayed_for) {
        form(kMajority);
        delay = milliseconds(4);
        pass(delayed_for);
        silent = 7;
        pass(kTimeout / 2);
        silent = 0;
        const Instant began = now;
        while (!nodes[0].beats.peers().at(7).link.good() && now < began + kTimeout) pass(milliseconds(1));
        return now - began;
    }
};

TEST_F(ManyPeersAndAHeal, LateAnswersSlowTheProofOfALinkDown) { EXPECT_GT(heal(kRound * 2), milliseconds(500)); }

TEST_F(ManyPeersAndAHeal, APathThatStaysLongerIsNotTakenForAQueue) { EXPECT_LT(heal(kTimeout * 30), milliseconds(300)); }

}  // namespace
}  // namespace motet::detector
