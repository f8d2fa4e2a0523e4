#include "membership/transport/knet/core/path_search.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

class PathSearchTest : public testing::Test {
protected:
    void run(Duration span, bool cut_off, bool stalled) {
        for (const Instant end = now + span; now < end; now = now + milliseconds(250)) {
            const std::uint32_t before = search.limit();
            const PathSearch::Step step = search.on_time({cut_off, stalled, false, links, round_trips}, now);
            EXPECT_EQ(step.changed, search.limit() != before);
            restarts += step.restart ? 1 : 0;
        }
    }

    PathSearch search;
    Instant now = Instant{} + seconds(1000);
    unsigned restarts = 0;
    std::size_t links = 2;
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

TEST_F(PathSearchTest, APathThatIsNeverMeasuredGetsSmallPackets) {
    run(seconds(4), true, false);
    EXPECT_EQ(search.limit(), PathSearch::kSmall);
}

TEST_F(PathSearchTest, WhileLinksComeUpPacketsHaveAMediumSizeOnlyWhereLargerOnesHavePassed) {
    const auto look = [&](std::size_t size, std::size_t returned, bool untried = false) {
        search.on_time({.size = size, .returned = returned, .untried = untried}, now = now + milliseconds(250));
        return search.limit();
    };
    EXPECT_EQ(look(536, 4), 0U);
    EXPECT_EQ(look(1500, 0), 0U);
    EXPECT_EQ(look(536, 3), 0U);
    EXPECT_EQ(look(536, 4, true), 0U);
    EXPECT_EQ(look(536, 4), PathSearch::kInterim);
    EXPECT_EQ(look(1250, 1), PathSearch::kInterim);
    EXPECT_FALSE(search.blames_path());
    EXPECT_EQ(look(1250, 0), 0U);
    EXPECT_TRUE(search.is_interim(1250));
    EXPECT_EQ(look(1000, 0), 0U);
    EXPECT_EQ(look(536, 4), 0U);
    search.on_time({.stalled = true, .size = 1250}, now + seconds(3));
    EXPECT_EQ(search.limit(), PathSearch::kSmallest) << "a path that drops the interim size drops kSmall too";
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
