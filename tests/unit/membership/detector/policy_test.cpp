// Who steps aside, who is believed and who is admitted, for given sets of dead links.
#include <gtest/gtest.h>

#include <set>

#include "membership/detector/failure_detector.h"
#include "membership/detector/merge_policy.h"

namespace motet::detector {
namespace {

using Nodes = std::vector<NodeId>;
constexpr Duration kTimeout = seconds(8);
constexpr Instant kBegin{seconds(100).ns}, kNow = kBegin + kTimeout;

// A ring whose `dead` links have carried nothing since kBegin.
struct Ring {
    NodeId nodes;
    std::set<std::pair<NodeId, NodeId>> dead;
    NodeId heavy = 0;  // has two votes

    bool works(NodeId a, NodeId b) const { return a != b && !dead.contains({a, b}) && !dead.contains({b, a}); }
    std::uint32_t votes(NodeId node) const { return node == heavy ? 2 : 1; }
    Peers seen_by(NodeId self) const {
        Peers peers;
        for (NodeId id = 1; id <= nodes; ++id) {
            if (id == self) continue;
            Peer& peer = peers.emplace(id, Peer()).first->second;
            peer.member = true;
            peer.considered_since = {};
            peer.heartbeats = true;
            peer.votes = votes(id);
            peer.link.answered(peer.link.probe(kBegin));
            for (int i = 0; i < 30 && !works(self, id); ++i) peer.link.probe(kBegin);
            peer.report = {works(self, id) ? kNow : kBegin, true, wire::Departure::none, {}, false, {}};
            for (NodeId other = 1; other <= nodes; ++other)
                if (!works(self, id) || works(id, other)) peer.report.reachable.push_back(other);
        }
        return peers;
    }
    Nodes step_aside() const {
        Nodes all;
        for (NodeId id = 1; id <= nodes; ++id) {
            const Peers peers = seen_by(id);
            const FailureDetector detector(peers, id, votes(id), {2}, kTimeout, kNow);
            if (detector.at_fault(detector.lossy())) all.push_back(id);
        }
        return all;
    }
};

TEST(FailureDetector, OfOneDeadLinkTheEndWithFewerVotesOrElseTheHigherIdStepsAside) {
    EXPECT_EQ((Ring{3, {{1, 3}}}.step_aside()), Nodes{3});
    EXPECT_EQ((Ring{3, {{1, 3}}, 3}.step_aside()), Nodes{1});
}

TEST(FailureDetector, WhoHasMoreDeadLinksStepsAside) { EXPECT_EQ((Ring{5, {{1, 4}, {1, 5}}, 1}.step_aside()), Nodes{1}); }

TEST(FailureDetector, NobodyStepsAsideInAPartition) {
    EXPECT_EQ((Ring{4, {{1, 3}, {1, 4}, {2, 3}, {2, 4}}}.step_aside()), Nodes{});
    EXPECT_EQ((Ring{2, {{1, 2}}}.step_aside()), Nodes{});
}

TEST(FailureDetector, NoLinkFailsBeforeTheTimeOutIsOverNorBesideANodeWithoutHeartbeats) {
    Peers peers = Ring{3, {{1, 3}}}.seen_by(3);
    EXPECT_EQ(FailureDetector(peers, 3, 1, {2}, kTimeout, kNow - milliseconds(1)).dead(), Nodes{});
    EXPECT_EQ(FailureDetector(peers, 3, 1, {2}, kTimeout, kNow).dead(), Nodes{1});
    peers.at(2).heartbeats = false;
    EXPECT_EQ(FailureDetector(peers, 3, 1, {2}, kTimeout, kNow).dead(), Nodes{});
    EXPECT_FALSE(FailureDetector(peers, 3, 1, {2}, kTimeout, kNow).at_fault(Nodes{1}));
}

TEST(FailureDetector, ANodeBehindABadLinkSpeaksOnlyForItself) {
    const Peers peers = Ring{4, {{1, 4}}}.seen_by(1);
    const FailureDetector detector(peers, 1, 1, {2}, kTimeout, kNow);
    EXPECT_FALSE(detector.believes(4, 2));
    EXPECT_TRUE(detector.believes(4, 4));
    EXPECT_TRUE(detector.believes(2, 3));
    EXPECT_TRUE(detector.trusts_stranger(2));
    EXPECT_FALSE(detector.trusts_stranger(4));
}

TEST(FailureDetector, ANodeIsDispensableIfThoseThatSomebodyReachesHaveAQuorum) {
    const Peers one_link = Ring{3, {{1, 3}}}.seen_by(3);
    EXPECT_TRUE(FailureDetector(one_link, 3, 1, {2}, kTimeout, kNow).dispensable());
    EXPECT_FALSE(FailureDetector(one_link, 3, 1, {3}, kTimeout, kNow).dispensable()) << "of four nodes one is off";
    const Peers fourth_dead = Ring{4, {{1, 3}, {1, 4}, {2, 4}, {3, 4}}}.seen_by(3);
    EXPECT_FALSE(FailureDetector(fourth_dead, 3, 1, {3}, kTimeout, kNow).dispensable());
}

TEST(MergePolicy, OnlyARingWithoutQuorumAdmitsOverALossyLink) {
    Peers peers = Ring{2, {{1, 2}}}.seen_by(1);
    Peer& peer = peers.at(2);
    peer.member = false;
    EXPECT_FALSE(MergePolicy(peers, false, false).admits(2));
    for (int i = 0; i < 2; ++i) peer.link.answered(peer.link.probe(kNow));
    EXPECT_TRUE(MergePolicy(peers, false, false).admits(2));
    EXPECT_FALSE(MergePolicy(peers, true, false).admits(2));
}

TEST(MergePolicy, OnlyARingWithoutQuorumAdmitsANodeThatMissesAMember) {
    Peers peers = Ring{3, {{1, 3}}}.seen_by(2);
    peers.at(3).member = false;
    EXPECT_FALSE(MergePolicy(peers, true, false).may_merge(3));
    EXPECT_TRUE(MergePolicy(peers, false, false).may_merge(3));
    EXPECT_FALSE(MergePolicy(peers, false, true).may_merge(3));
    peers.at(3).report.admits = false;
    EXPECT_FALSE(MergePolicy(peers, false, false).may_merge(3));
    peers.at(3).heartbeats = false;
    EXPECT_TRUE(MergePolicy(peers, true, false).may_merge(3));
}

TEST(MergePolicy, AQuorateRingTakesNewcomersTogetherButDoesNotWaitForLong) {
    Peers peers = Ring{4, {}}.seen_by(1);
    for (const NodeId id : {3U, 4U}) peers.at(id).member = false, peers.at(id).usable_since = kNow;
    const auto waits = [&](Instant now) { return MergePolicy(peers, true, false).awaits_others(3, seconds(3), now); };
    EXPECT_FALSE(waits(kNow));
    peers.at(4).report.reachable = {1};
    EXPECT_TRUE(waits(kNow));
    peers.at(4).usable_since = kNow + seconds(3);
    EXPECT_FALSE(waits(kNow + seconds(3))) << "a link that comes and goes must not keep another node out";
}

TEST(MergePolicy, ASilentNodeIsAwaitedOnlyIfItWasLostWithTheNewcomer) {
    Peers peers = Ring{4, {{1, 4}}}.seen_by(1);
    peers.at(3).member = peers.at(4).member = false;
    peers.at(3).usable_since = kNow;
    const auto waits = [&] { return MergePolicy(peers, true, false).awaits_others(3, seconds(3), kNow); };
    EXPECT_FALSE(waits());
    peers.at(3).session_since = {};
    peers.at(3).lost_at = peers.at(4).lost_at = kBegin;
    EXPECT_TRUE(waits());
    peers.at(3).session_since = kNow;
    EXPECT_FALSE(waits()) << "it has restarted";
    peers.at(3).session_since = {};
    peers.at(4).lost_at = kBegin - kTimeout;
    EXPECT_FALSE(waits());
}

TEST(MergePolicy, NewcomersDoNotMergeWithEachOtherOnTheirWayToAQuorateRing) {
    Peers peers = Ring{3, {}}.seen_by(3);
    for (auto& [id, peer] : peers) peer.member = false, peer.usable_since = kNow;
    EXPECT_FALSE(MergePolicy(peers, false, false).awaits_others(2, kTimeout, kNow));
    peers.at(1).report.quorate = true;
    EXPECT_TRUE(MergePolicy(peers, false, false).awaits_others(2, kTimeout, kNow));
    EXPECT_FALSE(MergePolicy(peers, false, false).awaits_others(1, kTimeout, kNow));
}

}  // namespace
}  // namespace motet::detector
