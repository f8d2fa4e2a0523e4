// The rules of knet's links that the simulator's histories do not reach: it has no Corosync, and rarely loses the race for
// libknet's lock while a probe is lost.
#include <gtest/gtest.h>

#include "membership/transport/knet/core/links.h"

namespace motet::transport::knet {
namespace {

class KnetLinks : public testing::Test {
protected:
    KnetLinks() {
        config_.self = 1;
        config_.nodes = {{1, {"10.0.0.1"}}, {2, {"10.0.0.2"}}};
        links_.configure(config_);
        run(seconds(20));
    }

    // Pings are sent all the time.
    void run(Duration time) {
        orders_.clear();
        for (const Instant end = now_ + time; now_ < end;) {
            now_ = now_ + milliseconds(250);
            ++sample_.kinds[Sample::kPing].tx_packets;
            sample_.kinds[Sample::kPong].rx_packets += answers_ ? 1 : 0;
            if (heartbeats_) links_.vouch(2, now_);
            links_.on_time({&sample_, 1}, noted_, std::max(sample_.mtu, 421U), now_);
            for (Order& order : links_.take_orders()) orders_.push_back(std::move(order));
        }
    }
    template <class Kind>
    bool ordered() const {
        return std::ranges::any_of(orders_, [](const Order& order) { return std::holds_alternative<Kind>(order); });
    }

    bool ordered_limit() const {
        return std::ranges::any_of(orders_, [](const Order& order) {
            return std::holds_alternative<LimitPackets>(order) && std::get<LimitPackets>(order).bytes != 0;
        });
    }

    KnetConfig config_;
    Links links_;
    Sample sample_{.id = {2, 0}, .enabled = true, .connected = true, .reachable = true, .mtu = 1397, .overhead = 102};
    Noted noted_;
    bool answers_ = true, heartbeats_ = false;
    std::vector<Order> orders_;
    Instant now_ = Instant{} + seconds(100);
};

TEST_F(KnetLinks, ALinkThatWaitsForTheLockIsNotSetUpAnew) {
    sample_.reachable = false;
    run(milliseconds(500));
    EXPECT_TRUE(ordered<EndMeasurement>());
    EXPECT_FALSE(ordered<RenewLink>());
    sample_.reachable = true;
    run(seconds(10));
    EXPECT_FALSE(ordered<RenewLink>());
}

TEST_F(KnetLinks, ALimitEndsMeasurementsThatFailEachTime) {
    sample_.mtu = 200;
    sample_.reachable = false;
    // Each new link is down at first.
    for (int look = 0; look < 24 && !ordered_limit(); ++look) {
        sample_.connected = !ordered<RenewLink>();
        run(milliseconds(250));
    }
    EXPECT_TRUE(ordered_limit());
}

TEST_F(KnetLinks, DuplicatesCountAfterASilenceOfANodeWithoutHeartbeats) {
    ++noted_.rejected.duplicate;
    run(seconds(1));
    EXPECT_FALSE(ordered<RenewLink>());
    answers_ = false;
    run(seconds(2));
    answers_ = true;
    ++noted_.rejected.duplicate;
    run(milliseconds(250));
    EXPECT_TRUE(ordered<RenewLink>());
}

TEST_F(KnetLinks, SavedPingsAreAllowedForOnlyOnALinkThatStays) {
    const Duration usual = links_.timers_with(config_, sample_.id).timeout;
    heartbeats_ = true;
    run(seconds(10));
    EXPECT_GT(links_.timers_with(config_, sample_.id).timeout, usual);
    config_.nodes[0].addresses[0] = "10.0.1.1";
    EXPECT_EQ(links_.timers_with(config_, sample_.id).timeout, usual);
}

TEST_F(KnetLinks, ALinkThatWasNeverMeasuredLeavesTheSizeOfPacketsKnown) {
    sample_.overhead = 0;
    run(seconds(1));
    EXPECT_EQ(links_.ip_packet_size(), 1499U);
}

}  // namespace
}  // namespace motet::transport::knet
