// PingPace against a model of libknet's pings, with the default times.
#include "membership/transport/knet/core/ping_pace.h"

#include <gtest/gtest.h>

namespace motet::transport::knet {
namespace {

constexpr Duration kInterval = milliseconds(750), kGivenUpAfter = milliseconds(4750);

struct PingedLink {
    PingPace pace;
    PingPace::Look look{kInterval, milliseconds(1500), {}};
    PingTimers timers{kInterval};
    std::int64_t heartbeat_ms = 825, ms = 0;
    bool heartbeats_pass = true, pings_pass = true;
    Instant now, pinged, ponged, down = kNever;
    int pings = 0, changes = 0;

    void run(std::int64_t for_ms) {
        for (const std::int64_t end = ms + for_ms; ms < end && down == kNever; ms += 25) {
            now = Instant{} + seconds(100) + milliseconds(ms);
            if (ms % heartbeat_ms == 0 && heartbeats_pass) look.answered = now;
            if (ms % 200 == 0 && now - pinged >= timers.interval) {
                pinged = now, ++pings;
                if (pings_pass) ponged = now, ++look.pongs;
            }
            if (now - ponged >= kGivenUpAfter + timers.grace) down = now;
            if (ms % 250 != 0) continue;
            const PingTimers next = pace.on_look(look, now);
            changes += std::exchange(timers, next) != next ? 1 : 0;
        }
    }
};

TEST(PingPace, HeartbeatsReplaceMostPingsWithOneChange) {
    PingedLink link;
    link.run(600'000);
    EXPECT_EQ(link.down, kNever);
    EXPECT_LT(link.pings, 210);
    EXPECT_EQ(link.changes, 1);
}

TEST(PingPace, NothingChangesWithoutHeartbeatsOrWithTooRareOnes) {
    PingedLink corosync, rare, hasty;
    corosync.heartbeats_pass = false;
    rare.heartbeat_ms = 1400;
    hasty.look.timeout = milliseconds(500);
    for (PingedLink* link : {&corosync, &rare, &hasty}) {
        link->run(60'000);
        EXPECT_EQ(link->changes, 0);
    }
}

TEST(PingPace, ACutLinkIsGivenUpAsIfHeartbeatsWerePings) {
    for (std::int64_t cut = 20'000; cut < 40'000; cut += 25) {
        PingedLink link;
        link.run(cut);
        link.heartbeats_pass = link.pings_pass = false;
        link.run(20'000);
        const Duration after = link.down - std::max(link.look.answered, link.ponged);
        ASSERT_LE(after, kGivenUpAfter) << cut;
        ASSERT_GE(after, kGivenUpAfter - milliseconds(250)) << cut;
    }
}

TEST(PingPace, APingIsTriedBeforeASilenceIsReported) {
    for (std::int64_t stall = 20'000; stall < 40'000; stall += 25) {
        PingedLink link;
        link.run(stall);
        link.heartbeats_pass = false;
        for (int step = 0; step < 200; ++step) {
            link.run(25);
            ASSERT_LT(link.now - std::max(link.look.answered, link.ponged), link.look.timeout) << stall;
        }
        ASSERT_EQ(link.timers, PingTimers{kInterval});
    }
}

TEST(PingPace, FewerThanFiveLostPingsNeverCostTheLink) {
    for (std::int64_t from = 20'000; from < 40'000; from += 25) {
        PingedLink link;
        link.run(from);
        link.pings_pass = false;
        link.pings = 0;
        link.run(20'000);
        ASSERT_GE(link.pings, 5) << from;
    }
}

}  // namespace
}  // namespace motet::transport::knet
