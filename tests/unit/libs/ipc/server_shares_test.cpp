// What limited clients and slow readers may cost the others.
#include <deque>

#include "tests/unit/libs/ipc/scripted_client.h"

namespace motet::ipc {
namespace {

class Shares : public ServerTest {
protected:
    ScriptedClient& add(bool limited) {
        if (!server) start();
        ScriptedClient& client = clients.emplace_back(clients.size() + 1);
        Connection connection = client.connection();
        connection.limited = limited;
        EXPECT_TRUE(server->adopt(connection));
        return client;
    }
    static bool has(ScriptedClient& client, ring::FlowBits bit) {
        return (client.worker_page().flow_control.load() & bit) != 0;
    }

    std::deque<ScriptedClient> clients;
};

TEST_F(Shares, ASlowReaderHoldsBackItsOwnGroupForABoundedTime) {
    start({.backlog_per_client = 1U << 20});
    ScriptedClient &slow = add(true), &sender = add(true), &other = add(true), &admin = add(false);
    service.groups[3] = "other";
    for (std::uint64_t i = 1; i <= 900; ++i) event(1, i * 16, 1000);
    for (const Instant began = now; now - began < seconds(11); now = now + milliseconds(50)) {
        slow.read_events(1);
        round();
        EXPECT_EQ(has(sender, ring::kFlowLagging), now - began < seconds(10));
        EXPECT_FALSE(has(other, ring::kFlowLagging));
        EXPECT_FALSE(has(admin, ring::kFlowLagging));
        EXPECT_FALSE(server->far_behind());
        EXPECT_EQ(server->slow_readers(now).size(), now - began < seconds(3) ? 0U : 1U);
    }
}

TEST_F(Shares, AnAdminThatReadsSlowlyHoldsBackItsGroupForAsLongAsItReads) {
    start({.backlog_per_client = 1U << 20});
    ScriptedClient &slow = add(false), &admin = add(false), &limited = add(true), &other = add(false);
    service.groups[4] = "other";
    for (std::uint64_t i = 1; i <= 1000; ++i) event(1, i * 16, 1000);
    for (int i = 0; i < 240; ++i, now = now + milliseconds(50)) {
        slow.read_events(1);
        round();
        EXPECT_TRUE(has(admin, ring::kFlowLagging));
        EXPECT_FALSE(has(other, ring::kFlowLagging));
    }
    now = now + seconds(3);
    round();
    EXPECT_FALSE(has(admin, ring::kFlowLagging));
    EXPECT_TRUE(has(limited, ring::kFlowLagging));
}

class Laggards : public Shares {
protected:
    static constexpr std::size_t kBound = 4U << 20;

    void fill(ConnId conn, std::size_t more) {
        for (const std::size_t end = server->backlog_bytes() + more; server->backlog_bytes() < end && server->open(conn);)
            event(conn, ++events_ * 16, 1000);
    }
    // As inside CS_DISPATCH_ALL, which moves the cursor only now and then.
    void take_one_and_pause(ScriptedClient& client, Duration pause) {
        ++client.page().events_taken;
        for (const Duration step : {milliseconds(1), pause}) now = now + step, round();
    }

private:
    std::uint64_t events_ = 0;
};

TEST_F(Laggards, AllGroupsAreHeldOnlyFromThreeQuartersOfTheBound) {
    start({.backlog_per_client = kBound});
    ScriptedClient &slow = add(false), &sender = add(false);
    fill(1, kBound / 100 * 74);
    take_one_and_pause(slow, milliseconds(1));
    EXPECT_TRUE(has(sender, ring::kFlowLagging));
    EXPECT_FALSE(server->far_behind());
    fill(1, kBound / 50);
    take_one_and_pause(slow, milliseconds(1));
    EXPECT_TRUE(server->far_behind());
}

TEST_F(Laggards, AdminsThatShareTheBoundOfAllCountTogetherAndLimitedUsersDoNot) {
    start({.backlog_per_client = kBound, .backlog_total = 2 * kBound});
    ScriptedClient& slow = add(false);
    add(false), add(true);
    fill(1, kBound / 100 * 70);
    fill(2, kBound / 100 * 70);
    fill(3, kBound / 100 * 20);
    take_one_and_pause(slow, milliseconds(1));
    EXPECT_FALSE(server->far_behind());
    fill(2, kBound / 100 * 20);
    take_one_and_pause(slow, milliseconds(1));
    EXPECT_TRUE(server->far_behind());
}

TEST_F(Laggards, SendersWaitLongerForTheNextEventAsTheBacklogGrows) {
    start({.backlog_per_client = kBound});
    ScriptedClient &slow = add(false), &sender = add(false);
    fill(1, kBound / 3);
    take_one_and_pause(slow, seconds(2));
    EXPECT_FALSE(has(sender, ring::kFlowLagging));
    fill(1, kBound / 100 * 40);
    take_one_and_pause(slow, seconds(2));
    EXPECT_TRUE(has(sender, ring::kFlowLagging));
    take_one_and_pause(slow, seconds(3));
    EXPECT_FALSE(has(sender, ring::kFlowLagging));
}

TEST_F(Laggards, AdminsAreNotHeldBackForABurstFromAnotherNodeUntilTheyAddTheirOwn) {
    start({.backlog_per_client = kBound});
    ScriptedClient &slow = add(false), &sender = add(false);
    server->set_from_other_node(true);
    fill(1, kBound / 100 * 40);
    server->set_from_other_node(false);
    fill(1, kBound / 100 * 20);
    take_one_and_pause(slow, milliseconds(1));
    EXPECT_FALSE(has(sender, ring::kFlowLagging));
    fill(1, kBound / 100 * 10);
    take_one_and_pause(slow, milliseconds(1));
    EXPECT_TRUE(has(sender, ring::kFlowLagging));
    EXPECT_FALSE(has(sender, ring::kFlowOwnLag));
    EXPECT_TRUE(has(slow, ring::kFlowOwnLag));
}

TEST_F(Laggards, AnAdminIsRefusedForTwoSecondsAtATimeUpToAnEighthOfTheBound) {
    Limits limits{.backlog_per_client = kBound};
    limits.backlog_paced = kBound / 8, limits.pause_max = seconds(60);
    start(limits);
    ScriptedClient &slow = add(false), &sender = add(false);
    for (const bool has_room : {true, false}) {
        fill(1, kBound / 100 * 8);
        for (int step = 0; step < 6; ++step) {
            take_one_and_pause(slow, milliseconds(450));
            EXPECT_EQ(has(sender, ring::kFlowLagging), !has_room || step < 4) << has_room << step;
        }
    }
}

TEST_F(Laggards, AReaderThatIsOutrunIsNotSaidToReadNothing) {
    start({.backlog_per_client = kBound});
    ScriptedClient& slow = add(false);
    fill(1, kBound / 2);
    take_one_and_pause(slow, milliseconds(1));
    fill(1, kBound);
    ASSERT_FALSE(lines.empty());
    EXPECT_NE(lines.back().find("come faster than it reads"), std::string::npos) << lines.back();
}

TEST_F(Shares, ALimitedClientGivesWayThoughItHoldsLess) {
    start({.backlog_per_client = 1U << 20, .backlog_total = 1U << 20});
    ScriptedClient &limited = add(true), &admin = add(false);
    for (std::uint64_t i = 1; i <= 700; ++i) event(1, i * 16, 1000);
    for (std::uint64_t i = 1; i <= 1100; ++i) event(2, i * 16, 1000);
    round();
    EXPECT_TRUE(limited.cut());
    EXPECT_FALSE(admin.cut());
}

TEST_F(Shares, OneInputCausesABoundedNumberOfEventsForAUser) {
    ScriptedClient &limited = add(true), &admin = add(false);
    for (std::size_t i = 0; i < pools::kFanOut.user / pools::kEventCost; ++i)
        for (const ConnId conn : {1U, 2U}) event(conn, 16);
    round();
    EXPECT_TRUE(limited.cut());
    EXPECT_FALSE(admin.cut());
}

TEST_F(Shares, AdminsHaveEveryOtherFirstTurn) {
    for (int i = 0; i < 20; ++i) add(i != 10);
    std::size_t first = 0;
    for (int i = 0; i < 10; ++i) {
        for (ScriptedClient& client : clients) client.post(1);
        service.taken.clear();
        round();
        first += service.taken.at(0).conn == 11 ? 1 : 0;
    }
    EXPECT_EQ(first, 5U);
}

TEST_F(Shares, ARingThatLimitedClientsHaveFilledRefusesOnlyThem) {
    ScriptedClient &limited = add(true), &admin = add(false);
    limited.post(1);
    round();
    server->set_flow(ring::kFlowCritical, true);
    EXPECT_TRUE(has(limited, ring::kFlowCritical));
    EXPECT_FALSE(has(admin, ring::kFlowCritical));
    server->set_flow(ring::kFlowCritical, false);
    server->set_flow(ring::kFlowCritical, true);
    EXPECT_TRUE(has(admin, ring::kFlowCritical));
}

}  // namespace
}  // namespace motet::ipc
