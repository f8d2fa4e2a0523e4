#include "libs/quorum/decide.h"

#include <gtest/gtest.h>

namespace motet::quorum {
namespace {

TEST(Decide, QuorumEndsWithTheLastLeaseThatItNeeds) {
    Rules rules = majority_of(5);
    rules.self = 1;
    EXPECT_EQ(decide(rules, {}, {{1, 1, {90}}, {2, 1, {10}}, {3, 1, {50}}, {4, 1, {70}}}).until, Instant{50});
    EXPECT_EQ(decide(rules, {}, {{1, 1, {5}}, {2, 1, {10}}, {3, 1, {50}}, {4, 1, {70}}}).until, Instant{5});
    EXPECT_EQ(decide(rules, {}, {{2, 1}, {3, 1}, {4, 1}}).why, Reason::own_lease_ended);
    EXPECT_EQ(decide(rules, {}, {{1, 1}, {2, 1}, {3, 1, kNever, true}}).why, Reason::too_few_votes);
}

// Node n has n votes.
TEST(Decide, WithATieBreakerExactlyOneOfTwoPartsIsQuorate) {
    for (NodeId nodes = 1; nodes <= 8; ++nodes) {
        Rules rules = majority_of(nodes * (nodes + 1) / 2);
        rules.tie_breaker = 1;
        for (unsigned split = 0; split < 1U << nodes; ++split) {
            std::vector<Vote> parts[2];
            for (NodeId node = 1; node <= nodes; ++node) parts[split >> (node - 1) & 1].push_back({node, node});
            EXPECT_NE(decide(rules, {}, parts[0]).quorate(), decide(rules, {}, parts[1]).quorate())
                << nodes << " " << split;
        }
    }
}

TEST(Decide, ATieNeedsAllOfARingThatOthersMayHaveCounted) {
    const Rules rules{.needed = 3, .expected = 4, .tie_breaker = 2};
    const NodeId last[] = {2, 3, 4}, later[] = {1, 2, 3};
    EXPECT_EQ(decide(rules, {last, later}, {{2, 1}, {3, 1}}).why, Reason::uncounted_ring);
    EXPECT_EQ(decide(rules, {last, later}, {{1, 1, kNever, true}, {2, 1}, {3, 1}}).why, Reason::tie_won);
}

}  // namespace
}  // namespace motet::quorum
