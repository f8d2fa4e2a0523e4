#include "supervisor/children/stall.h"

#include <gtest/gtest.h>

namespace motet::supervisor {
namespace {

constexpr Duration kLimit = seconds(3);

// A look a second, until it hangs; the seconds that took, 0: not within a minute.
int hangs_after(Stall& stall, Duration used_a_second, bool held_up, bool works = true) {
    for (int second = 0; second < 60; ++second)
        if (stall.look(Instant{seconds(second).ns},
                       {.progress = 7, .has_work = works, .used = used_a_second * second, .held_up = held_up}, kLimit))
            return second;
    return 0;
}

TEST(Stall, AnEndlessLoopHangsAfterItsOwnTime) {
    Stall alone, shared;
    EXPECT_EQ(hangs_after(alone, seconds(1), true), 3);
    EXPECT_EQ(hangs_after(shared, milliseconds(500), true), 6) << "half a processor is half as fast";
}

TEST(Stall, WhoSleepsOverItsWorkHangs) {
    Stall stall;
    EXPECT_EQ(hangs_after(stall, {}, false), 3);
}

TEST(Stall, WhoWaitsForAProcessorDoesNot) {
    Stall stall;
    EXPECT_EQ(hangs_after(stall, {}, true), 0);
}

TEST(Stall, WhoHasNothingToDoMayRest) {
    Stall stall;
    EXPECT_EQ(hangs_after(stall, {}, false, false), 0);
}

TEST(Stall, ProgressBeginsTheCountAnew) {
    Stall stall;
    for (int second = 0; second < 20; ++second)
        EXPECT_FALSE(stall.look(
            Instant{seconds(second).ns},
            {.progress = static_cast<std::uint64_t>(second / 3), .used = seconds(second), .held_up = true}, kLimit));
}

}  // namespace
}  // namespace motet::supervisor
