// The controller on a model of a line, and the repair of lost tokens and cancels in a ring.
#include "membership/totem/congestion.h"

#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

constexpr std::size_t kPacket = 1400;

// One sender that always has more.
struct Line {
    Duration empty = 300_us;
    std::int64_t ns_per_byte = 160;  // 100 Mbit to two receivers
    std::size_t queue = SIZE_MAX;    // what a burst has beyond it is lost, and sent again two rotations later
    std::size_t others = 0;          // bytes of another sender in each rotation
    Congestion control{3};
    Instant now{};
    std::deque<std::size_t> lost{0, 0};
    std::size_t sent = 0, lost_in_all = 0;

    Duration rotate(Duration late = {}) {
        sent = 0;
        for (; control.room() > 0; sent += kPacket) control.sent(kPacket, sent < lost.front(), now);
        if (others != 0) control.received(2, others, false, now);
        lost.pop_front();
        lost.push_back(sent - std::min(sent, queue));
        lost_in_all += lost.back();
        const Duration took =
            empty + late + Duration{ns_per_byte} * static_cast<std::int64_t>(std::min(sent, queue) + others);
        now = now + took;
        control.begin_visit(now, took, 3_s);
        return took;
    }
    // The longest.
    Duration run(int rotations) {
        Duration longest{};
        for (int i = 0; i < rotations; ++i) longest = std::max(longest, rotate());
        return longest;
    }
    void idle() {
        now = now + empty;
        control.begin_visit(now, empty, 3_s);
    }
};

TEST(Congestion, FillsALineOfAnyRateAndKeepsTheRotationShort) {
    for (const std::int64_t ns_per_byte : {16, 160, 1600}) {
        Line line{.ns_per_byte = ns_per_byte};
        line.idle();
        EXPECT_LT(line.run(100), 30_ms) << ns_per_byte;
        EXPECT_GT(line.rotate(), 19_ms) << ns_per_byte;
    }
}

TEST(Congestion, UsesFourFifthsOfALongLineAndNoMoreThanAnEighthOfTheToken) {
    Line line{.empty = 60_ms};
    line.idle();
    line.run(20);
    EXPECT_NEAR(static_cast<double>(line.rotate().ms()), 300, 5);
    Line far{.empty = 600_ms};
    far.idle();
    EXPECT_LT(far.run(100), 600_ms + 3_s / 8 + 5_ms);
}

TEST(Congestion, ManySendersGetManyPacketsEachWithinAFewRotations) {
    constexpr NodeId kMembers = 32;
    std::vector<Congestion> members(kMembers, Congestion(kMembers));
    std::vector<Instant> left(kMembers);
    Instant now;
    for (Congestion& one : members) one.begin_visit(now, 5_ms, 3_s);
    std::size_t least = 0;
    for (int rotation = 0; rotation < 10; ++rotation) {
        least = SIZE_MAX;
        for (NodeId at = 0; at < kMembers; ++at) {
            EXPECT_LT((now - left[at]).ms(), 750) << rotation;
            members[at].begin_visit(now, rotation == 0 ? std::nullopt : std::optional(now - left[at]), 3_s);
            const std::size_t bytes = members[at].budget();
            least = std::min(least, bytes);
            for (NodeId id = 0; id < kMembers; ++id)
                id == at ? members[id].sent(bytes, false, now) : members[id].received(at + 1, bytes, false, now);
            // At 1 Gbit/s, and each byte goes to all.
            left[at] = now = now + 150_us + Duration{8} * static_cast<std::int64_t>(bytes * (kMembers - 1));
        }
    }
    EXPECT_GT(least, 12 * kPacket);
}

TEST(Congestion, FollowsALineThatGetsSlowerOrLonger) {
    Line line;
    line.idle();
    line.run(20);
    line.ns_per_byte *= 100;
    line.rotate();
    EXPECT_LT(line.run(10), 100_ms) << "at once, where the ring is in danger";
    Line longer;
    longer.idle();
    longer.run(20);
    longer.empty = 60_ms;
    longer.run(60);
    EXPECT_GT(longer.rotate(), 250_ms);
}

TEST(Congestion, ALateProcessIsNotTakenForASlowLine) {
    Line line;
    line.idle();
    line.run(20);
    const std::size_t before = line.control.budget();
    for (int i = 0; i < 3; ++i) line.rotate(200_ms);
    EXPECT_GE(line.control.budget(), before * 9 / 10);
}

TEST(Congestion, StaysNearWhatAShortQueueTakes) {
    Line line{.queue = 50'000};
    line.idle();
    line.run(30);
    line.lost_in_all = 0;
    std::size_t sent = 0;
    for (int i = 0; i < 200; ++i) line.rotate(), sent += line.sent;
    EXPECT_GT(sent / 200, line.queue * 3 / 4);
    EXPECT_LT(line.lost_in_all, sent / 6);
}

TEST(Congestion, TakesWhatOthersLeaveAndAtLeastItsShare) {
    Line line{.others = 2000};
    line.idle();
    line.run(30);
    EXPECT_GT(line.control.budget(), 115'000U);
    line.others = 1'000'000;
    line.run(30);
    EXPECT_NEAR(static_cast<double>(line.control.budget()), 62'500, 5000);
}

TEST(Congestion, FramesAreOnePacketAfterALossAndGrowSlowly) {
    Congestion control(3);
    control.sent(10'000'000, false, {});
    EXPECT_GT(control.frame_max(kPacket), 65536U);
    control.received(2, kPacket, true, {});
    control.sent(300'000, false, {});
    EXPECT_EQ(control.frame_max(kPacket), kPacket);
    control.sent(340'000, false, {});
    EXPECT_EQ(control.frame_max(kPacket), 10'000U);
}

// With and without the quick rest of the token.
struct Repair : testing::TestWithParam<bool> {
    Net net{{.nodes = {1, 2, 3, 4}, .tune = [](Config& config) {
                 config.adaptive_window = config.quick_requests = true, config.quick_rest = GetParam();
             }}};
    void SetUp() override {
        net.start_all();
        ASSERT_TRUE(net.run_until_formed({1, 2, 3, 4}));
        net.run_for(2_s);
    }
    std::uint64_t repeats() {
        std::uint64_t all = 0;
        for (Node* each : net.alive())
            all += each->core.counters().tokens_retransmitted + each->core.counters().token_hold_cancels;
        return all;
    }
};

TEST_P(Repair, AnIdleRingStaysIdle) {
    ASSERT_TRUE(net.node(3).submit("message"));
    net.run_for(1_s);
    const std::uint64_t before = repeats();
    net.run_for(60_s);
    EXPECT_EQ(repeats(), before);
}

// Each frame in turn that a message causes: cancel, token, the message itself.
TEST_P(Repair, AnyLostFrameCostsMilliseconds) {
    std::size_t messages = 0;
    for (const NodeId sender : {1U, 3U}) {
        for (int which = 0; which < 30; ++which) {
            for (int alone = 0; alone < (which % 2) * 8; ++alone, ++messages, net.run_for(30_ms))
                ASSERT_TRUE(net.node(2).submit("before"));
            int seen = 0;
            net.drop = [&](NodeId, NodeId, ByteView) { return seen++ == which; };
            ASSERT_TRUE(net.node(sender).submit("message", which % 3 == 0 ? Guarantee::safe : Guarantee::agreed));
            ASSERT_TRUE(net.run_until_delivered(++messages, 30_ms)) << "sender " << sender << ", frame " << which;
            net.run_for(100_ms);
            net.drop = nullptr;
        }
    }
    net.expect_equal_order();
}

TEST_P(Repair, RepeatsGetRarerWhileANodeIsSilent) {
    net.pause(2);
    const std::uint64_t before = repeats();
    ASSERT_TRUE(net.node(3).submit("message"));
    net.run_for(2_s);
    EXPECT_LT(repeats() - before, 100U);
}

TEST_P(Repair, ClientsAreHeldBackOnlyWhileTheTokenComes) {
    EXPECT_GT(net.node(1).core.admission(net.now), 0U);
    EXPECT_LT(net.node(1).core.admission(net.now), 100'000U);
    net.pause(2);
    net.run_for(2500_ms);
    EXPECT_EQ(net.node(1).core.admission(net.now), 0U);
}

INSTANTIATE_TEST_SUITE_P(QuickRest, Repair, testing::Bool());

}  // namespace
}  // namespace motet::totem::test
