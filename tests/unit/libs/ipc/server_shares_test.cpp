// What limited clients and slow readers may cost the others.
#include <deque>
#include <ranges>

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

class Crowd : public Shares {
protected:
    static constexpr std::size_t kPart = kRing / 4;

    // The first piece names the reader, and the second has the cause in every byte.
    void tell_all(std::uint64_t cause, std::size_t length = kPart, std::size_t skipped = 0) {
        const Bytes bytes(length, static_cast<std::uint8_t>(cause));
        const AlikeEvents alike(*server, Alike::but_for_first_piece);
        for (const ScriptedClient& client : clients | std::views::drop(skipped)) {
            const auto name = static_cast<std::uint8_t>(client.id());
            const std::array<ByteView, 2> pieces{ByteView(&name, 1), bytes};
            server->event(client.id(), 1, cause, pieces);
        }
    }
    static std::size_t read(ScriptedClient& client) {
        std::size_t count = 0;
        for (ring::Record record; client.events->next(record) == ring::Pull::record; ++count) {
            EXPECT_EQ(record.payload[0], client.id());
            EXPECT_EQ(std::ranges::count(record.payload.subspan(1), static_cast<std::uint8_t>(record.id)), kPart);
        }
        client.read_events();
        return count;
    }
    void expect_all_to_get(std::size_t each) {
        std::size_t got = 0;
        for (int i = 0; i < 1000 && got < each * clients.size(); ++i) {
            round();
            for (ScriptedClient& client : clients) got += read(client);
        }
        EXPECT_EQ(got, each * clients.size());
        EXPECT_TRUE(service.closed.empty());
        EXPECT_EQ(server->backlog_bytes(), 0U);
    }
};

TEST_F(Crowd, AnEventIsStoredOnceHoweverManyWaitForIt) {
    start({.backlog_total = 20 * kPart});
    for (int i = 0; i < 24; ++i) add(i % 2 == 0);
    for (std::uint64_t cause = 1; cause <= 16; ++cause) tell_all(cause);
    expect_all_to_get(16);
}

TEST_F(Crowd, ABodyThatAClientGetsForEachOfItsTracksCountsOnce) {
    start({.backlog_per_client = 2 * kPart});
    add(true);
    const Bytes bytes(kPart, 1);
    const std::array<ByteView, 2> pieces{ByteView(bytes).first(1), bytes};
    server->set_alike(Alike::but_for_first_piece);
    for (int i = 0; i < 100; ++i) server->event(1, 1, 1, pieces);
    server->set_alike(Alike::no);
    expect_all_to_get(100);
}

TEST_F(Crowd, LimitedClientsGetTheirCopiesOverSeveralRoundsAndAdminsAtOnce) {
    start({.limited_copies = 2 * kPart});
    for (int i = 0; i < 10; ++i) add(i != 9);
    tell_all(1);
    server->publish();
    EXPECT_EQ(read(clients.back()), 1U);
    EXPECT_EQ(read(clients[8]), 0U);
    settle();
    for (std::size_t i = 0; i < 9; ++i) EXPECT_EQ(read(clients[i]), 1U) << i;
}

TEST_F(Crowd, OfThoseThatShareEventsTheOneThatReadsNothingGoes) {
    start({.backlog_total = 20 * kPart});
    for (int i = 0; i < 5; ++i) add(false);
    for (std::uint64_t cause = 1; cause <= 40; ++cause) {
        tell_all(cause);
        round();
        for (std::size_t i = 1; cause % 4 == 0 && i < clients.size(); ++i) read(clients[i]);
    }
    EXPECT_EQ(service.closed, std::vector<ConnId>{1});
}

TEST_F(Crowd, ThoseThatHaveLongStoodStillMakeRoomForAMessageThatIsLongerThanTheirBacklogs) {
    start({.backlog_total = 40 * kPart});
    constexpr ConnId kStill = 12;
    for (ConnId conn = 1; conn <= kStill; ++conn) {
        add(false);
        const std::size_t end = server->backlog_bytes() + 3 * kPart;
        for (std::uint64_t cause = 1; server->backlog_bytes() < end; ++cause) event(conn, cause, kPart);
    }
    for (int i = 0; i < 2; ++i, now = now + seconds(4)) round();
    for (int i = 0; i < 3; ++i) add(false);
    for (std::uint64_t cause = 100; cause < 116; ++cause) {
        tell_all(cause, kPart, kStill);
        round();
    }
    for (const ScriptedClient& client : clients | std::views::drop(kStill)) EXPECT_TRUE(server->open(client.id()));
}

TEST_F(Crowd, ManyShortBacklogsHoldAllGroupsBeforeThePoolIsFull) {
    start({.backlog_total = 1U << 20});
    for (int i = 0; i < 20; ++i) add(false);
    for (std::uint64_t cause = 1; server->backlog_bytes() < 800'000; ++cause) tell_all(cause, 100);
    ++clients[0].page().events_taken;
    round();
    EXPECT_TRUE(server->far_behind());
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
