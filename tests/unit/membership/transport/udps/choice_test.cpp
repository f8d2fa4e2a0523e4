// Goal: the better one of knet and udps carries the frames for a peer.
// Method: both transports are counters of pings, which are looked at four times a second on virtual time.
#include "membership/transport/udps/choice.h"

#include <gtest/gtest.h>

namespace motet::transport {
namespace {

using Over = Choice::Over;

struct Line {
    bool up = true;
    unsigned pings = 1;  // between two looks
    unsigned lost_percent = 0, under_way = 0;
    std::uint32_t latency_us = 200;
    std::uint64_t sent = 0, lost_hundredths = 0;

    LinkState after_a_look(unsigned link) {
        sent += pings;
        lost_hundredths += std::uint64_t{pings} * (up ? lost_percent : 100);
        LinkState state;
        state.link = link;
        state.connected = state.carries = up;
        state.latency_us = latency_us;
        state.kinds[1].tx_packets = sent;
        state.kinds[2].rx_packets = sent - lost_hundredths / 100 - under_way;
        return state;
    }
};

class TwoTransports : public testing::Test {
protected:
    void SetUp() override { ASSERT_EQ(after(seconds(1)), Over::udps); }

    Over after(Duration time) {
        for (const Instant end = now_ + time; now_ < end;) {
            now_ = now_ + milliseconds(250);
            std::vector<LinkState> knet, udps;
            for (unsigned link = 0; link < links_; ++link) {
                knet.push_back(knet_.at(link).after_a_look(link));
                udps.push_back(udps_.at(link).after_a_look(link));
            }
            choice_.on_look(knet, udps, now_);
            ++looks_[choice_.over()];
            complaints_ += choice_.take_complaint() ? 1 : 0;
        }
        return choice_.over();
    }
    // Whether the frames go only this way for so long.
    bool stays(Over over, Duration time) {
        looks_.clear();
        return after(time) == over && looks_.size() == 1;
    }

    Choice choice_;
    unsigned links_ = 1;
    std::array<Line, 2> knet_, udps_;
    std::map<Over, int> looks_;
    int complaints_ = 0;
    Instant now_{1'000'000'000'000};
};

TEST_F(TwoTransports, ASoundUdpsCarriesAloneAndGetsNoFurtherPings) {
    EXPECT_TRUE(stays(Over::udps, seconds(60)));
    EXPECT_FALSE(choice_.wants_ping());
}

TEST_F(TwoTransports, PingsThatAreUnderWayAreNotLost) {
    udps_[0].pings = 10, udps_[0].under_way = 4;
    EXPECT_TRUE(stays(Over::udps, seconds(5)));
    udps_[0].pings = 0, udps_[0].under_way = 0;
    EXPECT_TRUE(stays(Over::udps, seconds(5)));
}

TEST_F(TwoTransports, KnetTakesOverFromALossyUdpsUntilThatIsSoundAgain) {
    udps_[0].lost_percent = 40;
    EXPECT_EQ(after(seconds(2)), Over::knet);
    EXPECT_TRUE(stays(Over::knet, seconds(60)));
    EXPECT_NEAR(choice_.udps_pings(0).permille(), 400, 20);
    EXPECT_EQ(complaints_, 1);
    udps_[0].lost_percent = 0;
    EXPECT_EQ(after(seconds(15)), Over::udps);
}

TEST_F(TwoTransports, OneLostPingCostsOnlyCopies) {
    udps_[0].lost_percent = 100;
    after(milliseconds(250));
    udps_[0].lost_percent = udps_[0].pings = 0;
    EXPECT_EQ(after(milliseconds(250)), Over::both);
    udps_[0].pings = 1;
    EXPECT_TRUE(stays(Over::both, seconds(3)));
    EXPECT_EQ(after(seconds(1)), Over::udps);
}

TEST_F(TwoTransports, AUdpsThatGoesDownAndUpDoesNotGetTheFramesBack) {
    udps_[0].lost_percent = 100;
    ASSERT_EQ(after(seconds(1)), Over::knet);
    for (int i = 0; i < 20; ++i) {
        udps_[0].up = false;
        EXPECT_TRUE(stays(Over::knet, seconds(3)));
        udps_[0].up = true;
        EXPECT_TRUE(stays(Over::knet, milliseconds(500)));
    }
}

TEST_F(TwoTransports, ARateLimitThatOnlyTrafficMeetsIsTriedEverMoreRarely) {
    looks_.clear();
    for (int i = 0; i < 4 * 600; ++i) {
        udps_[0].lost_percent = choice_.over() == Over::knet ? 0 : 50;
        after(milliseconds(250));
    }
    EXPECT_LT(looks_[Over::udps], 4 * 5);
}

TEST_F(TwoTransports, ASlowUdpsIsLeftButNotForOneLateAnswer) {
    udps_[0].latency_us = 40'000;
    EXPECT_TRUE(stays(Over::udps, seconds(2)));
    EXPECT_TRUE(choice_.wants_ping());
    EXPECT_EQ(after(seconds(2)), Over::knet);
    knet_[0].latency_us = 35'000;
    EXPECT_EQ(after(seconds(3)), Over::udps);
}

TEST_F(TwoTransports, UdpsThatIsOpenOnlyOnTheWorseLinkIsLeft) {
    links_ = 2;
    udps_[0].up = false;
    EXPECT_TRUE(stays(Over::udps, seconds(10)));
    udps_[1].latency_us = knet_[1].latency_us = 30'000;
    EXPECT_EQ(after(seconds(4)), Over::knet);
}

TEST_F(TwoTransports, ALossyLinkOfUdpsDoesNotCountBesideASoundOne) {
    links_ = 2;
    udps_[0].lost_percent = knet_[0].lost_percent = 50;
    EXPECT_TRUE(stays(Over::udps, seconds(20)));
}

TEST_F(TwoTransports, AKnetThatLosesMoreOrIsDownDoesNotTakeOver) {
    knet_[0].lost_percent = 70;
    EXPECT_TRUE(stays(Over::udps, seconds(10)));
    udps_[0].lost_percent = 20;
    EXPECT_EQ(after(seconds(10)), Over::both);
    knet_[0].up = false;
    EXPECT_TRUE(stays(Over::udps, seconds(10)));
}

TEST_F(TwoTransports, AStandstillOrLostHeartbeatsSendOverBothAtOnce) {
    choice_.stands_still(now_);
    EXPECT_EQ(choice_.over(), Over::both);
    EXPECT_EQ(after(Choice::kStandstill), Over::udps);
    choice_.doubt(now_, {});
    EXPECT_EQ(choice_.over(), Over::both);
    EXPECT_EQ(after(knet::Detour::kFirst), Over::udps);
}

TEST_F(TwoTransports, ANodeThatWasAwayGetsUdpsBackAtOnce) {
    knet_[0].lost_percent = udps_[0].lost_percent = 100;
    after(seconds(1));
    knet_[0].up = udps_[0].up = false;
    after(seconds(20));
    knet_[0].lost_percent = udps_[0].lost_percent = 0;
    knet_[0].up = udps_[0].up = true;
    EXPECT_TRUE(stays(Over::udps, seconds(10)));
    EXPECT_EQ(complaints_, 0);
}

}  // namespace
}  // namespace motet::transport
