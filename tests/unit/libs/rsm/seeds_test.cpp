// Faults by chance under load; World checks the promises at every step.
#include <algorithm>

#include "tests/seeds.h"
#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

// Brings everybody back, and waits until each replica that is to vote does.
void mend(World& w, NodeId machines) {
    w.split(std::string(machines, 'a'));
    for (NodeId node = 1; node <= machines; ++node) {
        if (!w.processes.contains(node)) w.start(node);
        w[node].hung = w[node].dies_in_sync = false;
    }
    ASSERT_TRUE(w.until([&] { return w.all_primary(); }, seconds(120))) << "no progress";
    w.run(seconds(6));
}

void run_seed(std::uint64_t seed) {
    const NodeId machines = seed % 2 == 0 ? 3 : 5;
    const bool durable = seed % 3 != 0;
    World w(machines, durable, seed);
    w.settings.log_bytes = seed % 5 == 0 ? 1 << 20 : 2000;
    w.settings.request_timeout = seconds(seed % 7 == 0 ? 1 : 30);
    w.reuse_pids = seed % 4 == 0;
    w.states_outlive = true;
    w.start_all();
    const auto load = [&] {
        for (auto& [node, process] : w.processes)
            if (!process->hung && w.random() % 20 == 0)
                w.random() % 3 == 0 || (node == 1 && seed % 13 < 6) ? void(process->barrier())
                                                                    : void(process->write_command());
    };
    for (int round = 0; round < 2 && !testing::Test::HasFailure(); ++round) {
        // The promise needs a majority that keeps its memory: one replica loses it in a round, or the voters change.
        const bool changes_voters = durable && w.random() % 3 == 0;
        const auto forgetful = static_cast<NodeId>(changes_voters ? 0 : w.random() % machines + 1);
        for (int fault = 0; fault < 14; ++fault) {
            const auto node = static_cast<NodeId>(w.random() % 2 == 0 ? w.leader() : w.random() % machines + 1);
            const bool may_die = durable || node == forgetful, runs = w.processes.contains(node);
            std::string sides;
            std::vector<NodeId> some;
            for (NodeId each = 1; each <= machines; ++each) {
                sides += static_cast<char>('a' + w.random() % 5 / 2);
                if (each == node || w.random() % 3 != 0) some.push_back(each);
            }
            switch (w.random() % 9) {
                case 0: w.split(sides); break;
                case 1: w.split(std::string(machines, 'a').replace(node - 1, 1, "b")); break;
                case 2: w.split(std::string(machines, 'a')); break;
                case 3: runs ? void(w[node].hung = !w[node].hung) : void(); break;
                case 4: runs&& may_die ? w.kill(node, !w.reuse_pids && w.random() % 3 == 0) : void(); break;
                case 5: runs&& may_die ? void(w[node].dies_in_sync = true) : void(); break;
                case 6: runs&& changes_voters ? void(w[node].replica->submit(Kind::nodes, encoded(some))) : void(); break;
                default:
                    for (NodeId each = 1; each <= machines; ++each) {
                        if (w.processes.contains(each)) continue;
                        if (each == forgetful) w.wipe(each);
                        w.start(each);
                    }
            }
            w.run(milliseconds(static_cast<std::int64_t>(w.random() % (w.random() % 2 == 0 ? 150 : 3000))), load);
        }
        mend(w, machines);
        if (testing::Test::HasFailure()) return;
        ASSERT_TRUE(w.until([&] {
            return w[1].replica->submit(Kind::nodes, encoded(w.settings.nodes)).has_value() && (w.run(seconds(1)), true);
        }));
        w.write(1, 1);
        ASSERT_TRUE(w.until([&] { return w[1].status.config.voters.size() == machines; }));
        w.run(seconds(1));
        w.expect_equal_states();
    }
}

TEST(RsmSeeds, ThePromisesHold) {
    const auto [first, count] = tests::chosen_seeds(200);
    for (std::uint64_t seed = first; seed < first + count && !HasFailure(); ++seed) {
        SCOPED_TRACE("SEED=" + std::to_string(seed));
        run_seed(seed);
    }
}

// Whatever a member sends, a replica goes on or stops in order.
TEST(RsmSeeds, DamagedMessagesCrashNobody) {
    const std::vector<Entry> entries = {{5, Kind::config, 0, 0, encoded(Config{1, 0, 0, false, {{1, 1}}})},
                                        {5, Kind::barrier, 1, 1, {}}};
    const Body bodies[] = {Report{},
                           Propose{1, entries},
                           Append{0, 0, 2, false, entries},
                           Fetch{},
                           FetchSnapshot{},
                           Piece{},
                           AppendHeard{{0, 0, 2, false, entries}},
                           Probe{},
                           Echo{},
                           Found{}};
    std::mt19937_64 random(1);
    for (int round = 0; round < 100; ++round) {
        World w(1, true, random());
        w.start(1);
        w[1].inbox.emplace_back(std::vector<Member>{w[1].self, {2, 1}});
        for (int i = 0; i < 200; ++i) {
            Bytes bytes = encode({7, 0, Term{1} << 40, bodies[random() % std::size(bodies)]});
            for (auto changes = random() % 3; changes > 0; --changes)
                bytes[random() % bytes.size()] = static_cast<std::uint8_t>(random() % 2 != 0 ? random() : random() % 3);
            if (random() % 8 == 0) bytes.resize(random() % bytes.size());
            const auto message = decode_message(bytes);
            // The test's own application takes only its numbers.
            const auto* append = message ? std::get_if<Append>(&message->body) : nullptr;
            if (message && append == nullptr) append = std::get_if<AppendHeard>(&message->body);
            if (append != nullptr && std::ranges::count(append->entries, Kind::command, &Entry::kind) != 0) continue;
            w[1].inbox.emplace_back(std::pair(Member{2, 1}, bytes));
            w.leaders.clear();
            if (message && std::holds_alternative<Propose>(message->body)) continue;
            w.run(milliseconds(10));
        }
    }
}

}  // namespace
}  // namespace motet::rsm::test
