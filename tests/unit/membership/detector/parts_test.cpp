// The choice of the parts, against trying every set of nodes.
#include "membership/detector/parts.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <random>
#include <set>
#include <tuple>

namespace motet::detector {
namespace {

using Content = wire::LinkReport::Content;
using Nodes = std::vector<NodeId>;
using Links = std::vector<std::pair<NodeId, NodeId>>;

struct Cluster {
    std::map<NodeId, Content> nodes;

    // All are quorate, need a majority, and reach each other but for these links.
    explicit Cluster(NodeId size, const Links& dead = {}) {
        for (NodeId id = 1; id <= size; ++id) {
            nodes[id] = {.quorate = true, .needed = {size / 2 + 1}, .good = {}, .poor = {}};
            for (NodeId other = 1; other <= size; ++other)
                if (other != id) nodes[id].good.push_back(other);
        }
        for (const auto& [one, other] : dead) cut(one, other), cut(other, one);
    }
    void cut(NodeId at, NodeId to) { std::erase(nodes.at(at).good, to); }
    void spoil(NodeId one, NodeId other) {
        cut(one, other), cut(other, one);
        nodes.at(one).poor = {other};
        nodes.at(other).poor = {one};
    }
    Choice choice_of(NodeId self) const {
        Reports reports;
        for (const auto& [id, content] : nodes) reports[id] = &content;
        return choose_parts(self, reports);
    }
    bool all_reach_all(const Nodes& some) const {
        return std::ranges::all_of(some, [&](NodeId one) {
            return std::ranges::all_of(
                some, [&](NodeId other) { return one == other || std::ranges::contains(nodes.at(one).good, other); });
        });
    }
    // Written without the product's help.
    auto worth(const Nodes& some) const {
        std::uint32_t votes = 0, staying = 0, quorate = 0;
        for (const NodeId id : some) votes += nodes.at(id).votes;
        for (const NodeId id : some) {
            const Content& node = nodes.at(id);
            const std::uint32_t has = votes + node.arbiter_votes;
            const bool wins_tie = has + 1 == node.needed.votes && std::ranges::contains(some, node.needed.tie_breaker);
            if (has < node.needed.votes && !wins_tie) continue;
            ++quorate;
            staying += node.quorate ? 1 : 0;
        }
        return std::tuple(staying, quorate, votes, some.size());
    }
    Nodes best_by_trying(const Nodes& among) const {
        Nodes best;
        for (unsigned set = 1; set < 1U << among.size(); ++set) {
            Nodes some;
            for (unsigned rest = set; rest != 0; rest &= rest - 1)
                some.push_back(among[static_cast<std::size_t>(std::countr_zero(rest))]);
            if (all_reach_all(some) && (worth(some) > worth(best) || (worth(some) == worth(best) && some < best)))
                best = some;
        }
        return best;
    }
};

Links links_in(NodeId size, unsigned graph) {
    Links links;
    for (NodeId low = 1; low <= size; ++low)
        for (NodeId high = low + 1; high <= size; ++high, graph >>= 1U)
            if ((graph & 1U) != 0) links.emplace_back(low, high);
    return links;
}

Links drawn_links(NodeId size, unsigned percent, std::mt19937& chance) {
    Links links;
    for (NodeId low = 1; low <= size; ++low)
        for (NodeId high = low + 1; high <= size; ++high)
            if (chance() % 100 < percent) links.emplace_back(low, high);
    return links;
}

void draw_rules(Cluster& cluster, std::mt19937& chance) {
    const auto below = [&](std::size_t limit) { return static_cast<std::uint32_t>(chance() % limit); };
    const std::uint32_t size = static_cast<std::uint32_t>(cluster.nodes.size());
    const quorum::Threshold needed{1 + below(size + 2), below(size + 1)};
    const std::uint32_t arbiter = below(3);
    for (auto& [id, node] : cluster.nodes) {
        node.votes = below(4) == 0 ? below(4) : 1;
        node.quorate = below(2) == 0;
        node.needed = {needed.votes + (below(8) == 0 ? 1 : 0), needed.tie_breaker};
        node.arbiter_votes = below(4) == 0 ? 0 : arbiter;
    }
}

// The parts, in the order in which they are taken out, and what each node makes of them.
void expect_parts_as_by_trying(const Cluster& cluster, NodeId self) {
    const Choice choice = cluster.choice_of(self);
    Nodes rest = choice.heard, part = cluster.best_by_trying(rest);
    ASSERT_EQ(choice.best, part);
    while (!std::ranges::contains(part, self)) {
        std::erase_if(rest, [&](NodeId id) { return std::ranges::contains(part, id); });
        part = cluster.best_by_trying(rest);
    }
    ASSERT_EQ(choice.own, part);
}

TEST(Parts, AreThoseOfBruteForceInAllGraphsOfUpToSixNodes) {
    std::mt19937 chance(
        1);  // NOLINT(cert-msc32-c,cert-msc51-cpp,bugprone-random-generator-seed): the same cases in every run
    for (NodeId size = 1; size <= 6; ++size) {
        for (unsigned graph = 0; graph < 1U << (size * (size - 1) / 2); ++graph) {
            Cluster cluster(size, links_in(size, graph));
            for (const bool drawn : {false, true}) {
                if (drawn) draw_rules(cluster, chance);
                for (NodeId self = 1; self <= size; ++self)
                    ASSERT_NO_FATAL_FAILURE(expect_parts_as_by_trying(cluster, self)) << size << " nodes, graph " << graph;
            }
        }
    }
}

TEST(Parts, AreTheBestOnesUpToTheStatedSize) {
    std::mt19937 chance(
        2);  // NOLINT(cert-msc32-c,cert-msc51-cpp,bugprone-random-generator-seed): the same cases in every run
    for (const unsigned percent : {5U, 10U, 20U, 30U, 50U}) {
        const Cluster cluster(Choice::kExactUpTo, drawn_links(Choice::kExactUpTo, percent, chance));
        ASSERT_NO_FATAL_FAILURE(expect_parts_as_by_trying(cluster, Choice::kExactUpTo)) << percent;
    }
}

TEST(Parts, AreTheSameOnAllNodesWhereTheSearchEndsEarly) {
    std::mt19937 chance(
        3);  // NOLINT(cert-msc32-c,cert-msc51-cpp,bugprone-random-generator-seed): the same cases in every run
    const Cluster cluster(64, drawn_links(64, 8, chance));
    std::set<Nodes> parts;
    for (NodeId self = 1; self <= 64; ++self) parts.insert(cluster.choice_of(self).own);
    std::size_t members = 0;
    for (const Nodes& part : parts) {
        EXPECT_TRUE(cluster.all_reach_all(part));
        members += part.size();
    }
    EXPECT_EQ(members, 64U);
}

TEST(Parts, ALinkThatOneEndDoesNotListIsDead) {
    Cluster cluster(3);
    cluster.cut(3, 1);
    const Choice choice = cluster.choice_of(1);
    EXPECT_EQ(choice.own, (Nodes{1, 2}));
    EXPECT_EQ(choice.bad_links, (Links{{1, 3}}));
}

TEST(Parts, NoHealthyNodeMakesWayForThoseThatReturn) {
    Cluster cluster(5, {{1, 5}, {2, 5}});
    EXPECT_EQ(cluster.choice_of(5).best, (Nodes{1, 2, 3, 4}));
    cluster.nodes.at(1).was_cut_off = cluster.nodes.at(2).was_cut_off = true;
    EXPECT_EQ(cluster.choice_of(5).best, (Nodes{3, 4, 5}));
}

TEST(Parts, TheLastReportOfADeadNodeDoesNoHarm) {
    Cluster cluster(3);
    cluster.cut(2, 1);
    cluster.cut(3, 1);
    EXPECT_EQ(cluster.choice_of(3).heard, (Nodes{2, 3}));
    EXPECT_EQ(cluster.choice_of(3).bad_links, Links{});
}

TEST(Parts, APoorLinkCountsOnlyWhereTheQuorumNeedsIt) {
    Cluster cluster(3);
    cluster.spoil(1, 3);
    EXPECT_EQ(cluster.choice_of(3).own, Nodes{3});
    for (auto& [id, node] : cluster.nodes) node.needed.votes = 3;
    EXPECT_EQ(cluster.choice_of(3).own, (Nodes{1, 2, 3}));
}

TEST(Parts, ANodeThatIsQuorateAloneDoesNotLeaveAPoorLink) {
    Cluster pair(2);
    pair.spoil(1, 2);
    for (auto& [id, node] : pair.nodes) node.needed.votes = 1;
    EXPECT_EQ(pair.choice_of(1).own, (Nodes{1, 2}));
}

TEST(Parts, CountOnAWitnessOnlyIfEachMemberReachesIt) {
    Cluster cluster(4, {{1, 3}, {1, 4}, {2, 4}});
    for (auto& [id, node] : cluster.nodes) node.arbiter_votes = 1, node.all_need_arbiter = true;
    EXPECT_EQ(cluster.choice_of(1).best, (Nodes{1, 2}));
    cluster.nodes.at(2).arbiter_votes = 0;
    EXPECT_EQ(cluster.choice_of(1).best, (Nodes{3, 4}));
}

TEST(Parts, WinATieOnlyIfTheirMembersGoByTheSameRing) {
    Cluster cluster(4, {{1, 2}, {1, 3}, {2, 3}});
    for (auto& [id, node] : cluster.nodes) node.needed.tie_breaker = 4, node.tie_ring = 8;
    EXPECT_EQ(cluster.choice_of(4).best, (Nodes{1, 4}));
    cluster.nodes.at(1).tie_ring = 4;
    EXPECT_EQ(cluster.choice_of(4).best, (Nodes{2, 4}));
}

}  // namespace
}  // namespace motet::detector
