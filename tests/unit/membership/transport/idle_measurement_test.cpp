#include "membership/transport/knet/idle_measurement.h"

#include <gtest/gtest.h>

namespace motet::transport {
namespace {

struct Measuring : testing::Test {
    IdleMeasurement idle;
    Instant now;
    std::uint64_t probes = 0;

    unsigned restarts_within(Duration time, bool unfinished, unsigned probes_per_look) {
        unsigned restarts = 0;
        for (const Instant end = now + time; now < end; now = now + milliseconds(250))
            restarts += idle.on_look(unfinished, probes += probes_per_look, now) ? 1 : 0;
        return restarts;
    }
};

TEST_F(Measuring, ThatHasEndedOrGoesOnIsLeftAlone) {
    EXPECT_EQ(restarts_within(seconds(60), false, 0), 0U);
    EXPECT_EQ(restarts_within(seconds(60), true, 1), 0U);
}

TEST_F(Measuring, ThatHasStoppedBeginsAgainButNotForEver) {
    for (int link_up = 0; link_up < 3; ++link_up) {
        EXPECT_EQ(restarts_within(seconds(5), false, 0), 0U);
        EXPECT_EQ(restarts_within(milliseconds(750), true, 0), 0U);
        EXPECT_EQ(restarts_within(milliseconds(500), true, 0), 1U);
        EXPECT_EQ(restarts_within(seconds(1), true, 1), 0U);
        EXPECT_EQ(restarts_within(seconds(600), true, 0), IdleMeasurement::kRestarts - 1);
    }
}

}  // namespace
}  // namespace motet::transport
