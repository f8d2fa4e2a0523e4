// A founding never chooses among data. World checks that at each founding; here are the ways to one, and what is said.
#include "tests/seeds.h"
#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

void start(World& w, std::initializer_list<NodeId> nodes) {
    for (const NodeId node : nodes) w.start(node);
    w.run(seconds(20));
}

void expect_all_say(World& w, const char* words) {
    EXPECT_TRUE(w.origins.empty());
    for (const auto& [node, process] : w.processes) {
        EXPECT_TRUE(says(process->reason, words)) << "node " << node << ": " << process->reason;
        EXPECT_EQ(process->state, w.held[node]);
    }
}

void name_by_file(World& w, NodeId node) {
    std::filesystem::create_directory(w.directory(node));
    write_file(w.directory(node) / "found", "");
}

TEST(RsmFounding, DataThatDifferWaitUntilTheFounderIsNamed) {
    for (const bool durable : {true, false}) {
        World w(3, durable);
        w.held = {{2, {201}}, {3, {201}}};
        start(w, {1, 2, 3});
        expect_all_say(w, "different data (node 1 against nodes 2, 3); run \"motetctl rsm found");
        EXPECT_EQ(w[1].digests, 1U);
        w.visit(3);
        w.write(1, 1);
        EXPECT_EQ(w.founded, Commands{201});
        EXPECT_EQ(w[1].status.config.voters.size(), 3U) << "all that run vote from the first command on";
        w.expect_equal_states();
    }
}

TEST(RsmFounding, AWordThatWasNotActedOnEndsWithItsVisitor) {
    World w(3, false);
    w.held[1] = {101};
    w.split("baa");
    start(w, {1, 2, 3});
    w.visit(1);
    w.run(seconds(20));
    EXPECT_TRUE(says(w[1].reason, "no quorum")) << w[1].reason;
    w.visit(0);
    w.split("aaa");
    w.run(seconds(20));
    expect_all_say(w, "different data");
}

TEST(RsmFounding, AFileNamesTheFounderOnceSoANewDiskFoundsNothing) {
    World w(3, true);
    w.use_directories();
    name_by_file(w, 1);
    w.start(1);
    w.write(1, 1);
    EXPECT_FALSE(std::filesystem::exists(w.directory(1) / "found"));
    name_by_file(w, 1);
    const Status before = w[1].status;
    w.kill(1);
    start(w, {1, 2, 3});
    EXPECT_FALSE(std::filesystem::exists(w.directory(1) / "found")) << "beside a state the file does nothing";
    EXPECT_EQ(w[1].status.config.origin, before.config.origin);
    ASSERT_EQ(w[1].status.config.voters.size(), 3U);
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    w.wipe(1);
    start(w, {1});
    EXPECT_TRUE(w[1].replica->empty());
    start(w, {2, 3});
    w.expect_equal_states();
    EXPECT_EQ(w[1].digests, 0U) << "a newcomer's save is not called";
}

TEST(RsmFounding, AListOfOneComparesWithThoseThatItHears) {
    World w(3, true);
    w.held = {{2, {201}}, {3, {201}}};
    start(w, {2, 3});
    w.settings.nodes = {1};
    start(w, {1});
    expect_all_say(w, "different data (node 1 against nodes 2, 3)");
}

TEST(RsmFounding, AFounderWaitsWhoseDataAnotherMightNotRead) {
    World w(2, true);
    w.held[2] = {201};
    start(w, {1});
    w.settings.version = 1;
    start(w, {2});
    w.visit(2);
    w.run(seconds(20));
    EXPECT_TRUE(w.origins.empty() && says(w[2].reason, "node 1 has a lower version")) << w[2].reason;
}

TEST(RsmFounding, TwoThatAreNamedBothWait) {
    World w(3, true);
    w.use_directories();
    w.held = {{1, {101}}, {2, {201}}};
    name_by_file(w, 1), name_by_file(w, 2);
    start(w, {1, 2, 3});
    expect_all_say(w, "is named as the founder");
}

TEST(RsmFounding, OneThatIsNamedBesideAStateStopsAndKeepsItsData) {
    World w(3, true);
    w.use_directories();
    w.start_all();
    w.kill(3), w.wipe(3);
    w.held[3] = {301};
    name_by_file(w, 3);
    start(w, {3});
    EXPECT_TRUE(says(w[3].replica->failure(), "nothing to found")) << w[3].replica->failure();
    EXPECT_EQ(w[3].state, Commands{301});
}

TEST(RsmFounding, AReplicaThatDoesNotCompareGetsNoVoteAndIsWaitedFor) {
    World w(3, true);
    w.start(2), w.start(3);
    const Member other{1, 77};
    w.on_send = [](const Message& message) {
        const Report* report = std::get_if<Report>(&message.body);
        EXPECT_TRUE(report == nullptr || report->vote == 0);
        EXPECT_GT(encode(message).at(4), 8) << "such a replica reads the types up to this one";
    };
    for (const NodeId node : {2U, 3U}) w[node].inbox.emplace_back(std::vector{other, w[2].self, w[3].self});
    for (Term term = 1; term <= 100; ++term) {
        const Bytes stands = encode({7, 0, term, Report{.role = Role::candidate, .vote = 7, .nodes = {1, 2, 3}}});
        for (const NodeId node : {2U, 3U}) w[node].inbox.emplace_back(std::pair(other, stands));
        w.run(milliseconds(200));
    }
    expect_all_say(w, "libmotet-rsm on node 1 does not compare");
}

// One node loses its disk, with the application's data, at any moment. Or else somebody names founders at any moment.
void run_seed(std::uint64_t seed, unsigned& waited) {
    const NodeId machines = std::array{2U, 3U, 5U}[seed % 3];
    const bool durable = seed % 4 != 0;
    World w(machines, durable, seed);
    w.states_outlive = true;
    w.two_node = machines == 2;
    const auto any_node = [&] { return static_cast<NodeId>(w.random() % machines + 1); };
    const Commands usual = w.random() % 2 == 0 ? Commands{} : Commands{1001};
    for (const NodeId node : w.settings.nodes) w.held[node] = w.random() % 5 == 0 ? Commands{1000 + node} : usual;
    const NodeId forgetful = w.random() % 3 == 0 ? 0 : any_node();
    const auto load = [&] {
        for (auto& [node, process] : w.processes)
            if (!process->hung && w.random() % 50 == 0) process->write_command();
    };
    for (int fault = 0; fault < 16; ++fault) {
        const NodeId node = any_node();
        const bool runs = w.processes.contains(node);
        switch (w.random() % 8) {
            case 0: w.split(std::string(machines, 'a').replace(node - 1, 1, "b")); break;
            case 1: w.split(std::string(machines, 'a')); break;
            case 2: runs ? void(w[node].hung = !w[node].hung) : void(); break;
            case 3: runs&& durable ? w.kill(node) : void(); break;
            case 4:
                if (forgetful == 0) {
                    w.visit(w.founded ? 0 : node);
                    break;
                }
                if (w.processes.contains(forgetful)) w.kill(forgetful);
                w.wipe(forgetful);
                w.held[forgetful].clear();
                break;
            default:
                for (const NodeId each : w.settings.nodes)
                    if (!w.processes.contains(each)) w.start(each);
        }
        w.run(milliseconds(static_cast<std::int64_t>(w.random() % (w.random() % 2 == 0 ? 300 : 4000))), load);
    }
    w.visit(0);
    w.split(std::string(machines, 'a'));
    for (const NodeId node : w.settings.nodes) {
        if (!w.processes.contains(node)) w.start(node);
        w[node].hung = false;
    }
    if (!w.until([&] { return w.all_primary(); }, seconds(30))) {
        ++waited;
        for (const auto& [node, process] : w.processes)
            ASSERT_TRUE(says(process->reason, "different data")) << "node " << node << ": " << process->reason;
        ASSERT_FALSE(std::ranges::all_of(w.processes, [&](const auto& one) { return one.second->state == w[1].state; }));
        w.visit(any_node());
    }
    w.write(any_node(), 1);
    w.expect_equal_states();
}

TEST(RsmFounding, NoDataIsChosenAndNothingIsLostInAnyTiming) {
    const auto [first, count] = tests::chosen_seeds(200);
    unsigned waited = 0;
    for (std::uint64_t seed = first; seed < first + count && !HasFailure(); ++seed) {
        SCOPED_TRACE("SEED=" + std::to_string(seed));
        run_seed(seed, waited);
    }
    EXPECT_TRUE(HasFailure() || count < 100 || (waited > count / 10 && waited < count * 9 / 10)) << "both ways are reached";
}

}  // namespace
}  // namespace motet::rsm::test
