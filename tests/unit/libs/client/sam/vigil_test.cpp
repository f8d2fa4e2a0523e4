// What a standby makes of its parent's silence, on virtual time.
#include "libs/client/sam/vigil.h"

#include <gtest/gtest.h>

using namespace motet;
using namespace motet::client::sam;

namespace {

Instant at(std::int64_t ms) { return Instant{} + milliseconds(ms); }

// Looks whenever it is due; the time of the verdict.
Instant verdict(Vigil& vigil, Instant beat, bool starved = false, Duration late = {}) {
    for (int i = 0; i < 1000; ++i)
        if (const Instant now = vigil.deadline() + late; vigil.hangs(beat, now, starved)) return now;
    return kNever;
}

TEST(SamVigil, AParentHangsWhenItIsSilentForTheLimit) {
    Vigil vigil(milliseconds(1000));
    EXPECT_FALSE(vigil.hangs(at(100), at(150)));
    EXPECT_FALSE(vigil.hangs(at(100), at(500)));
    EXPECT_FALSE(vigil.hangs(at(600), at(700)));
    EXPECT_EQ(verdict(vigil, at(600)), at(1600));
}

TEST(SamVigil, APauseOfAnyLengthLeavesTheParentTimeToShowItself) {
    for (std::int64_t ends = 101; ends < 3000; ++ends) {
        Vigil vigil(milliseconds(1000));
        EXPECT_FALSE(vigil.hangs(at(100), at(100)));
        EXPECT_FALSE(vigil.hangs(at(100), at(ends)));
        EXPECT_GE(verdict(vigil, at(100)), at(ends + 600)) << ends;
    }
}

TEST(SamVigil, AStandbyThatIsAlwaysLateDecidesInTheEnd) {
    Vigil vigil(milliseconds(1000));
    EXPECT_FALSE(vigil.hangs(at(100), at(100)));
    EXPECT_EQ(verdict(vigil, at(100), false, milliseconds(800)), at(11'300));
}

TEST(SamVigil, AParentThatWaitsForAProcessorHasLonger) {
    Vigil vigil(milliseconds(1000));
    EXPECT_FALSE(vigil.hangs(at(100), at(100)));
    EXPECT_EQ(verdict(vigil, at(100), true), at(1100) + Vigil::kStarvedMax);
}

TEST(SamVigil, ABeatOfTheFutureIsOneOfNow) {
    Vigil vigil(milliseconds(1000));
    EXPECT_FALSE(vigil.hangs(at(1'000'000), at(100)));
    EXPECT_EQ(vigil.deadline(), at(500));
}

TEST(SamVigil, AParentThatWillNotDieIsStruckAgain) {
    Vigil vigil(milliseconds(1000));
    EXPECT_FALSE(vigil.hangs(at(100), at(100)));
    EXPECT_EQ(verdict(vigil, at(100)), at(1100));
    EXPECT_FALSE(vigil.hangs(at(100), at(1101)));
    EXPECT_TRUE(vigil.hangs(at(100), at(1300)));
}

}  // namespace
