// The measures behind Health's warnings of loss and of near misses.
#include <gtest/gtest.h>

#include <deque>
#include <random>

#include "membership/observers/loss_meter.h"
#include "membership/observers/near_misses.h"
#include "membership/observers/slew_meter.h"

namespace motet {
namespace {

struct MeasuredLink {
    explicit MeasuredLink(unsigned seed = 1) : random(seed) { run(70, 0); }

    // Four looks a second, and a question at every `pace` of them.
    void run(int length, unsigned percent, Duration delay = {}) {
        for (int look = 0; look < length * 4; ++look, now = now + milliseconds(250)) {
            if (look % pace == 0) {
                ++asked;
                if (random() % 100 >= percent) under_way.push_back(now + delay);
            }
            for (; !under_way.empty() && under_way.front() <= now; under_way.pop_front()) ++answered;
            meter.on_counts(asked, answered, seconds(8), now);
            warned = warned || meter.lasts();
        }
    }

    std::mt19937 random;
    LossMeter meter;
    Instant now = Instant{} + seconds(100);
    std::deque<Instant> under_way;
    std::uint64_t asked = 0, answered = 0;
    int pace = 1;
    bool warned = false;
};

TEST(LossMeter, ATenthIsNamedWithinAMinuteWithItsFigureAndForgottenAfterOne) {
    std::uint32_t sum = 0;
    for (unsigned seed = 0; seed < 200; ++seed) {
        MeasuredLink link(seed);
        link.run(60, 10);
        EXPECT_TRUE(link.meter.lasts()) << seed;
        sum += link.meter.permille();
        link.run(61, 0);
        EXPECT_FALSE(link.meter.lasts()) << seed;
        EXPECT_EQ(link.meter.permille(), 0U) << seed;
    }
    EXPECT_NEAR(sum, 200 * 100, 200 * 5);
}

TEST(LossMeter, OnePingASecondMostlySuffices) {
    int named = 0;
    for (unsigned seed = 0; seed < 200; ++seed) {
        MeasuredLink link(seed);
        link.pace = 4;
        link.run(60, 0);
        link.run(60, 10);
        named += link.warned ? 1 : 0;
    }
    EXPECT_GE(named, 170);
}

TEST(LossMeter, TwoOutagesOfAnyLengthAreNoLastingLoss) {
    for (int length = 1; length < 70; ++length) {
        MeasuredLink link;
        for (int outage = 0; outage < 2; ++outage) {
            link.run(length, 100);
            if (length > 3) {
                EXPECT_GT(link.meter.permille(), 0U) << length;
            }
            link.run(10, 0);
        }
        EXPECT_FALSE(link.warned) << length;
        if (length > 8) {
            EXPECT_EQ(link.meter.permille(), 0U) << length;
        }
    }
}

TEST(LossMeter, LateAnswersAreNotLost) {
    MeasuredLink link;
    for (int turn = 0; turn < 200; ++turn) {
        link.run(1, 0, milliseconds(static_cast<std::int64_t>(link.random() % 2000)));
        link.run(3, 0);
        if (turn % 4 == 0) link.run(1, 0, seconds(6));  // The peer pauses, and then answers all.
    }
    link.run(7, 0);
    EXPECT_FALSE(link.warned);
    EXPECT_EQ(link.meter.permille(), 0U);
}

TEST(LossMeter, CountsThatBeginAnewAreNoLoss) {
    MeasuredLink link;
    link.asked = link.answered = 0;
    link.run(5, 100);
    link.run(20, 0);
    EXPECT_EQ(link.meter.permille(), 0U);
}

Instant second(std::int64_t count) { return Instant{} + seconds(count); }

TEST(NearMisses, ALateTokenIsShownForAQuarterOfAnHourUnlessAMemberHasLeft) {
    for (const bool left : {false, true}) {
        NearMisses misses;
        misses.look_at_token(true, second(10), seconds(3), second(10));
        misses.look_at_token(true, second(10), seconds(3), second(13));
        misses.look_at_token(false, second(15), seconds(3), second(15));
        if (left) misses.on_member_left();
        misses.look_at_token(true, second(16), seconds(3), second(16));
        EXPECT_EQ(misses.wait(second(915)).value_or(NearMisses::Miss()).lasted, seconds(left ? 0 : 6));
        EXPECT_FALSE(misses.wait(second(916)));
    }
}

TEST(NearMisses, ALostNodeIsShownAsLongUnlessWordOfItsStopFollows) {
    NearMisses misses;
    misses.on_lost(2, second(10));
    misses.on_lost(3, second(10));
    misses.on_stopped(3, second(10));
    misses.on_stopped(2, second(60));
    EXPECT_EQ(misses.lost(second(909)), (std::map<NodeId, Instant>{{2, second(10)}}));
    EXPECT_TRUE(misses.lost(second(910)).empty());
}

TEST(NearMisses, NeitherASlowJoinNorAShorterTokenIsOne) {
    NearMisses misses;
    misses.look_at_token(true, second(10), seconds(30), second(10));
    misses.look_at_token(true, second(10), seconds(3), second(15));
    misses.look_at_token(true, second(15), seconds(3), second(15));
    misses.look_at_token(false, second(15), seconds(3), second(20));
    misses.look_at_token(true, second(21), seconds(3), second(21));
    EXPECT_FALSE(misses.wait(second(21)));
}

TEST(SlewMeter, TellsOfAWrongCounterAndNotOfACorrection) {
    SlewMeter meter;
    Instant steered, raw;
    const auto after = [&](std::int64_t ppm, int minutes) {
        for (int second = 0; second < minutes * 60; ++second)
            meter.on_clocks(steered = steered + microseconds(1'000'000 + ppm), raw = raw + seconds(1));
        return meter.lasting_ppm();
    };
    EXPECT_EQ(after(1500, 100), 0);
    EXPECT_EQ(after(-83'333, 50), 0);
    EXPECT_EQ(after(83'333, 50), 0);
    EXPECT_EQ(after(0, 2), 0);
    EXPECT_EQ(after(2500, 50), 0);
    EXPECT_EQ(after(2500, 15), 2500);
    EXPECT_EQ(after(0, 2), 0);
}

}  // namespace
}  // namespace motet
