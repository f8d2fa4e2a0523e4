// What the score makes of outages and of steady loss.
#include "membership/detector/link_monitor.h"

#include <gtest/gtest.h>

#include <random>

namespace motet::detector {
namespace {

struct Link {
    void probe(int times, bool answered) {
        for (int i = 0; i < times; ++i) {
            now = now + milliseconds(50);
            const std::uint64_t number = monitor.probe(now);
            if (answered) monitor.answered(number);
        }
    }
    void lose(int times, unsigned percent) {
        for (int i = 0; i < times; ++i) probe(1, random() % 100 >= percent);
    }

    LinkMonitor monitor;
    Instant now;
    std::mt19937 random{1};
};

TEST(LinkMonitor, IsNotGoodBeforeItsFirstAnswer) {
    Link link;
    EXPECT_FALSE(link.monitor.good());
    link.probe(1, true);
    EXPECT_TRUE(link.monitor.good());
    EXPECT_FALSE(link.monitor.in_doubt());
}

TEST(LinkMonitor, ADeadLinkFailsFromItsFirstLostProbeOn) {
    Link link;
    link.probe(5, true);
    const Instant first = link.now + milliseconds(50);
    link.probe(19, false);
    EXPECT_FALSE(link.monitor.usable());
    EXPECT_FALSE(link.monitor.failing());
    link.probe(1, false);
    EXPECT_TRUE(link.monitor.failing());
    EXPECT_EQ(link.monitor.unusable_since(), first);
    EXPECT_EQ(link.monitor.bad_since(), first);
}

TEST(LinkMonitor, AfterAnOutageItIsUsableWithTheSecondAnswerAndGoodWithThe24th) {
    Link link;
    link.probe(500, false);
    link.probe(1, true);
    EXPECT_TRUE(link.monitor.failing());
    link.probe(1, true);
    EXPECT_TRUE(link.monitor.usable());
    EXPECT_FALSE(link.monitor.failing());
    link.probe(21, true);
    EXPECT_FALSE(link.monitor.good());
    link.probe(1, true);
    EXPECT_TRUE(link.monitor.good());
}

TEST(LinkMonitor, LosingHalfIsNeverGood) {
    Link link;
    link.lose(200, 50);
    for (int i = 0; i < 100'000; ++i) {
        link.lose(1, 50);
        ASSERT_FALSE(link.monitor.good()) << i;
    }
}

TEST(LinkMonitor, Losing15PercentEachWayNeverFails) {
    Link link;
    for (int i = 0; i < 100'000; ++i) {
        link.lose(1, 28);
        ASSERT_FALSE(link.monitor.failing()) << i;
    }
}

TEST(LinkMonitor, AwaitsNeitherOldAnswersNorThoseToProbesThatWereNotSent) {
    Link link;
    link.probe(2, true);
    link.probe(2, false);
    EXPECT_FALSE(link.monitor.awaits(2));
    EXPECT_TRUE(link.monitor.awaits(4));
    EXPECT_FALSE(link.monitor.awaits(5));
}

}  // namespace
}  // namespace motet::detector
