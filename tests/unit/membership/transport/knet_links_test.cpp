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
            if (heartbeats_) links_.vouch(2, now_, {});
            links_.on_time({&sample_, 1}, noted_, std::max(sample_.mtu, 421U), now_);
            for (Order& order : links_.take_orders()) orders_.push_back(std::move(order));
        }
    }
    void receive(std::uint64_t packets, std::uint64_t bytes_of_each, std::uint32_t frames) {
        sample_.kinds[Sample::kData].rx_packets += packets;
        sample_.kinds[Sample::kData].rx_bytes += packets * bytes_of_each;
        sample_.frames += frames;
        run(milliseconds(250));
    }
    template <class Kind>
    bool ordered() const {
        return std::ranges::any_of(orders_, [](const Order& order) { return std::holds_alternative<Kind>(order); });
    }

    std::optional<bool> switched() const {
        for (const Order& order : orders_)
            if (const auto* const links = std::get_if<SwitchLinks>(&order)) return links->on;
        return std::nullopt;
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

TEST_F(KnetLinks, DroppedPacketsCountAfterASilenceOfANodeWithoutHeartbeats) {
    receive(10, 100, 0);
    EXPECT_EQ(switched(), std::nullopt);
    answers_ = false;
    run(seconds(2));
    answers_ = true;
    receive(10, 100, 0);
    EXPECT_EQ(switched(), false);
}

TEST_F(KnetLinks, PartsOfLongFramesAndRareDuplicatesAreNotTakenForARestart) {
    links_.doubt(2, now_, {});
    receive(500, 415, 0);
    EXPECT_EQ(switched(), std::nullopt);
    receive(100, 100, 50);
    EXPECT_EQ(switched(), std::nullopt);
}

TEST_F(KnetLinks, TheLinksToANewProcessAreOffUntilLibknetHasNoticedIt) {
    links_.vouch(2, {}, now_);
    receive(10, 100, 10);
    run(seconds(5));
    EXPECT_EQ(switched(), std::nullopt);
    links_.vouch(2, {}, now_);
    run(milliseconds(250));
    EXPECT_EQ(switched(), false);
    run(milliseconds(250));
    EXPECT_EQ(switched(), std::nullopt);
    EXPECT_TRUE(ordered<EndMeasurement>());
    sample_.reachable = false;
    run(milliseconds(250));
    EXPECT_EQ(switched(), true);
    sample_.reachable = true;
    run(milliseconds(250));
    receive(10, 100, 10);
    EXPECT_EQ(switched(), std::nullopt);
}

TEST_F(KnetLinks, AConfiguredSizeIsAnUpperBound) {
    const auto limit_after = [this](Duration time) {
        run(time);
        const auto is_limit = [](const Order& order) { return std::holds_alternative<LimitPackets>(order); };
        const auto found = std::ranges::find_if(orders_, is_limit);
        return found != orders_.end() ? std::get<LimitPackets>(*found).bytes : 0;
    };
    for (const auto& [configured, limit] : {std::pair{9000U, 1280U}, {1280U, 576U}, {576U, 0U}}) {
        config_.mtu = configured;
        links_.configure(config_);
        EXPECT_EQ(limit_after(seconds(10)), 0U);
        links_.stalled();
        EXPECT_EQ(limit_after(seconds(1)), limit);
        EXPECT_EQ(limit_after(seconds(61)), limit != 0 ? configured : 0);
    }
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
