// When packets that give no frames are taken for those of a restarted peer.
#include "membership/transport/knet/core/stale_numbers.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

Instant second(int count) { return Instant{} + seconds(count); }

constexpr StaleNumbers::Counts kNoFrame{10, 1000, 0}, kHalf{10, 1000, 5}, kAll{10, 1000, 10};

bool renews(StaleNumbers& stale, std::initializer_list<StaleNumbers::Counts> links, Instant now) {
    for (const StaleNumbers::Counts& link : links) stale.on_look({}, link, now);
    return stale.take_verdict();
}

TEST(StaleNumbers, ALinkThatWasDownHasNone) {
    StaleNumbers stale;
    stale.silent(second(1));
    EXPECT_TRUE(renews(stale, {kNoFrame}, second(2)));
    stale.unreachable(second(2));
    EXPECT_FALSE(renews(stale, {kNoFrame}, second(3)));
}

TEST(StaleNumbers, AShareCountsOnlyForAProcessThatCameWhileTheLinkWasUp) {
    StaleNumbers stale;
    stale.unreachable(second(1));
    stale.trouble(second(2), second(1));
    EXPECT_FALSE(renews(stale, {kHalf}, second(2)));
    stale.trouble(second(5), second(5));
    EXPECT_TRUE(renews(stale, {kHalf}, second(5)));
    stale.trouble(second(60), second(5));
    EXPECT_FALSE(renews(stale, {kHalf}, second(60)));
}

TEST(StaleNumbers, LateCopiesOnASlowLinkAreNone) {
    StaleNumbers stale;
    stale.trouble(second(5), second(5));
    EXPECT_FALSE(renews(stale, {kAll, {40, 4000, 10}}, second(5)));
}

}  // namespace
}  // namespace motet::transport::knet
