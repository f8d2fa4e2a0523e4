// Replicas on real directories that are damaged, torn and lost. The group keeps every acknowledged command, or says why it
// does not go on; and then there is a way out.
#include <algorithm>

#include "libs/rsm/backup.h"
#include "tests/seeds.h"
#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

namespace fs = std::filesystem;

std::size_t used(const std::string& file) { return file.find_last_not_of('\0') + 1; }

void zero_end_of_log(World& w, NodeId node, std::size_t bytes) {
    std::string log = read_file(w.directory(node) / "log");
    write_file(w.directory(node) / "log", log.replace(used(log) - bytes, bytes, bytes, '\0'));
}

// One file is lost, cut short, or has a bit or a block changed, often at its end.
void damage(World& w, NodeId node) {
    static constexpr const char* kFiles[] = {"log", "log", "log", "snapshot", "end"};
    const fs::path path = w.directory(node) / kFiles[w.random() % std::size(kFiles)];
    std::string file = read_file(path);
    const std::size_t size = used(file);
    if (size == 0) return;
    const std::size_t at = size - 1 - w.random() % (w.random() % 2 == 0 ? size : std::min<std::size_t>(size, 200));
    const std::size_t block = w.random() % 2 == 0 ? 512 : 4096, begin = at / block * block;
    switch (w.random() % 6) {
        case 0: return void(fs::remove(path));
        case 1: return w.wipe(node);
        case 2: file.resize(at); break;
        case 3: file[at] = static_cast<char>(file[at] ^ (1 << w.random() % 8)); break;
        default: file.replace(begin, block, std::min(block, file.size() - begin), w.random() % 2 == 0 ? '\0' : 'x');
    }
    write_file(path, file);
}

void restart_all(World& w) {
    w.split(std::string(w.settings.nodes.size(), 'a'));
    for (const NodeId node : w.settings.nodes) {
        if (w.processes.contains(node)) w.kill(node);
        w.start(node);
    }
}

// The figure is whether the group went on.
bool run_seed(std::uint64_t seed) {
    const auto machines = static_cast<NodeId>(seed % 4 + 2);
    World w(machines, true, seed);
    w.use_directories();
    w.settings.log_bytes = seed % 3 == 0 ? 1 << 20 : 4000;
    w.start_all();
    const auto load = [&] {
        for (auto& [node, process] : w.processes)
            if (w.random() % 10 == 0) process->write_command();
    };
    const bool beyond = w.random() % 3 == 0;
    const std::size_t most = beyond ? machines - 1 : std::max<NodeId>(1, (machines - 1) / 2);
    std::set<NodeId> damaged;
    for (int fault = 0; fault < 12; ++fault) {
        const auto node = static_cast<NodeId>(w.random() % machines + 1);
        const bool runs = w.processes.contains(node);
        switch (w.random() % 5) {
            case 0: w.split(std::string(machines, 'a').replace(node - 1, 1, w.random() % 2 == 0 ? "a" : "b")); break;
            case 1: runs ? void(w[node].dies_in_sync = true) : w.start(node); break;
            case 2: runs ? w.kill(node) : w.start(node); break;
            default:
                if (runs) w.kill(node);
                if (damaged.size() < most || damaged.contains(node)) damaged.insert(node), damage(w, node);
                w.start(node);
        }
        w.run(milliseconds(static_cast<std::int64_t>(w.random() % 1500)), load);
    }
    restart_all(w);
    if (w.until([&] { return w.all_primary(); }, seconds(30))) {
        w.write(1, 1);
        w.expect_equal_states();
        return true;
    }
    EXPECT_TRUE(beyond) << w[1].replica->obstacle();
    for (const auto& [node, process] : w.processes)
        EXPECT_TRUE(says(process->replica->obstacle(), "lost") || says(process->replica->obstacle(), "no leader"))
            << "node " << node << ": " << process->replica->obstacle() << process->replica->failure();
    return false;
}

TEST(RsmDamage, NothingIsForgottenInSilence) {
    const auto [first, count] = tests::chosen_seeds(100);
    std::uint64_t went_on = 0;
    for (std::uint64_t seed = first; seed < first + count && !HasFailure(); ++seed) {
        SCOPED_TRACE("SEED=" + std::to_string(seed));
        went_on += run_seed(seed) ? 1 : 0;
    }
    EXPECT_TRUE(count < 100 || (went_on > 0 && went_on < count)) << "both outcomes are reached";
}

class RsmDirectories : public testing::Test {
protected:
    // The last commands are on nodes 1 and 2 only. Then node 1 is cut off, and node 2 loses the end of its log.
    void lose_an_acknowledgement() {
        if (w.processes.empty()) w.start_all();
        w.kill(3);
        for (int i = 0; i < 5; ++i) w.write(1, 1);
        w.split("baa");
        w.kill(2);
        zero_end_of_log(w, 2, 150);
    }
    void SetUp() override { w.use_directories(); }
    void recover(NodeId node) {
        w.kill(node);
        write_file(w.directory(node) / "recover", "");
        w.start(node);
    }
    World w{3, true};
};

TEST_F(RsmDirectories, AReplicaWithoutTheEndOfItsLogHasNoVote) {
    lose_an_acknowledgement();
    w.start(2), w.start(3);
    w.run(seconds(20));
    EXPECT_FALSE(w[2].primary() || w[3].primary());
    using enum Seat::State;
    EXPECT_EQ(w[3].replica->seats(), (std::vector<Seat>{{1, silent}, {2, lost}, {3, heard}}));
    w.split("aaa");
    w.write(2, 1);
    w.expect_equal_states();
}

TEST_F(RsmDirectories, NorHasOneThatIsStartedFromABackup) {
    w.start_all();
    ASSERT_TRUE(back_up(w.directory(2), w.directory(4), w.random() | 1U));
    lose_an_acknowledgement();
    w.wipe(2);
    fs::rename(w.directory(4), w.directory(2));
    w.start(2), w.start(3);
    w.run(seconds(20));
    EXPECT_FALSE(w[2].primary() || w[3].primary());
    w.split("aaa");
    w.write(2, 1);
    w.expect_equal_states();
}

TEST_F(RsmDirectories, IfThatGoesUnnoticedTheReplicaThatKnowsBetterStops) {
    lose_an_acknowledgement();
    fs::remove(w.directory(2) / "end");
    w.start(2), w.start(3);
    ASSERT_TRUE(w.until([&] { return w[2].primary(); }));
    w.split("aaa");
    w.order.clear();
    w.write(2, 5);
    w.run(seconds(5));
    EXPECT_TRUE(says(w[1].replica->failure(), "Keep this directory")) << w[1].replica->failure();
}

TEST_F(RsmDirectories, AfterTheLossOfMostOneGoesOnWhenItIsTold) {
    w.start_all();
    w.write(1, 5);
    const Status before = w[1].status;
    for (const NodeId node : {2U, 3U}) w.kill(node), w.wipe(node), w.start(node);
    w.run(seconds(10));
    EXPECT_TRUE(says(w[1].replica->obstacle(), "lost on nodes 2, 3; rsm_overview(3)")) << w[1].replica->obstacle();
    recover(1);
    w.write(1, 1);
    EXPECT_FALSE(fs::exists(w.directory(1) / "recover"));
    EXPECT_GT(w[1].status.token, before.token);
    EXPECT_GT(w[1].status.config.generation, before.config.generation);
    w.run(milliseconds(200));  // node 1 needs nobody for a write, so the others may not have heard it yet
    for (const NodeId node : {2U, 3U}) {
        EXPECT_TRUE(says(w[node].replica->failure(), "move the directory aside")) << "it has taken a copy meanwhile";
        w.kill(node), w.wipe(node), w.start(node);
    }
    w.run(seconds(5));
    w.kill(1);
    w.write(2, 1);
    w.expect_equal_states();
}

TEST_F(RsmDirectories, WhatCanBeReadOfADamagedLogIsRecovered) {
    w.start_all();
    for (int i = 0; i < 5; ++i) w.write(1, 1);
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    w.start(1), w.kill(1);  // the log is written anew
    zero_end_of_log(w, 1, 4);
    const std::string log = read_file(w.directory(1) / "log");
    write_file(w.directory(1) / "recover", "");
    w.start(1);
    ASSERT_TRUE(w.until([&] { return w[1].primary(); }));
    EXPECT_EQ(w[1].state.size(), 4U);
    EXPECT_TRUE(read_file(w.directory(1) / "damaged/log") == log);
}

TEST_F(RsmDirectories, ReplicasOfTheOldStateStopWhenTheyHearTheRecoveredOne) {
    w.start_all();
    w.split("baa");
    recover(1);
    ASSERT_TRUE(w.until([&] { return w[1].primary() && w[2].primary(); }));
    w.split("aaa");
    w.run(seconds(5));
    EXPECT_EQ(w[1].replica->failure(), "");
    for (const NodeId node : {2U, 3U}) EXPECT_TRUE(says(w[node].replica->failure(), "leads a later state"));
}

// Otherwise the follower, which has applied both, would take the pair for whole while the leader went on alone.
TEST(RsmPair, TheLeaderDoesNotActOnAChoiceOfNodesThatALaterOneHasOutdated) {
    World w(2, true);
    w.start_all();
    ASSERT_TRUE(w[1].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{1})));
    w.on_send = [&w](const Message& message) { w[1].hung = w[1].hung || std::holds_alternative<Append>(message.body); };
    w.run(milliseconds(200));
    w.on_send = {};
    w[2].hung = true;
    w[1].hung = false;
    ASSERT_TRUE(w[1].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{1, 2})));
    const auto inbox = std::exchange(w[1].inbox, {});
    w.run(milliseconds(100));
    w[1].inbox = inbox;
    w.run(seconds(1));
    EXPECT_EQ(w[1].status.config.voters.size(), 2U);
}

TEST_F(RsmDirectories, AGroupThatWorksIsNotRecovered) {
    w.start_all();
    recover(3);
    w.run(seconds(10));
    EXPECT_TRUE(says(w[3].replica->failure(), "nothing to recover")) << w[3].replica->failure();
    w.write(1, 1);
}

TEST_F(RsmDirectories, ARestartSavesNothingBeforeItHasAppliedItsLog) {
    w.start_all();
    w.write(1, 30'000);
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    w.wipe(3);
    w.settings.log_bytes = 2'000'000;
    for (const NodeId node : {1U, 2U, 3U}) w.start(node);
    w.run(seconds(10), [this] {
        for (const NodeId node : {1U, 2U}) ASSERT_TRUE(w[node].saves == 0 || w[node].state.size() == 30'000);
    });
    w.expect_equal_states();
}

TEST_F(RsmDirectories, EarlierDamageIsNotOverwritten) {
    w.start_all();
    for (const char* text : {"first", "second"}) {
        w.kill(2);
        write_file(w.directory(2) / "log", text);
        w.start(2);
    }
    EXPECT_EQ(read_file(w.directory(2) / "damaged/log") + read_file(w.directory(2) / "damaged/2/log"), "firstsecond");
}

TEST_F(RsmDirectories, ASnapshotInALaterLayoutIsRefused) {
    for (const bool agreed_layout : {false, true}) {
        World later(3, true);
        later.use_directories();
        later.saves_agreed_layout = agreed_layout;
        later.settings.log_bytes = 2000;
        later.settings.version = 1;
        later.start_all();
        later.kill(3);
        later.settings.version = 2;
        for (const NodeId node : {1U, 2U}) later.kill(node), later.start(node);
        later.write(1, 100);
        later.settings.version = 1;
        later.start(3);
        later.run(seconds(10));
        EXPECT_EQ(says(later[3].replica->failure(), "written by version 2"), !agreed_layout);
        EXPECT_EQ(later[3].state.size(), agreed_layout ? 100U : 0U);
    }
}

}  // namespace
}  // namespace motet::rsm::test
