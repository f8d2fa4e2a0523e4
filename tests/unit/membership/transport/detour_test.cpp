#include "membership/transport/knet/core/detour.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

TEST(Detour, LastsWhileTheDoubtDoesAndAMomentLonger) {
    Detour detour;
    Instant now = Instant{} + seconds(100);
    EXPECT_FALSE(detour.taken(now));
    for (int i = 0; i < 100; ++i, now = now + seconds(1)) EXPECT_FALSE(detour.doubt(now, {}));
    EXPECT_TRUE(detour.taken(now));
    EXPECT_FALSE(detour.taken(now + Detour::kFirst));
}

TEST(Detour, ALinkThatStaysBadIsTriedEverMoreRarelyUntilItHasBeenGood) {
    Detour detour;
    Instant now = Instant{} + seconds(100);
    detour.doubt(now, {});
    for (int i = 0; i < 10; ++i) {
        now = now + detour.lasts() + seconds(1);
        EXPECT_TRUE(detour.doubt(now, {}));
    }
    EXPECT_EQ(detour.lasts(), Detour::kLongest);
    EXPECT_FALSE(detour.doubt(now + Detour::kLongest + Detour::kSoon, {}));
    EXPECT_EQ(detour.lasts(), Detour::kFirst);
}

TEST(Detour, OneForAStopOrStartOfThePeerIsNoEvidenceAgainstTheLink) {
    const Instant started = Instant{} + seconds(100);
    for (const Instant first : {started - seconds(1), started + seconds(1)}) {
        Detour detour;
        detour.doubt(first, {});
        EXPECT_FALSE(detour.doubt(started + seconds(10), started));
        EXPECT_TRUE(detour.taken(started + seconds(10)));
        EXPECT_TRUE(detour.doubt(started + seconds(20), started));
    }
}

}  // namespace
}  // namespace motet::transport::knet
