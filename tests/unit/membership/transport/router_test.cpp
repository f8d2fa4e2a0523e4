// Which links carry a peer's frames over knet, and when the ring counts as standing still.
#include "membership/transport/knet/core/router.h"

#include <gtest/gtest.h>

#include <array>

#include "membership/process/standstill.h"

namespace motet::transport::knet {
namespace {

class ThreeLinks : public testing::Test {
protected:
    ThreeLinks() {
        for (unsigned link = 0; link < links_.size(); ++link) links_.at(link) = {link, true, 0, 0, 1, seconds(1)};
        look({0, 1, 2});
    }
    Route look(std::initializer_list<unsigned> answering, Duration later = milliseconds(250)) {
        now_ = now_ + later;
        for (const unsigned link : answering) ++links_.at(link).pongs;
        for (unsigned link = 0; link < links_.size(); ++link) records_[link].health.on_look(links_.at(link), now_);
        return LinkHealth::route(records_, passive_, false, now_);
    }
    void stand_still() {
        for (Record& record : records_) record.health.on_standstill();
    }

    struct Record {
        LinkHealth health;
    };
    std::vector<Record> records_{3};
    bool passive_ = false;
    std::array<LinkHealth::Look, 3> links_;
    Instant now_ = Instant{} + seconds(100);
};

TEST_F(ThreeLinks, AreAllUsedUntilEachHasAnsweredOrIsDown) {
    EXPECT_EQ(look({}, seconds(60)), Route());
    stand_still();
    EXPECT_EQ(look({1, 2}, seconds(60)).over, Route::Over::all_links);
    links_[0].connected = false;
    EXPECT_EQ(look({}), Route());
    stand_still();
    EXPECT_EQ(look({1, 2}), Route());
}

TEST_F(ThreeLinks, AStandbyInDoubtGetsNoCopies) {
    passive_ = true;
    links_[1].priority = 5;
    stand_still();
    EXPECT_EQ(look({0, 2}).over, Route::Over::all_links);
    stand_still();
    EXPECT_EQ(look({1}), Route());
    links_[1].connected = false;
    EXPECT_EQ(look({}).over, Route::Over::all_links);
}

TEST_F(ThreeLinks, OneWhoseSendsFailIsLeftOnlyForTheBestThatHasJustAnswered) {
    links_[2].priority = 5;
    ++links_[0].errors;
    EXPECT_EQ(look({}), (Route{Route::Over::one_link, 2}));
    EXPECT_EQ(look({1}, seconds(2)), (Route{Route::Over::one_link, 1}));
    EXPECT_EQ(look({}, seconds(2)), Route());
    EXPECT_EQ(look({0, 1, 2}), Route());
}

TEST(Standstill, NeedsARepeatAndSomeTimeAndIsToldABoundedNumberOfTimes) {
    Standstill standstill;
    totem::Counters totem;
    int ms = 0;
    const auto run = [&](int more, bool repeats) {
        ++totem.tokens_received;
        totem.token_received_at = Instant{} + milliseconds(ms);
        int told = 0;
        for (; more > 0; --more, totem.tokens_retransmitted += repeats ? 1 : 0)
            told += standstill.due(totem, Instant{} + milliseconds(ms++)) ? 1 : 0;
        return told;
    };
    EXPECT_EQ(run(5000, false), 0);
    EXPECT_EQ(standstill.deadline(), kNever);
    EXPECT_EQ(run(99, true), 0);
    EXPECT_EQ(run(101, true), 1);
    EXPECT_EQ(run(5000, true), 6);
    totem.token_timeout = milliseconds(200);
    EXPECT_EQ(run(400, true), 0);
    EXPECT_EQ(run(5000, true), 6);
}

}  // namespace
}  // namespace motet::transport::knet
