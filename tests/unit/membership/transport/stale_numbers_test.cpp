// When packets that give no frames are taken for those of a restarted peer.
#include "membership/transport/knet/core/stale_numbers.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

Instant second(int count) { return Instant{} + seconds(count); }

constexpr StaleNumbers::Counts kNoFrame{10, 1000, 0}, kHalf{10, 1000, 5}, kAll{10, 1000, 10};

bool drops(StaleNumbers& stale, std::initializer_list<StaleNumbers::Counts> links, Instant now) {
    for (const StaleNumbers::Counts& link : links) stale.on_look({}, link, now);
    return stale.take_dropped();
}

TEST(StaleNumbers, OnlyAProcessThatAnswersLongAfterTheFirstFrameHasAPredecessor) {
    StaleNumbers stale;
    EXPECT_FALSE(stale.has_predecessor(second(5)));
    stale.on_look({}, kAll, second(6));
    stale.on_look({}, kAll, second(7));
    EXPECT_FALSE(stale.has_predecessor(second(6)));
    EXPECT_TRUE(stale.has_predecessor(second(7)));
}

TEST(StaleNumbers, PacketsWithoutAFrameCountOnlyAfterTrouble) {
    StaleNumbers stale;
    EXPECT_FALSE(drops(stale, {kNoFrame}, second(1)));
    stale.trouble(second(2));
    EXPECT_FALSE(drops(stale, {kHalf}, second(2)));
    EXPECT_TRUE(drops(stale, {kNoFrame}, second(3)));
    EXPECT_FALSE(drops(stale, {kNoFrame}, second(60)));
}

TEST(StaleNumbers, LateCopiesOnASlowLinkAreNone) {
    StaleNumbers stale;
    stale.trouble(second(5));
    EXPECT_FALSE(drops(stale, {kAll, {40, 4000, 10}}, second(5)));
}

}  // namespace
}  // namespace motet::transport::knet
