#include "membership/process/yield_policy.h"

#include <gtest/gtest.h>

namespace motet {
namespace {

TEST(GiveWayTest, WhoReturnsTheProcessorSoonGetsItEachTime) {
    YieldPolicy way;
    Instant now = Instant{} + seconds(100);
    for (int i = 0; i < 1000; ++i) {
        ASSERT_TRUE(way.worthwhile(now));
        way.took(now, now + microseconds(60));
        now = now + microseconds(70);
    }
}

TEST(GiveWayTest, WhoKeepsTheProcessorGetsItRarely) {
    for (const Duration kept : {milliseconds(1), milliseconds(4), milliseconds(50)}) {
        YieldPolicy way;
        const Instant begin = Instant{} + seconds(100), end = begin + seconds(100);
        Duration lost{};
        for (Instant now = begin; now < end; now = now + microseconds(50))
            if (way.worthwhile(now)) {
                way.took(now, now + kept);
                now = now + kept;
                lost = lost + kept;
            }
        EXPECT_GT(lost, kept * 2) << "it may be over";
        EXPECT_LT(lost, seconds(100) / 400);
    }
}

}  // namespace
}  // namespace motet
