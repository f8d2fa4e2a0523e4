// How a replica comes by its state: it founds one, takes a snapshot, or is recovered. A state is founded once, a damaged
// snapshot is replaced, and a recovery ends whole in any timing.
#include <algorithm>
#include <utility>

#include "tests/seeds.h"
#include "tests/unit/libs/rsm/world.h"

namespace motet::rsm::test {
namespace {

// A group that has begun on one node, and has grown to three or five.
class GrownGroup {
public:
    GrownGroup(std::uint64_t seed, bool durable)
        : w_(seed % 2 == 0 ? 3 : 5, durable, seed), all_(w_.settings.nodes), founder_(any_node()) {
        if (durable) w_.use_directories();
        w_.settings.log_bytes = 2000;
        w_.reuse_pids = seed % 5 == 0;
        for (const NodeId node : shuffled()) {
            for (auto& [other, process] : w_.processes) process->hung = one_in(3);
            node == founder_ ? start_founder() : w_.start(node);
            pause();
            for (auto& [other, process] : w_.processes) process->hung = false;
            pause();
        }
        EXPECT_TRUE(w_.until([this] { return w_[founder_].replica->submit(Kind::nodes, encoded(all_)).has_value(); }));
        expect_whole();
        EXPECT_EQ(w_.origins.size(), 1U) << "two states were founded on the first day";
    }

    // The others are busy meanwhile, or have just started too.
    void wipe_founder() {
        lose(founder_);
        for (auto& [node, process] : w_.processes) process->hung = !one_in(4);
        // At a boot the founder's engine is alone in its ring at first.
        const bool boots = one_in(2);
        if (boots) w_.split(std::string(all_.size(), 'a').replace(founder_ - 1, 1, "b"));
        start_founder();
        if (boots) {
            w_.run(w_.settings.timeout * (one_in(2) ? 5 : 1) / 2);
            w_.split(std::string(all_.size(), 'a'));
        }
        pause();
        for (const NodeId node : shuffled()) {
            if (node != founder_ && w_.settings.durable && one_in(4)) restart(node);
            w_[node].hung = false;
            pause();
        }
        expect_whole();
        EXPECT_EQ(w_.origins.size(), 1U) << "a second state was founded";
    }

    // Where quorum does not keep the parts apart.
    void cut_off_and_wipe_founder() {
        w_.two_node = true;
        w_.on_send = [](const Message& message) {
            const Report* report = std::get_if<Report>(&message.body);
            EXPECT_TRUE(report == nullptr || report->generation == 0) << "only a recovered state has one";
        };
        lose(founder_);
        w_.split(std::string(all_.size(), 'a').replace(founder_ - 1, 1, "b"));
        start_founder();
        Process& second = w_[founder_];
        second.apart = true;
        ASSERT_TRUE(w_.until([&] { return second.write_command().has_value(); }));
        if (one_in(2)) second.replica->submit(Kind::nodes, encoded(all_));
        pause();
        w_.split(std::string(all_.size(), 'a'));
        for (const NodeId node : shuffled()) {
            if (one_in(2)) second.replica->submit(Kind::nodes, encoded(all_));
            if (node != founder_ && w_.settings.durable && one_in(2)) restart(node);
            pause();
        }
        w_.run(seconds(1));
        for (const auto& [node, process] : w_.processes) {
            ASSERT_EQ(process->replica->failure(), "") << "node " << node;
            EXPECT_TRUE(says(process->reason, "another state")) << "node " << node << ": " << process->reason;
        }
        w_.write(founder_ % 3 + 1, 1);
        w_.two_node = false;
        wipe_founder();
    }

    void damage_donors() {
        const NodeId newcomer = any_node();
        w_.write(any_node(), 60);
        lose(newcomer);
        w_.write(newcomer % 3 + 1, 1);
        std::map<NodeId, std::pair<std::string, std::string>> files;  // sound and damaged
        for (const auto& [node, process] : w_.processes)
            if (const std::string sound = read_file(snapshot(node)); !sound.empty() && !one_in(4))
                write_file(snapshot(node), (files[node] = {sound, damaged(sound)}).second);
        unsigned pieces = 0;
        std::map<Identity, unsigned> pieces_of;
        w_.on_send = [&](const Message& message) {
            if (std::holds_alternative<Piece>(message.body)) ++pieces, ++pieces_of[message.from];
        };
        w_.start(newcomer);
        expect_whole();
        w_.on_send = {};
        for (const auto& [donor, count] : pieces_of) EXPECT_LE(count, 2U) << "a snapshot is one piece; the second is sound";
        EXPECT_EQ(says(w_[newcomer].reasons, "has failed its check"), pieces > 1) << w_[newcomer].reasons;
        repairs += pieces > 1 ? 1 : 0;
        // A file that nobody has asked for would be found at the next start, on more nodes than may lose theirs.
        for (const auto& [node, file] : files)
            if (read_file(snapshot(node)) == file.second) write_file(snapshot(node), file.first);
    }

    // The emptied replicas start before, with or after the chosen one, which may first start without the file `recover`.
    void recover() {
        const NodeId chosen = any_node();
        for (const NodeId node : all_) node == chosen ? w_.kill(node) : lose(node);
        const bool forgotten = one_in(3);
        if (!forgotten) write_file(w_.directory(chosen) / "recover", "");
        for (const NodeId node : shuffled()) w_.start(node), pause();
        if (forgotten) {
            write_file(w_.directory(chosen) / "recover", "");
            restart(chosen);
        }
        expect_whole();
        w_.origins = {w_[chosen].status.config.origin};
    }

    bool one_in(unsigned count) { return w_.random() % count == 0; }

    unsigned repairs = 0;

private:
    NodeId any_node() { return all_[w_.random() % all_.size()]; }
    std::filesystem::path snapshot(NodeId node) const { return w_.directory(node) / "snapshot"; }
    void lose(NodeId node) { w_.kill(node), w_.wipe(node); }
    void restart(NodeId node) { w_.kill(node), w_.start(node); }

    std::vector<NodeId> shuffled() {
        std::vector<NodeId> nodes = all_;
        std::ranges::shuffle(nodes, w_.random);
        return nodes;
    }

    std::string damaged(std::string file) {
        const std::size_t at = w_.random() % file.size();
        if (one_in(3)) return file.substr(0, at);
        file[at] = static_cast<char>(~file[at]);
        return file;
    }

    // With the options of its first day.
    void start_founder() {
        w_.settings.nodes = {founder_};
        w_.start(founder_);
        w_.settings.nodes = all_;
    }

    // Under load, and often far shorter than a heartbeat.
    void pause() {
        w_.run(milliseconds(static_cast<std::int64_t>(w_.random() % (one_in(2) ? 100 : 3000))), [this] {
            for (auto& [node, process] : w_.processes)
                if (!process->hung && one_in(50)) one_in(2) ? void(process->barrier()) : void(process->write_command());
        });
    }

    void expect_whole() {
        const auto all_vote = [this](const auto& one) {
            const std::vector<Seat> seats = one.second->replica->seats();
            return one.second->status.config.voters.size() == all_.size() &&
                   std::ranges::count(seats, Seat::State::heard, &Seat::state) == std::ssize(all_);
        };
        const bool whole = w_.until([&] { return w_.all_primary() && std::ranges::all_of(w_.processes, all_vote); });
        for (const auto& [node, process] : w_.processes)
            EXPECT_TRUE(whole) << "node " << node << ": " << process->replica->obstacle() << process->replica->failure();
        if (!whole) return;
        w_.write(any_node(), 1);
        w_.run(seconds(1));
        w_.expect_equal_states();
        for (const auto& [node, process] : w_.processes) EXPECT_FALSE(says(process->reason, "another state"));
    }

    World w_;
    const std::vector<NodeId> all_;
    const NodeId founder_;
};

void for_seeds(const std::function<void(std::uint64_t)>& run) {
    const auto [first, count] = tests::chosen_seeds(42);
    for (std::uint64_t seed = first; seed < first + count && !testing::Test::HasFailure(); ++seed) {
        SCOPED_TRACE("SEED=" + std::to_string(seed));
        run(seed);
    }
}

TEST(RsmBeginnings, AWipedFounderTakesTheState) {
    for_seeds([](std::uint64_t seed) { GrownGroup(seed, seed % 3 != 0).wipe_founder(); });
}

TEST(RsmBeginnings, AFounderThatWasCutOffStopsNobodyAndAllReportIt) {
    for_seeds([](std::uint64_t seed) { GrownGroup(seed, seed % 3 != 0).cut_off_and_wipe_founder(); });
}

TEST(RsmBeginnings, ADamagedSnapshotIsReplaced) {
    unsigned runs = 0, repairs = 0;
    for_seeds([&](std::uint64_t seed) {
        GrownGroup group(seed, true);
        group.damage_donors();
        ++runs;
        repairs += group.repairs;
    });
    EXPECT_TRUE(runs < 20 || repairs > runs / 4) << "damaged snapshots are reached";
}

TEST(RsmBeginnings, ARecoveryEndsWholeInAnyTiming) {
    for_seeds([](std::uint64_t seed) {
        GrownGroup group(seed, true);
        for (int round = 0; round < 2 && !HasFailure(); ++round) group.recover();
        if (!HasFailure() && group.one_in(2)) group.wipe_founder();
    });
}

TEST(RsmBeginnings, AFounderThatTheStateHasDroppedWaitsUntilItIsNamed) {
    World w(3, true);
    w.start_all();
    ASSERT_TRUE(w[1].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{2, 3})));
    w.run(seconds(5));
    w.kill(1), w.wipe(1);
    w[2].hung = w[3].hung = true;
    w.settings.nodes = {1};
    w.start(1);
    w.run(seconds(10));
    EXPECT_TRUE(says(w[1].reason, "member on node 2 does not answer")) << w[1].reason;
    w[2].hung = w[3].hung = false;
    w.run(seconds(10));
    EXPECT_TRUE(says(w[1].reason, "node 2 has one that does not name this node")) << w[1].reason;
    ASSERT_TRUE(w[2].replica->submit(Kind::nodes, encoded(std::vector<NodeId>{1, 2, 3})));
    w.write(1, 1);
    EXPECT_EQ(w.origins.size(), 1U);
}

// Node 2 lists all three, and has the vote of node 1, which lists only itself and still waits to hear node 3.
TEST(RsmBeginnings, TwoFoundersOfTheFirstDayFoundOneState) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        World w(3, true, seed);
        w.start(2), w.start(3);
        w.run(seconds(10));
        w[3].hung = true;
        w.settings.nodes = {1};
        w.start(1);
        w.run(milliseconds(200));
        std::swap(w[2].hung, w[3].hung);
        w.run(milliseconds(100));
        w[2].hung = false;
        w.write(1, 1);
        w.run(seconds(5));
        EXPECT_EQ(w.origins.size(), 1U);
        w.expect_equal_states();
    }
}

// A replica without a directory asks for a snapshot while there is no leader.
TEST(RsmBeginnings, AReplicaThatIsAboutToRecoverHandsOutNothing) {
    World w(3, true);
    w.use_directories();
    w.settings.log_bytes = 2000;
    w.start_all();
    w.write(1, 100);
    for (const NodeId node : {1U, 2U, 3U}) w.kill(node);
    write_file(w.directory(1) / "recover", "");
    w.settings.durable = false;
    w.start(2);
    w.settings.durable = true;
    w.start(1);
    w.run(seconds(1));
    w.kill(1), w.start(1);  // so that node 2 has waited long enough to ask before the recovery is through
    w.write(2, 1);
    w.expect_equal_states();
}

TEST(RsmBeginnings, NothingIsFoundedBesideFilesThatWereSetAside) {
    World w(2, true);
    w.settings.damaged = true;
    w.start(2);
    w.settings.damaged = false;
    w.settings.nodes = {1};
    w.start(1);
    w.run(seconds(20));
    EXPECT_TRUE(w.origins.empty());
    EXPECT_TRUE(says(w[1].reason, "damaged files")) << w[1].reason;
}

// Its own disk may be the bad one, so that no snapshot ever passes.
TEST(RsmBeginnings, AReplicaWhoseSnapshotsAllFailSaysSoTriesEachDonorAndSlowsDown) {
    World w(3, true);
    w.use_directories();
    w.settings.log_bytes = 2000;
    w.start_all();
    w.write(1, 100);
    w.kill(3), w.wipe(3), w.start(3);
    unsigned pieces = 0;
    w.on_send = [&](const Message& message) { pieces += std::holds_alternative<Piece>(message.body) ? 1 : 0; };
    w[3].spoils_received = true;
    w.run(seconds(300));
    EXPECT_LT(pieces, 20U);
    EXPECT_TRUE(says(w[3].reason, "has failed its check")) << w[3].reason;
    EXPECT_TRUE(says(w[3].reasons, "from node 1") && says(w[3].reasons, "from node 2")) << w[3].reasons;
    w[3].spoils_received = false;
    w.expect_equal_states();
    EXPECT_EQ(w[3].reason, "");
}

// Nothing is written meanwhile, so the sound snapshot has the index of the damaged one.
TEST(RsmBeginnings, ADonorReplacesItsOwnFileAndSaysSoForAWhile) {
    World w(1, true);
    w.use_directories();
    w.settings.log_bytes = 2000;
    w.start_all();
    w.write(1, 20'000);
    w.start(2);
    w.expect_equal_states();
    w.kill(2), w.wipe(2);
    const std::string sound = read_file(w.directory(1) / "snapshot");
    ASSERT_GT(sound.size(), 128U << 10) << "several pieces";
    write_file(w.directory(1) / "snapshot", std::string(sound).replace(1000, 4, "rust"));
    w.start(2);
    w.expect_equal_states();
    EXPECT_TRUE(read_file(w.directory(1) / "snapshot") == sound);
    EXPECT_TRUE(says(w[1].reason, "was damaged")) << w[1].reason;
    w.run(seconds(40));
    EXPECT_EQ(w[1].reason + w[2].reason, "");
}

}  // namespace
}  // namespace motet::rsm::test
