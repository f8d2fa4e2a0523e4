#include "membership/addresses/other_family.h"

#include <gtest/gtest.h>

namespace motet {
namespace {

// Seconds until the node moves while it hears these peers in the other family; -1: it stays.
int moves_after(const std::set<NodeId>& here, bool quorate, const std::set<NodeId>& there) {
    FamilyChoice choice;
    for (int second = 0; second < 60; ++second) {
        const Instant now = Instant{} + seconds(100 + second);
        for (const NodeId peer : there) choice.on_heard(peer, now);
        if (choice.moves({here, quorate, seconds(1)}, now)) return second;
    }
    return -1;
}

TEST(FamilyChoice, TheSmallerSideMoves) {
    EXPECT_EQ(moves_after({1}, false, {2, 3}), 0);
    EXPECT_EQ(moves_after({1, 2}, false, {3, 4, 5}), 0);
    EXPECT_EQ(moves_after({2, 3}, false, {1}), -1);
    EXPECT_EQ(moves_after({1}, false, {}), -1);
}

TEST(FamilyChoice, NothingMovesAQuorateRing) { EXPECT_EQ(moves_after({4, 5}, true, {1, 2, 3}), -1); }

TEST(FamilyChoice, TwoSidesOfOneSizeNeverMoveTogether) {
    for (const bool first_is_quorate : {false, true})
        for (const bool second_is_quorate : {false, true}) {
            const int first = moves_after({1}, first_is_quorate, {2}), second = moves_after({2}, second_is_quorate, {1});
            EXPECT_GE(std::min(first, second), 0) << "the other may be a node that cannot move";
            EXPECT_GE(std::abs(first - second), 3);
        }
}

}  // namespace
}  // namespace motet
