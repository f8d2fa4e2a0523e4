#include "membership/transport/knet/core/path_search.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

class PathSearchTest : public testing::Test {
protected:
    void run(Duration span, bool cut_off, bool stalled) {
        for (const Instant end = now + span; now < end; now = now + milliseconds(250)) {
            const std::uint32_t before = search.limit();
            const PathSearch::Step step = search.on_time({cut_off, stalled, false, links, round_trips, unmeasured}, now);
            EXPECT_EQ(step.changed, search.limit() != before);
            restarts += step.restart ? 1 : 0;
        }
    }

    PathSearch search;
    Instant now = Instant{} + seconds(1000);
    unsigned restarts = 0;
    std::size_t links = 2, unmeasured = 1;
    Duration round_trips;
};

TEST_F(PathSearchTest, AGoodPathIsLeftAlone) {
    run(milliseconds(750), true, false);
    run(seconds(1000), false, false);
    EXPECT_EQ(restarts, 0U);
    EXPECT_EQ(search.limit(), 0U);
}

TEST_F(PathSearchTest, ALostAnswerCostsASecondAndNotMany) {
    run(milliseconds(1250), true, false);
    run(seconds(10), false, false);
    EXPECT_EQ(restarts, 1U);
    EXPECT_EQ(search.limit(), 0U);
}

TEST_F(PathSearchTest, LinksThatAreMeasuredOneByOneGetNoLimit) {
    for (unmeasured = 6; unmeasured > 0; --unmeasured) run(seconds(1), true, false);
    EXPECT_GT(restarts, PathSearch::kRestarts);
    EXPECT_EQ(search.limit(), 0U);
}

TEST_F(PathSearchTest, APathThatIsNeverMeasuredGetsSmallPackets) {
    run(seconds(4), true, false);
    EXPECT_EQ(search.limit(), PathSearch::kSmall);
}

TEST_F(PathSearchTest, ManyLinksGetMoreTime) {
    links = 31;
    run(seconds(3), true, false);
    EXPECT_EQ(restarts, 0U);
    run(seconds(8), true, false);
    EXPECT_EQ(search.limit(), PathSearch::kSmall);
}

TEST_F(PathSearchTest, LongWaysGetMoreTime) {
    round_trips = milliseconds(200);
    run(seconds(3), true, false);
    EXPECT_EQ(restarts, 0U);
    run(seconds(9), true, false);
    EXPECT_EQ(search.limit(), PathSearch::kSmall);
}

TEST_F(PathSearchTest, FramesThatNeverArriveLowerTheSizeStepByStep) {
    run(seconds(2), false, true);
    EXPECT_EQ(search.limit(), PathSearch::kSmall);
    run(seconds(100), false, true);
    EXPECT_EQ(search.limit(), PathSearch::kSmallest);
}

TEST_F(PathSearchTest, LibknetMeasuresAgainEverMoreRarely) {
    run(seconds(1), false, true);
    run(seconds(60), false, false);
    EXPECT_EQ(search.limit(), 0U);
    run(seconds(1), false, true);
    run(seconds(110), false, false);
    EXPECT_EQ(search.limit(), PathSearch::kSmall);
    run(seconds(10), false, false);
    EXPECT_EQ(search.limit(), 0U);
}

}  // namespace
}  // namespace motet::transport::knet
