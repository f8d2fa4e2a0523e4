// The cases in which replicated state on a process group usually goes wrong, one by one.
#include <algorithm>
#include <utility>

#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

std::size_t voting(const Process& process) {
    return static_cast<std::size_t>(
        std::ranges::count_if(process.status.config.voters, [](const Voter& voter) { return voter.identity != 0; }));
}

TEST(Rsm, WritesUnderWayAtACutAreSettledAfterTheMerge) {
    for (const NodeId cut : {1U, 3U}) {
        World w(3, true);
        w.start_all();
        Commands under_way;
        for (int i = 0; i < 20; ++i) under_way.push_back(*w[cut].write_command()), w.run(milliseconds(i % 2 == 0 ? 0 : 10));
        w.split(cut == 1 ? "baa" : "aab");
        w.write(2, 5);
        w.split("aaa");
        w.write(cut, 1);
        for (const std::uint64_t command : under_way) EXPECT_EQ(w[cut].outcomes.at(command), Outcome::applied);
        w.expect_equal_states();
    }
}

TEST(Rsm, ABusyMinorityIsRefusedAndErasesNothing) {
    World w(5, true);
    w.settings.request_timeout = seconds(5);
    w.start_all();
    ASSERT_EQ(w.leader(), 1U);
    for (int i = 0; i < 500; ++i) ASSERT_TRUE(w[1].write_command());
    w.split("bbaaa");
    w.run(seconds(6));
    EXPECT_EQ(w[1].status.state, State::minority);
    EXPECT_FALSE(w[1].write_command());
    EXPECT_EQ(w[1].outcomes.size(), 500U);
    w.write(3, 1);
    w.split("aaaaa");
    w.expect_equal_states();
    EXPECT_EQ(w[1].state.size(), 1U);
}

TEST(Rsm, ReplicasCountAndNotNodesAndACommandChangesWhichDo) {
    World w(3, true);
    w.start_all();
    for (const NodeId node : {4U, 5U}) w.start(node);
    w.write(4, 1);
    for (const NodeId node : {2U, 3U}) w.kill(node);
    w.run(seconds(10));
    EXPECT_EQ(w[4].status.state, State::minority) << "three of five processes, and one of three voters";
    w.start(2);
    ASSERT_TRUE(w.until([&] { return w.all_primary(); }));
    ASSERT_TRUE(w[4].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{2, 4, 5})));
    w.run(seconds(5));
    for (const NodeId node : {1U, 2U}) w.kill(node);
    w.write(5, 1);
    w.expect_equal_states();
}

TEST(Rsm, AReplicaThatHasForgottenHasNoVoteUntilItHasTheState) {
    World w(3, true);
    w.reuse_pids = true;
    w.start_all();
    w.split("aab");
    w.write(1, 1);  // on nodes 1 and 2 only
    w.kill(2), w.wipe(2);
    w.split("baa");
    w.start(2);
    w.run(seconds(20));
    EXPECT_FALSE(w[2].primary() || w[3].primary());
    w.split("aaa");
    w.run(seconds(5));
    EXPECT_EQ(voting(w[2]), 3U);
    w.kill(1);
    w.write(2, 1);
    w.expect_equal_states();
}

TEST(Rsm, AllRestartWithDirectories) {
    World w(3, true);
    w.settings.log_bytes = 2000;
    w.start_all();
    for (int i = 0; i < 10; ++i) w.write(2, 10);
    const Status before = w[1].status;
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    for (const NodeId node : {2U, 3U}) w.start(node);
    w.write(3, 1);
    w.expect_equal_states();
    EXPECT_EQ(w[3].status.config.generation, before.config.generation);
    EXPECT_GT(w[3].status.token, before.token);
}

TEST(Rsm, WithoutDirectoriesTheyWaitForAllAndSayThatTheStateIsNew) {
    for (const NodeId survivor : {0U, 2U}) {
        World w(3, false);
        w.start_all();
        w.write(2, 3);
        const Status before = w[1].status;
        for (const NodeId node : {1U, 2U, 3U})
            if (node != survivor) w.kill(node);
        w.start(1);
        if (survivor == 0) w.order.clear(), w.start(2);
        w.run(seconds(20));
        EXPECT_FALSE(w[1].primary());
        EXPECT_EQ(w[1].state.size(), survivor == 0 ? 0U : 3U) << "what is committed needs no leader";
        w.start(3);
        w.write(3, 1);
        EXPECT_EQ(w[3].state.size(), survivor == 0 ? 1U : 4U);
        EXPECT_GT(w[3].status.config.generation, before.config.generation);
        EXPECT_GT(w[3].status.token, before.token);
    }
}

TEST(Rsm, LostOrDamagedDirectoriesNeverBecomeAnEmptyState) {
    World w(3, true);
    w.start_all();
    w.write(1, 1);
    for (const NodeId node : {2U, 3U}) w.kill(node), w.wipe(node), w.start(node);
    w.run(seconds(20));
    EXPECT_FALSE(w[1].primary());
    w.settings.damaged = true;
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node), w.wipe(node);
    for (const NodeId node : {1U, 2U, 3U}) w.start(node);
    w.run(seconds(20));
    EXPECT_FALSE(w[1].primary());
}

class RsmTransfer : public testing::Test {
protected:
    // Node 5 begins to receive a state of 20 MiB.
    void SetUp() override {
        w.settings.log_bytes = 20'000;
        w.padding = 20 << 20;
        w.start_all();
        w.kill(5);
        w.write(1, 1000);
        w.start(5);
        w.run(milliseconds(600));
        ASSERT_TRUE(w[5].state.empty());
    }
    World w{5, false};
};

TEST_F(RsmTransfer, BeginsAgainWhenTheDonorDies) {
    w.kill(2);
    w.split("aaaaa");
    w.expect_equal_states();
    EXPECT_EQ(w[5].restores, 1U);
}

TEST_F(RsmTransfer, OfALargeStateToASlowReplicaHoldsUpNoWrite) {
    w[5].hung = true;
    for (int i = 0; i < 5; ++i) w.write(3, 100), w.run(seconds(1));
    EXPECT_LT(
        std::ranges::count_if(
            w[5].inbox, [](const auto& event) { return event.index() == 1 && std::get<1>(event).second.size() > 100'000; }),
        3);
    w[5].hung = false;
    w.expect_equal_states();
    EXPECT_EQ(w[5].restores, 1U) << "the log was kept for it beyond its usual bound";
}

TEST(Rsm, MessagesOfEarlierViewsAndCopiesChangeNothing) {
    World w(3, true);
    w.start_all();
    w[3].hung = true;
    w.write(2, 5);
    auto old = w[3].inbox;
    w[3].hung = false;
    for (const char* sides : {"aaa", "baa", "aaa"}) {
        w.split(sides);
        w.write(2, 1);
        for (auto& [node, process] : w.processes) process->inbox.insert(process->inbox.end(), old.begin(), old.end());
        w.run(seconds(1));
    }
    w.expect_equal_states();
    EXPECT_EQ(w[1].state.size(), 8U);
}

TEST(Rsm, OfTwoLeadersTheLaterHasTheHigherTokenAndOnlyItCommits) {
    World w(3, true);
    w.start_all();
    w[1].hung = true;  // it has not seen its new view
    w.split("baa");
    w.write(2, 1);
    ASSERT_EQ(w[1].status.leader, 1U);
    EXPECT_GT(w[2].status.token, w[1].status.token);
    const auto command = w[1].write_command();
    w[1].hung = false;
    w.run(seconds(5));
    EXPECT_FALSE(w.applied.contains(*command));
    EXPECT_EQ(w[1].status.leader, 0U);
}

TEST(Rsm, AnAcknowledgementCountsThoughItsSenderHasLeftBeforeTheNextFlush) {
    World w(3, true);
    w.start_all();
    ASSERT_EQ(w.leader(), 1U);
    w.kill(3);
    w.write(1, 1);
    w[2].hung = true;
    const std::uint64_t command = w[1].write_command().value_or(0);
    w.run(milliseconds(100));
    std::swap(w[1].hung, w[2].hung);
    ASSERT_TRUE(w.until([&] { return w[2].state.size() == 2; }));
    ASSERT_FALSE(w[1].outcomes.contains(command));
    w.kill(2);
    for (const auto& event : std::exchange(w[1].inbox, {})) {
        if (const auto* message = std::get_if<1>(&event))
            w[1].replica->on_message(message->first, message->second);
        else
            w[1].replica->on_view(w[1].self, std::get<0>(event));
    }
    w[1].hung = false;
    ASSERT_TRUE(w.until([&] { return w[1].outcomes.contains(command); }));
    EXPECT_EQ(w[1].outcomes.at(command), Outcome::applied);
}

TEST(Rsm, OneOfTwoNeverGoesOnAlone) {
    World w(2, true);
    w.start_all();
    w.split("ab");
    w.run(seconds(20));
    EXPECT_FALSE(w[1].write_command() || w[2].write_command());
}

TEST(Rsm, OneOfTwoGivesTheOtherItsStateBack) {
    for (const NodeId lost : {1U, 2U}) {
        World w(2, true);
        w.start_all();
        w.write(1, 3);
        w.kill(lost), w.wipe(lost), w.start(lost);
        w.write(lost, 1);
        w.expect_equal_states();
    }
}

// Nodes 1 and 3 may have committed more without node 2.
TEST(Rsm, ButNotWhileAThirdMayHaveJoined) {
    World w(2, true);
    w.start_all();
    ASSERT_TRUE(w[1].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{1, 2, 3})));
    w.run(seconds(1));
    w.kill(2);
    w.start(3);
    w.write(1, 1);
    for (const NodeId node : {1U, 3U}) w.kill(node);
    w.wipe(1);
    w.start(1), w.start(2);
    w.run(seconds(20));
    EXPECT_FALSE(w[2].primary());
}

TEST(Rsm, NorWhileTheOtherMayHaveGoneOnAlone) {
    World w(2, true);
    w.start_all();
    ASSERT_TRUE(w[1].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{1})));
    // Node 2 acknowledges and applies that entry, and hears nothing of what follows.
    w[2].hung = true;
    w.run(milliseconds(100));
    std::swap(w[1].hung, w[2].hung);
    w.run(milliseconds(100));
    std::swap(w[1].hung, w[2].hung);
    w.write(1, 1);
    ASSERT_EQ(w[1].status.config.voters.size(), 1U);
    w[2].inbox.clear();
    w[2].hung = false;
    w.kill(1), w.wipe(1), w.start(1);
    w.run(seconds(20));
    EXPECT_FALSE(w[2].primary());
}

TEST(Rsm, APairThatWasThreeKnowsItAfterARestart) {
    World w(3, true);
    w.start_all();
    for (int i = 0; i < 2; ++i) {
        ASSERT_TRUE(w[1].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{1, 2})));
        w.run(seconds(2));
    }
    w.write(1, 1);
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    w.wipe(1);
    w.start(1), w.start(2);
    w.write(1, 1);
    w.expect_equal_states();
}

TEST(Rsm, AStrayReplicaNeitherStopsNorFeedsTheRealOnes) {
    World w(3, true);
    w.start_all();
    w.write(1, 1);
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    w.wipe(3);
    const std::vector<NodeId> real = std::exchange(w.settings.nodes, {4});
    w.start(4);
    ASSERT_TRUE(w.until([&] { return w[4].primary(); }));
    w.settings.nodes = real;
    w.start(3), w.start(1);
    w.run(seconds(5));
    EXPECT_NE(w[1].replica->obstacle().find("node 4 has another state"), std::string::npos) << w[1].replica->obstacle();
    w.start(2);
    w.write(3, 1);
    w.kill(4);
    w.expect_equal_states();
}

TEST(Rsm, AReplicaSaysWhatItWaitsFor) {
    World w(3, true);
    w.settings.group = "ledger";
    w.start(1), w.start(4);
    w.run(seconds(3));
    EXPECT_EQ(w[1].replica->obstacle(),
              "the first start needs a replica on every node, and none runs on nodes 2, 3; only if this group has never "
              "had a state, you can run \"motetctl rsm found ledger\" on the node whose data is to count");
    EXPECT_NE(w[4].replica->obstacle().find("this is node 4, which is not in"), std::string::npos);
    w.start(2), w.start(3);
    w.write(1, 1);
    EXPECT_EQ(w[1].replica->obstacle(), "");
    w.kill(3);
    w.settings.durable = false;
    w.start(3);
    w.write(3, 1);
    EXPECT_NE(w[3].replica->obstacle().find("no directory"), std::string::npos);
}

TEST(Rsm, ALeaderThatHangsOrIsDeadAndStillAMemberIsReplaced) {
    World w(3, true);
    w.start_all();
    w[1].hung = true;
    w.write(2, 1);
    w[1].hung = false;
    w.write(1, 1);
    const NodeId second = w.leader();
    ASSERT_NE(second, 1U);
    w.kill(second, true);
    w.write(1, 1);
    w.start(second);
    w.expect_equal_states();
}

TEST(Rsm, ARingThatStandsStillCostsNoLeader) {
    World w(3, true);
    w.start_all();
    w.run(seconds(10), [&] {
        for (auto& [node, process] : w.processes) process->inbox.clear();
    });
    EXPECT_FALSE(w[1].primary());
    w.write(2, 1);
    EXPECT_EQ(w.leaders.size(), 1U);
}

TEST(Rsm, AReplicaThatAppliesDifferentlyStops) {
    World w(3, true);
    w.start_all();
    w[1].odd = true;
    w.write(2, 1);
    ASSERT_TRUE(w[2].replica->submit(Kind::verify, {}));
    w.run(seconds(1));
    EXPECT_NE(w[1].replica->failure().find("differs from the majority"), std::string::npos);
    w.kill(1);
    w.write(2, 1);
    w.expect_equal_states();
}

TEST(Rsm, TheVersionRisesWhenAllHaveItAndAnOlderReplicaStops) {
    World w(3, true);
    w.settings.version = 1;
    w.start_all();
    w.settings.version = 2;
    for (const NodeId node : {1U, 2U, 3U}) {
        EXPECT_EQ(w[3].status.config.version, 1U);
        w.kill(node), w.start(node);
        w.run(seconds(3));
    }
    EXPECT_EQ(w[1].status.config.version, 2U);
    w.settings.version = 1;
    w.kill(3), w.start(3);
    w.run(seconds(3));
    EXPECT_NE(w[3].replica->failure().find("version 2"), std::string::npos);
}

}  // namespace
}  // namespace motet::rsm::test
