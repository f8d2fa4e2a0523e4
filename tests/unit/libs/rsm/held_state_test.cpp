// What an application holds when its replica starts, as one with a database does, counts only at the founding.
#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

void expect_everywhere(World& w, const Commands& expected) {
    w.run(seconds(5));
    for (const auto& [node, process] : w.processes) EXPECT_EQ(process->state, expected) << "node " << node;
}

// Stored directories that have a log and no snapshot, with the commands 101 and 102.
void write_logs_without_snapshot(World& w) {
    w.use_directories();
    w.founded_without_snapshot = true;
    Config config{.origin = 7, .generation = 1, .durable = true, .voters = {}};
    for (const NodeId node : w.settings.nodes) config.voters.push_back({node, node});
    Log log;
    log.put(1, {.term = 1, .kind = Kind::config, .data = encoded(config)});
    for (const std::uint64_t command : {101U, 102U}) {
        Entry entry{.term = 1, .data = {}};
        Writer(entry.data).u64(command);
        log.put(log.last() + 1, entry);
    }
    for (const NodeId node : w.settings.nodes) {
        Store store;
        Stored stored;
        ASSERT_EQ(store.open(w.directory(node), node, stored), Store::Opened::ok);
        ASSERT_TRUE(store.rewrite({node, 1, 1}, log, 0));
    }
}

TEST(RsmHeldState, TheFoundersStateBecomesEverybodysAndOutlivesRestartsAndLosses) {
    for (const bool durable : {true, false}) {
        World w(3, durable);
        w.states_outlive = true;
        w.held = {{1, {101}}, {2, {202, 203}}, {3, {303}}};
        w.visit(2);
        w.start_all();
        w.visit(0);
        Commands expected = w.held[2];
        w.write(2, 1);
        expected.push_back(1);
        expect_everywhere(w, expected);
        for (const NodeId node : {1U, 2U, 3U}) {
            w.kill(node);
            if (node == 2) w.wipe(node);
            w.start(node);
            expect_everywhere(w, expected);
        }
    }
}

TEST(RsmHeldState, AFounderTakesNoRequestUntilAMajorityHasItsState) {
    World w(3, true);
    w.on_send = [&w](const Message& message) {
        if (std::holds_alternative<Append>(message.body)) w[2].hung = w[3].hung = true;
    };
    for (const NodeId node : {1U, 2U, 3U}) w.start(node);
    w.run(seconds(10), [&w] { ASSERT_FALSE(w[1].primary()); });
    ASSERT_FALSE(w[1].replica->empty());
    w.on_send = {};
    w.kill(1), w.start(1);
    w[2].hung = w[3].hung = false;
    w.write(2, 1);
    w.expect_equal_states();
}

TEST(RsmHeldState, EqualDataIsFoundedInTheLayoutOfTheLowestVersion) {
    World w(3, true);
    w.use_directories();
    for (const NodeId node : {1U, 2U, 3U}) {
        w.settings.version = node == 3 ? 1 : 2;
        w.start(node);
    }
    w.write(3, 1);
    w.expect_equal_states();
}

TEST(RsmHeldState, ALogWithoutASnapshotIsReplayedOnce) {
    World w(3, true);
    write_logs_without_snapshot(w);
    w.states_outlive = true;
    w.start_all();
    expect_everywhere(w, {101, 102});
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    w.start_all();
    expect_everywhere(w, {101, 102});
}

TEST(RsmHeldState, ANewcomerTakesASnapshotThoughTheLeaderHasTheWholeLog) {
    World w(3, true);
    write_logs_without_snapshot(w);
    w.states_outlive = true;
    w.start_all();
    expect_everywhere(w, {101, 102});
    w.kill(3), w.wipe(3), w.start(3);
    expect_everywhere(w, {101, 102});
}

// Nothing can be committed without the newcomer, so there is no snapshot to wait for.
TEST(RsmHeldState, TheNewcomerOfAPairTakesALogThatNobodyHasApplied) {
    World w(2, true);
    write_logs_without_snapshot(w);
    w.wipe(2);
    w.start_all();
    expect_everywhere(w, {101, 102});
}

TEST(RsmHeldState, TheLeaderIsTheLastToSave) {
    World w(3, true);
    w.settings.log_bytes = 20'000;
    w.start_all();
    ASSERT_EQ(w.leader(), 1U);
    for (auto& [node, process] : w.processes) process->saves = 0;
    for (int i = 0; i < 1000 && w[1].saves == 0; ++i) w.write(1, 1);
    EXPECT_EQ(w[1].saves, 1U);
    EXPECT_GE(w[2].saves, 1U);
    EXPECT_GE(w[3].saves, 1U);
}

}  // namespace
}  // namespace motet::rsm::test
