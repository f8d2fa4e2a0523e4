#include "membership/transport/knet/detour.h"

#include <gtest/gtest.h>

namespace motet::transport {
namespace {

TEST(Detour, LastsWhileTheDoubtDoesAndAMomentLonger) {
    Detour detour;
    Instant now = Instant{} + seconds(1);
    EXPECT_FALSE(detour.taken(now));
    for (int i = 0; i < 100; ++i, now = now + seconds(1)) EXPECT_FALSE(detour.doubt(now));
    EXPECT_TRUE(detour.taken(now));
    EXPECT_FALSE(detour.taken(now + Detour::kFirst));
}

TEST(Detour, ALinkThatStaysBadIsTriedEverMoreRarelyUntilItHasBeenGood) {
    Detour detour;
    Instant now = Instant{} + seconds(1);
    detour.doubt(now);
    for (int i = 0; i < 10; ++i) {
        now = now + detour.lasts() + seconds(1);
        EXPECT_TRUE(detour.doubt(now));
    }
    EXPECT_EQ(detour.lasts(), Detour::kLongest);
    EXPECT_FALSE(detour.doubt(now + Detour::kLongest + Detour::kSoon));
    EXPECT_EQ(detour.lasts(), Detour::kFirst);
}

}  // namespace
}  // namespace motet::transport
