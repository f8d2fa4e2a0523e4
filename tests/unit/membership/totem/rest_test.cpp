// Where and when the token of an idle ring rests.
#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

std::uint64_t cancels(Net& net, NodeId node) { return net.node(node).core.counters().token_hold_cancels; }
std::uint64_t visits(Net& net, NodeId node) { return net.node(node).core.counters().tokens_received; }

// One message, delivered to all; how many visits of the token the others saw from it until they saw no more.
std::uint64_t visits_of_one_message(Net& net, NodeId sender, NodeId other, Guarantee guarantee = Guarantee::agreed) {
    const std::uint64_t before = visits(net, other);
    const std::size_t had = net.node(other).delivered.size();
    EXPECT_TRUE(net.node(sender).submit("message", guarantee));
    EXPECT_TRUE(net.run_until_delivered(had + 1, 20_ms));
    net.run_for(40_ms);  // many rotations, and far less than a hold
    return visits(net, other) - before;
}

// The first frame of this type on its way to `node` is lost; counts them all.
void lose_one(Net& net, NodeId node, wire::FrameType type, int& seen) {
    net.drop = [&seen, node, type](NodeId, NodeId to, ByteView frame) {
        return to == node && wire::decode_header(frame)->type == type && seen++ == 0;
    };
}

struct Rest : testing::Test {
    Net net{{.nodes = {1, 2, 3}, .tune = [](Config& config) { config.quick_rest = true; }}};
    void SetUp() override {
        net.start_all();
        ASSERT_TRUE(net.run_until_formed({1, 2, 3}));
        net.run_for(1_s);
        if (net.node(1).core.token_rotates()) net.run_for(1_s);
    }
};

TEST_F(Rest, MotetNodesRestItAfterAFewRotations) {
    for (const NodeId sender : {1u, 2u, 3u, 3u, 1u}) {
        EXPECT_LE(visits_of_one_message(net, sender, sender % 3 + 1), 8u) << sender;
        for (const NodeId id : {1u, 2u, 3u}) EXPECT_FALSE(net.node(id).core.token_rotates()) << id;
    }
}

TEST_F(Rest, ItRestsWithWhoeverSentLastWhoseNextMessageLeavesAtOnce) {
    visits_of_one_message(net, 3, 2);
    const std::uint64_t before = cancels(net, 3);
    for (int i = 0; i < 3; ++i) {
        ASSERT_TRUE(net.node(3).submit("again"));
        ASSERT_TRUE(net.node(3).submit("and one more"));
        const std::size_t had = net.node(3).delivered.size();
        net.run_until([&] { return net.node(3).delivered.size() > had; }, 50_ms);
        EXPECT_EQ(net.node(3).delivered.size(), had + 2);  // in one visit
        net.run_for(40_ms);
    }
    EXPECT_EQ(cancels(net, 3), before);
    net.expect_equal_order();
}

TEST_F(Rest, WhereItRestsIsCounted) {
    const auto kept = [&](NodeId node) { return net.node(node).core.counters().token_kept; };
    visits_of_one_message(net, 2, 1);
    const Duration before[] = {kept(1), kept(2), kept(3)};
    net.run_for(5_s);
    EXPECT_GT(kept(2) - before[1], 4_s);
    EXPECT_EQ(kept(1), before[0]);
    EXPECT_EQ(kept(3), before[2]);

    const std::uint64_t backlog = net.node(3).core.counters().token_backlog;
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(net.node(3).submit(std::string(1400, 'x')));
    net.run_for(10_ms);
    EXPECT_GE(net.node(3).core.counters().token_backlog, backlog + 5);
}

TEST_F(Rest, ASoleSenderKeepsItAfterOneRotation) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    const std::uint64_t before = cancels(net, 2);
    for (int i = 0; i < 3; ++i) EXPECT_EQ(visits_of_one_message(net, 2, 1), 1u);
    EXPECT_EQ(cancels(net, 2), before);
    // Nobody waits for it longer than a cancel takes, and then it is as with several senders again.
    for (const NodeId sender : {3u, 1u, 2u}) EXPECT_GT(visits_of_one_message(net, sender, sender % 3 + 1), 1u) << sender;
    net.expect_equal_order();
}

TEST_F(Rest, ASoleSenderSendsTheNextFewMessagesWithoutARotationButNotForLong) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    const std::uint64_t before = visits(net, 1);
    const Instant began = net.now;
    std::size_t had = net.node(1).delivered.size();
    for (int i = 0; i < 5; ++i) {
        ASSERT_TRUE(net.node(2).submit("next"));
        ASSERT_TRUE(net.run_until_delivered(++had, 1_ms));
    }
    ASSERT_LT(net.now - began, 2_ms);
    EXPECT_EQ(visits(net, 1), before);
    // Whoever misses one of them has to wait for the token before it can ask.
    net.run_until([&] { return visits(net, 1) > before; }, 50_ms);
    EXPECT_LE(net.now - began, 17_ms);
    net.expect_equal_order();
}

TEST_F(Rest, ASoleSenderKeepsItForLessTimeWhereFramesGetLost) {
    for (const NodeId where : {1, 3}) {     // node 1 answers what node 3 misses, before the token is back at the sender
        for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
        int sent = 0;
        net.drop = [&sent, where](NodeId, NodeId to, ByteView frame) {
            return to == where && wire::decode_header(frame)->type == wire::FrameType::mcast && ++sent % 8 == 0;
        };
        const Instant began = net.now;
        const std::uint64_t before = visits(net, 1);
        std::size_t had = net.node(2).delivered.size();
        while (net.now - began < 200_ms) {
            ASSERT_TRUE(net.node(2).submit("next"));
            ASSERT_TRUE(net.run_until([&] { return net.node(2).delivered.size() > had; }, 20_ms));
            had = net.node(2).delivered.size();
            net.run_for(130_us);
        }
        EXPECT_GE(visits(net, 1) - before, 60u) << where;  // and not 12, as without losses
        net.drop = nullptr;
        net.run_for(40_ms);
        net.expect_equal_order();
    }
}

// Each message follows the delivery of the one before, as with a client that waits for its own.
TEST_F(Rest, ASoleSenderWhoseMessageWaitsForItKeepsItToo) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    const Instant began = net.now;
    const std::uint64_t before = visits(net, 1), asked = cancels(net, 2);
    std::size_t had = net.node(2).delivered.size();
    while (net.now - began < 50_ms) {
        ASSERT_TRUE(net.node(2).submit("next"));
        ASSERT_TRUE(net.run_until([&] { return net.node(2).delivered.size() > had; }, 5_ms))
            << (net.now - began).ns / 1000 << " us: " << net.node(2).core.describe();
        had = net.node(2).delivered.size();
        net.run_for(130_us);
    }
    EXPECT_EQ(cancels(net, 2), asked);
    EXPECT_LE(visits(net, 1) - before, 20u);    // of some 400 messages
    EXPECT_GE(visits(net, 1) - before, 2u);
    net.run_for(40_ms);
    net.expect_equal_order();
}

TEST_F(Rest, ASoleSenderWithManyMessagesPassesItOn) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    const std::uint64_t before = visits(net, 1);
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(net.node(2).submit(std::string(700, 'x')));
    net.run_for(1_ms);
    EXPECT_GT(visits(net, 1), before);
    net.expect_equal_order();
}

TEST_F(Rest, ASoleSenderGivesItUpAtOnceWhenAnotherAsks) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    const std::size_t had = net.node(1).delivered.size();
    ASSERT_TRUE(net.node(2).submit("mine"));
    ASSERT_TRUE(net.run_until_delivered(had + 1, 1_ms));
    ASSERT_TRUE(net.node(3).submit("yours"));
    EXPECT_TRUE(net.run_until_delivered(had + 2, 1_ms));
    net.expect_equal_order();
}

TEST_F(Rest, ASoleSendersSafeMessagesAreDeliveredBeforeItRests) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    visits_of_one_message(net, 2, 1, Guarantee::safe);
    net.expect_equal_order();
}

TEST_F(Rest, ASoleSenderKeepsNothingThatIsMissingSomewhere) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    int lost = 0;
    lose_one(net, 1, wire::FrameType::mcast, lost);
    visits_of_one_message(net, 2, 3);
    EXPECT_GT(lost, 0);
    net.expect_equal_order();
}

TEST_F(Rest, ALostCancelToASoleSenderIsRepeated) {
    for (int i = 0; i < 8; ++i) visits_of_one_message(net, 2, 1);
    int lost = 0;
    lose_one(net, 2, wire::FrameType::hold_cancel, lost);
    const std::size_t had = net.node(1).delivered.size();
    ASSERT_TRUE(net.node(3).submit("message"));
    EXPECT_TRUE(net.run_until_delivered(had + 1, 20_ms));
    EXPECT_EQ(lost, 2);
    net.expect_equal_order();
}

TEST_F(Rest, AnybodyElseAsksForIt) {
    visits_of_one_message(net, 3, 2);
    const std::uint64_t before = cancels(net, 2);
    EXPECT_LE(visits_of_one_message(net, 2, 1), 8u);
    EXPECT_EQ(cancels(net, 2), before + 1);
}

// Behind a message of node 3, which has kept the token until then, until node 1 has seen a rotation without one.
void until_idle_once(Net& net) {
    const std::uint64_t before = visits(net, 1);
    ASSERT_TRUE(net.node(3).submit("message"));
    net.run_until([&] { return visits(net, 1) == before + 2; }, 20_ms);
    ASSERT_EQ(visits(net, 1), before + 2);
}

TEST_F(Rest, NobodyAsksForATokenThatIsOnItsWay) {
    visits_of_one_message(net, 3, 2);
    until_idle_once(net);
    const std::size_t had = net.node(2).delivered.size();
    const std::uint64_t before = cancels(net, 1);
    ASSERT_TRUE(net.node(1).submit("in time"));
    EXPECT_TRUE(net.run_until_delivered(had + 1, 20_ms));
    EXPECT_EQ(cancels(net, 1), before);
    net.expect_equal_order();
}

TEST_F(Rest, WhoWaitsForATokenThatShouldHaveComeAsksForIt) {
    visits_of_one_message(net, 3, 2);
    for (const bool submitted_before : {true, false}) {
        until_idle_once(net);
        net.drop = [](NodeId, NodeId to, ByteView frame) { return to == 1 && wire::decode_header(frame)->type == wire::FrameType::orf_token; };
        const std::uint64_t before = cancels(net, 1);
        EXPECT_TRUE(net.node(1).core.token_rotates());
        if (submitted_before) {
            ASSERT_TRUE(net.node(1).submit("too early"));
            EXPECT_EQ(cancels(net, 1), before);
        }
        net.run_for(2_ms);
        EXPECT_EQ(cancels(net, 1), before + (submitted_before ? 1 : 0));
        if (!submitted_before) {
            EXPECT_FALSE(net.node(1).core.token_rotates());     // who sleeps until then wants to be woken for a submission
            ASSERT_TRUE(net.node(1).submit("too late"));
            EXPECT_EQ(cancels(net, 1), before + 1);
        }
        net.drop = nullptr;
        net.run_for(2_s);
        visits_of_one_message(net, 3, 2);
    }
    net.expect_equal_order();
}

TEST_F(Rest, ASafeMessageIsDeliveredBeforeItRests) {
    for (const NodeId sender : {2u, 2u, 1u}) visits_of_one_message(net, sender, sender % 3 + 1, Guarantee::safe);
}

TEST_F(Rest, ItIsPassedOnOncePerHoldAndComesBack) {
    visits_of_one_message(net, 2, 1);
    const std::uint64_t before = visits(net, 1);
    net.run_for(5610_ms);
    EXPECT_EQ(visits(net, 1) - before, 10u);
}

TEST_F(Rest, NothingRestsWhileAMessageIsMissingSomewhere) {
    int lost = 0;
    lose_one(net, 1, wire::FrameType::mcast, lost);
    visits_of_one_message(net, 2, 3);
    EXPECT_GT(lost, 0);
    net.expect_equal_order();
}

TEST_F(Rest, WhenWhoeverSentLastIsGoneTheRepresentativeHoldsIt) {
    visits_of_one_message(net, 3, 2);
    net.node(3).alive = false;
    ASSERT_TRUE(net.run_until_formed({1, 2}));
    net.run_for(2_s);
    const std::uint64_t before = visits(net, 2);
    net.run_for(5610_ms);
    EXPECT_LE(visits(net, 2) - before, 11u);
    EXPECT_LE(visits_of_one_message(net, 2, 1), 8u);
}

TEST(RestBesideCorosync, TheUsualRotationsAreMade) {
    Net net({.nodes = {1, 2, 3}, .tune = [](Config& config) { config.quick_rest = true; }});
    for (const NodeId id : {1u, 2u, 3u}) net.node(id).corosync_like = true;
    net.start_all();
    ASSERT_TRUE(net.run_until_formed({1, 2, 3}));
    net.run_for(2_s);
    EXPECT_GT(visits_of_one_message(net, 2, 1), 30u);
}

// The old ring's last barrier may be delivered while the next ring is entered: its verdict says nothing about the new members.
TEST(Pace, AnOldRingsVerdictDoesNotSetTheNewRingsPace) {
    Net net({.nodes = {1, 2, 3}, .tune = [](Config& config) {
                 config.quick_rest = true;
                 config.fail_recv_const = 1'000'000;
             }});
    net.side[3] = 1;
    net.node(3).corosync_like = net.node(3).never_synchronises = true;
    bool deaf = false;
    net.drop = [&](NodeId from, NodeId to, ByteView frame) {
        return deaf && from == 2 && to == 1 && wire::decode_header(frame)->type == wire::FrameType::mcast;
    };
    net.start_all();
    const auto members = [&](std::size_t count) {
        return [&net, count] { return net.node(1).core.state() == State::operational && net.node(1).core.members().size() == count; };
    };
    ASSERT_TRUE(net.run_until(members(2), 30_s));
    deaf = true;  // what node 2 says of the synchronisation comes to node 1 in recovery only
    net.run_for(200_us);
    net.side[3] = 0;
    net.start(3);
    ASSERT_TRUE(net.run_until([&] { return net.node(1).core.state() == State::gather; }, 30_s));
    deaf = false;
    ASSERT_TRUE(net.run_until(members(3), 30_s));
    const std::uint64_t before = visits(net, 1);
    ASSERT_TRUE(net.run_until([&] { return !net.node(1).core.token_rotates(); }, 5_s));
    EXPECT_TRUE(net.node(1).core.waiting_for_sync());
    EXPECT_GE(visits(net, 1) - before, Config().seqno_unchanged_const);  // as its neighbours count
}

}  // namespace
}  // namespace motet::totem::test
