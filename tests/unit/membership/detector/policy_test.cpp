// Who is admitted, for given sets of dead links.
#include <gtest/gtest.h>

#include <set>

#include "membership/detector/merge_policy.h"

namespace motet::detector {
namespace {

constexpr Duration kTimeout = seconds(8), kRound = kTimeout / 16;
constexpr Instant kBegin{seconds(100).ns}, kNow = kBegin + kTimeout;

// What one node knows. The `dead` links have carried nothing since kBegin, and the members of its ring are quorate.
struct View {
    NodeId self, nodes;
    std::set<std::pair<NodeId, NodeId>> dead;
    Peers peers;
    LinkMap map{self, 1};

    View(NodeId own, NodeId size, const std::set<NodeId>& outside, std::set<std::pair<NodeId, NodeId>> dead_links = {})
        : self(own), nodes(size), dead(std::move(dead_links)) {
        for (NodeId id = 1; id <= nodes; ++id) {
            if (id == self) continue;
            Peer& peer = peers.emplace(id, Peer()).first->second;
            peer.member = !outside.contains(id);
            peer.heartbeats = peer.report.admits = true;
            peer.link.answered(peer.link.probe(kBegin));
            for (int i = 0; i < 30 && !works(self, id); ++i) peer.link.probe(kBegin);
            wire::Heartbeat beat;
            beat.links.emplace().reports = {{.node = id, .stamp = 1, .content = content_of(id, peer.member)}};
            map.take(id, peer, beat, kNow);
        }
        update(kNow - kRound * 2);
        update(kNow - kRound);
        update(kNow);
    }
    bool works(NodeId a, NodeId b) const { return a != b && !dead.contains({a, b}) && !dead.contains({b, a}); }
    wire::LinkReport::Content content_of(NodeId id, bool quorate) const {
        wire::LinkReport::Content content{.quorate = quorate, .needed = {nodes / 2 + 1}, .good = {}, .poor = {}};
        for (NodeId other = 1; other <= nodes; ++other)
            if (works(id, other)) content.good.push_back(other);
        return content;
    }
    // All peers name the same part.
    void update(Instant now) {
        wire::LinkReport::Content own = content_of(self, true);
        own.good.clear();
        map.update({own, false, false, kTimeout, kRound}, peers, now);
        for (auto& [id, peer] : peers) peer.report.part = map.offer();
    }
    MergePolicy policy(bool quorate, bool closed = false) const { return {peers, map, quorate, closed}; }
};

TEST(MergePolicy, RingsMergeOnlyIfBothNameTheSamePart) {
    View view(2, 3, {3});
    EXPECT_TRUE(view.policy(true).may_merge(3));
    EXPECT_FALSE(view.policy(true, true).may_merge(3));
    ++view.peers.at(3).report.part;
    EXPECT_FALSE(view.policy(true).may_merge(3));
}

TEST(MergePolicy, ANodeThatMissesAMemberIsNotAdmittedWithOrWithoutQuorum) {
    View view(2, 3, {3}, {{1, 3}});
    EXPECT_FALSE(view.policy(true).may_merge(3));
    EXPECT_FALSE(view.policy(false).may_merge(3));
    view.peers.at(3).heartbeats = false;
    EXPECT_TRUE(view.policy(true).may_merge(3)) << "Totem tries a node that sends no heartbeats";
}

TEST(MergePolicy, ANodeWithoutReportsHasToAdmitThisOneAndNeedsAGoodLinkToAQuorateRing) {
    View view(1, 2, {2}, {{1, 2}});
    Peer& peer = view.peers.at(2);
    peer.sends_links = false;
    EXPECT_FALSE(view.policy(false).admits(2));
    for (int i = 0; i < 2; ++i) peer.link.answered(peer.link.probe(kNow));
    EXPECT_TRUE(view.policy(false).may_merge(2));
    EXPECT_FALSE(view.policy(true).may_merge(2));
    peer.report.admits = false;
    EXPECT_FALSE(view.policy(false).may_merge(2));
}

TEST(MergePolicy, AQuorateRingAdmitsNoNodeWithoutReportsThatMissesAMember) {
    View view(2, 3, {3}, {{1, 3}});
    Peer& peer = view.peers.at(3);
    peer.sends_links = false;
    peer.report.reachable = {2};
    EXPECT_FALSE(view.policy(true).admits(3));
    peer.report.reachable = {1, 2};
    EXPECT_TRUE(view.policy(true).admits(3));
}

TEST(MergePolicy, BesideAMemberWithoutReportsNobodyIsOutside) {
    View view(2, 4, {}, {{1, 3}});
    EXPECT_TRUE(view.map.is_outside(3, view.peers.at(3)));
    view.peers.at(4).sends_links = false;
    view.update(kNow);
    EXPECT_FALSE(view.map.is_outside(3, view.peers.at(3)));
}

TEST(MergePolicy, AQuorateRingTakesNewcomersTogetherButDoesNotWaitForLong) {
    View view(1, 4, {3, 4});
    for (const NodeId id : {3U, 4U}) view.peers.at(id).usable_since = kNow;
    const auto waits = [&](Instant now) { return view.policy(true).awaits_others(3, seconds(3), now); };
    EXPECT_FALSE(waits(kNow));
    view.peers.at(4).report.part = 0;
    EXPECT_TRUE(waits(kNow));
    view.peers.at(4).usable_since = kNow + seconds(3);
    EXPECT_FALSE(waits(kNow + seconds(3))) << "a link that comes and goes must not keep another node out";
}

TEST(MergePolicy, ASilentNodeIsAwaitedOnlyIfItWasLostWithTheNewcomer) {
    View view(1, 4, {3, 4}, {{1, 4}});
    Peers& peers = view.peers;
    peers.at(3).usable_since = kNow;
    const auto waits = [&] { return view.policy(true).awaits_others(3, seconds(3), kNow); };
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
    View view(3, 3, {1, 2});
    for (auto& [id, peer] : view.peers) peer.usable_since = kNow;
    EXPECT_FALSE(view.policy(false).awaits_others(2, kTimeout, kNow));
    view.peers.at(1).report.quorate = true;
    EXPECT_TRUE(view.policy(false).awaits_others(2, kTimeout, kNow));
    EXPECT_FALSE(view.policy(false).awaits_others(1, kTimeout, kNow));
}

}  // namespace
}  // namespace motet::detector
