// A directory after a power cut, and after damage: what is read is what was written, or it is set aside.
#include "libs/rsm/store.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <random>

#include "libs/rsm/backup.h"

namespace motet::rsm {
namespace {

namespace fs = std::filesystem;

class RsmStore : public testing::Test {
protected:
    static constexpr Identity kFirst = 11, kFresh = 13;

    // A snapshot at 2; then entries 3 to 5, each in a frame of its own.
    void SetUp() override {
        Store store;
        Stored stored;
        ASSERT_EQ(store.open(path, kFirst, stored), Store::Opened::ok);
        const Checkpoint checkpoint{2, 1, {1, 1, 0, true, {{1, kFirst}}}, {1}};
        ASSERT_TRUE(store.save(checkpoint, [](rsm_out& to) { return to.write(as_bytes("state")); }));
        ASSERT_TRUE(store.rewrite({kFirst, 7, 9}, Log(checkpoint), 2));
        for (Index index = 3; index <= 5; ++index) {
            last_frame = without_zeros(read("log")).size();
            store.write(index, entry(index));
            ASSERT_TRUE(store.sync());
        }
        log = without_zeros(read("log"));
        snapshot = read("snapshot");
    }
    void TearDown() override { fs::remove_all(path); }

    static Entry entry(Index index) { return {7, Kind::command, 1, index, Bytes(3, static_cast<std::uint8_t>(index))}; }
    static std::string without_zeros(const std::string& text) { return text.substr(0, text.find_last_not_of('\0') + 1); }
    std::string read(const char* name) const {
        std::ostringstream text;
        text << std::ifstream(path / name, std::ios::binary).rdbuf();
        return text.str();
    }
    // The last index that is found in these files; 0 if they are taken for damaged.
    Index opened(const std::string& log_bytes, const std::string& snapshot_bytes) {
        fs::remove_all(path);
        fs::create_directory(path);
        if (!log_bytes.empty()) std::ofstream(path / "log", std::ios::binary) << log_bytes;
        if (!snapshot_bytes.empty()) std::ofstream(path / "snapshot", std::ios::binary) << snapshot_bytes;
        Store store;
        Stored stored;
        EXPECT_EQ(store.open(path, kFresh, stored), Store::Opened::ok) << store.error();
        EXPECT_EQ(stored.promise.identity, store.damaged() ? kFresh : kFirst);
        EXPECT_EQ(store.damaged(), stored.log.last() == 0);
        for (Index index = stored.log.base() + 1; index <= stored.log.last(); ++index)
            EXPECT_EQ(stored.log.at(index), entry(index));
        return stored.log.last();
    }

    // In memory where that is possible: each case syncs several times.
    const fs::path path =
        (fs::is_directory("/dev/shm") ? "/dev/shm" : fs::temp_directory_path()) / ("motet-rsm-" + std::to_string(getpid()));
    std::string log, snapshot;
    std::size_t last_frame = 0;
};

TEST_F(RsmStore, GivesBackWhatWasSynced) {
    Store store;
    Stored stored;
    ASSERT_EQ(store.open(path, kFresh, stored), Store::Opened::ok);
    EXPECT_EQ(std::tuple(stored.promise.identity, stored.promise.term, stored.promise.vote, stored.log.last()),
              std::tuple(kFirst, 7U, 9U, 5U));
    Bytes state(5), more(1);
    rsm_in in = store.state();
    EXPECT_TRUE(in.read(state) && as_text(state) == "state");
    EXPECT_FALSE(in.read(more));
}

TEST_F(RsmStore, ATornTailIsCutOff) {
    for (std::size_t size = last_frame; size < log.size(); ++size) {
        EXPECT_EQ(opened(log.substr(0, size), snapshot), 4U) << size;
        EXPECT_EQ(
            opened(std::string(log).replace(last_frame, size - last_frame + 1, size - last_frame + 1, '\0'), snapshot), 4U)
            << size;
    }
}

TEST_F(RsmStore, AnyOtherChangedByteIsDamage) {
    const auto flipped = [](std::string bytes, std::size_t at) {
        return bytes[at] = static_cast<char>(bytes[at] ^ 0x10), bytes;
    };
    for (std::size_t at = 0; at < last_frame; ++at) EXPECT_EQ(opened(flipped(log, at), snapshot), 0U) << at;
    for (std::size_t at = 0; at < snapshot.size(); at += 5) EXPECT_EQ(opened(log, flipped(snapshot, at)), 0U) << at;
    EXPECT_EQ(opened("", snapshot), 0U);
    EXPECT_EQ(opened(log, ""), 0U);
    EXPECT_EQ(read("damaged/log"), log);
}

TEST_F(RsmStore, SoIsWhatNoReplicaWritesThoughItsChecksumIsRight) {
    const auto after = [&](const std::function<bool(Store&, Stored&)>& write) {
        EXPECT_EQ(opened(log, snapshot), 5U);
        Store store;
        Stored stored;
        EXPECT_TRUE(store.open(path, kFresh, stored) == Store::Opened::ok && write(store, stored));
        return opened(read("log"), read("snapshot"));
    };
    const auto last_index = [](Store& store, Stored& stored) {
        stored.snapshot.index = UINT64_MAX;
        return store.save(stored.snapshot, [](rsm_out&) { return true; });
    };
    const auto no_identity = [](Store& store, Stored&) {
        store.write(Promise{});
        return store.sync();
    };
    EXPECT_EQ(after(last_index), 0U);
    EXPECT_EQ(after(no_identity), 0U);
}

TEST_F(RsmStore, ALogThatIsOlderThanTheSnapshotCountsWhereItContinuesIt) {
    for (const auto& [term, last] : {std::pair<Term, Index>{7, 5}, {8, 4}}) {
        ASSERT_EQ(opened(log, snapshot), 5U);
        Store store;
        Stored stored;
        ASSERT_EQ(store.open(path, kFresh, stored), Store::Opened::ok);
        ASSERT_TRUE(store.save({4, term, stored.snapshot.config, {1}}, [](rsm_out&) { return true; }));
        EXPECT_EQ(opened(read("log"), read("snapshot")), last);
    }
}

TEST_F(RsmStore, InspectingChangesNothingAndFindsWhatARecoveryWould) {
    Stored stored;
    EXPECT_EQ(Store().inspect(path, stored), Store::Read::whole);
    EXPECT_EQ(stored.log.last(), 5U);
    const std::string cut = log.substr(0, log.size() - 1);
    std::ofstream(path / "log", std::ios::binary) << cut;
    fs::remove(path / "lock");
    EXPECT_EQ(Store().inspect(path, stored), Store::Read::damaged);
    EXPECT_EQ(stored.log.last(), 4U);
    EXPECT_EQ(read("log"), cut);
    EXPECT_EQ(std::distance(fs::directory_iterator(path), {}), 3) << "log, end and snapshot";
    EXPECT_EQ(Store().inspect(path / "missing", stored), Store::Read::failed);
    EXPECT_FALSE(fs::exists(path / "missing"));
}

TEST_F(RsmStore, ABackupHasTheStateAndAnIdentityOfItsOwn) {
    ASSERT_TRUE(back_up(path, path / "copy/", kFresh));
    Store store;
    Stored stored;
    ASSERT_EQ(store.open(path / "copy", kFresh + 2, stored), Store::Opened::ok);
    EXPECT_EQ(std::tuple(stored.promise.identity, stored.promise.term, stored.promise.vote, stored.log.last()),
              std::tuple(kFresh, 7U, 0U, 5U));
    EXPECT_EQ(stored.log.at(5), entry(5));
    EXPECT_EQ(read("copy/snapshot"), snapshot);
}

// The exit status of a child that calls `body`.
int in_child(const std::function<int()>& body) {
    const pid_t child = fork();
    if (child == 0) _exit(body());
    int status = 0;
    return waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

TEST_F(RsmStore, HasOneReplicaAlsoWithinAProcessAndWhileItsFilesAreCopied) {
    const auto open = [this] {
        Stored stored;
        return static_cast<int>(Store().open(path, kFresh, stored));
    };
    const UniqueFd callers(::open(path.c_str(), O_RDONLY | O_DIRECTORY));
    ASSERT_EQ(flock(callers.get(), LOCK_EX), 0) << "as under flock(1), which keeps no replica out";
    constexpr int kInUse = static_cast<int>(Store::Opened::in_use);
    {
        Store first;
        Stored stored;
        ASSERT_EQ(first.open(path, kFresh, stored), Store::Opened::ok);
        std::ofstream(path / "snapshot.new") << "under way";
        EXPECT_EQ(open(), kInUse);
        EXPECT_EQ(read("snapshot.new"), "under way");
        EXPECT_EQ(read("lock"), "");
        EXPECT_EQ(in_child(open), kInUse);
        EXPECT_EQ(in_child([&] { return first.is_inherited() ? 7 : 0; }), 7);
        EXPECT_FALSE(first.is_inherited());
        fs::remove(path / "lock");
        Store shown;
        EXPECT_TRUE(shown.inspect(path, stored) == Store::Read::whole && shown.in_use());
        EXPECT_EQ(open(), kInUse);
    }
    EXPECT_EQ(open(), 0);
    EXPECT_FALSE(fs::exists(path / "snapshot.new"));
}

TEST_F(RsmStore, TheChildOfADeadReplicaKeepsNobodyOut) {
    int ready[2], done[2];
    ASSERT_TRUE(pipe(ready) == 0 && pipe(done) == 0);
    const UniqueFd ready_out(ready[0]), ready_in(ready[1]), done_out(done[0]), done_in(done[1]);
    char byte = 0;
    ASSERT_EQ(in_child([&] {
                  Store store;
                  Stored stored;
                  const Store::Opened opened = store.open(path, kFresh, stored);
                  if (fork() == 0) _exit(close(done[1]) + (write(ready[1], "", 1) + ::read(done[0], &byte, 1) != 1));
                  _exit(static_cast<int>(opened));
                  return 1;
              }),
              0);
    ASSERT_EQ(::read(ready[0], &byte, 1), 1);
    Stored stored;
    EXPECT_EQ(Store().open(path, kFresh, stored), Store::Opened::ok);
}

TEST_F(RsmStore, ALongLogStaysInItsFileWhateverHasReplacedItsEntries) {
    constexpr std::size_t kInMemory = 5000;
    std::mt19937_64 random(1);
    std::vector<Entry> written = {entry(3), entry(4), entry(5)};
    struct stat before{}, after{};
    stat((path / "log").c_str(), &before);
    for (Term term = 8; term < 20 && !HasFailure(); ++term) {
        Store store;
        Stored stored;
        ASSERT_EQ(store.open(path, kFresh, stored, kInMemory), Store::Opened::ok) << store.error();
        ASSERT_EQ(stored.log.last(), written.size() + 2);
        EXPECT_LE(stored.log.bytes(), kInMemory);
        for (int reads = 0; reads < 300; ++reads) {
            const Index index = random() % written.size() + 3;
            EXPECT_EQ(stored.log.term_at(index), written[index - 3].term);
            ASSERT_TRUE(stored.log.fetch(index) && stored.log.at(index) == written[index - 3]) << index;
        }
        if (term == 19) {
            stat((path / "log").c_str(), &after);
            ASSERT_TRUE(stored.log.is_paged(3) && store.rewrite(stored.promise, stored.log, 2));
            ASSERT_EQ(Store().inspect(path, stored), Store::Read::whole);
            EXPECT_TRUE(stored.log.fetch(3) && stored.log.at(3) == written[0] && stored.log.last() == written.size() + 2);
        }
        for (int count = 0; count < 400; ++count) {
            if (random() % 100 == 0) written.resize(written.size() - random() % std::min<std::size_t>(written.size(), 80));
            const std::size_t size = random() % 500 == 0 ? kDataMax : random() % 300;
            written.push_back({term, Kind::command, 1, random(), Bytes(size, static_cast<std::uint8_t>(count))});
            store.write(written.size() + 2, written.back());
            ASSERT_TRUE(random() % 8 != 0 || store.sync());
        }
        ASSERT_TRUE(store.sync());
    }
    EXPECT_EQ(before.st_ino, after.st_ino) << "a restart needs no room for a second log";
}

TEST_F(RsmStore, WhatCannotBeFinishedIsRemoved) {
    const Bytes large(kDataMax);
    const std::function<bool(Store&, Stored&)> writes[] = {
        [&](Store& store, Stored& stored) {
            return store.save(stored.snapshot, [&](rsm_out& to) { return to.write(large); });
        },
        [&](Store& store, Stored&) { return store.receive(0, large); },
        [&](Store& store, Stored& stored) { return store.rewrite(stored.promise, stored.log, 2); },
        [&](Store& store, Stored&) { return store.write(6, {7, Kind::command, 1, 6, large}), store.sync(); }};
    for (const auto& write : writes) {
        const int went_on = in_child([&] {
            Store store;
            Stored stored;
            const rlimit small{100'000, 100'000};
            std::signal(SIGXFSZ, SIG_IGN);
            return store.open(path, kFresh, stored) != Store::Opened::ok || setrlimit(RLIMIT_FSIZE, &small) != 0 ||
                   write(store, stored);
        });
        EXPECT_EQ(went_on, 0);
        EXPECT_EQ(std::distance(fs::directory_iterator(path), {}), 4) << "lock, log, end and snapshot";
        EXPECT_TRUE(without_zeros(read("log")) == log && read("snapshot") == snapshot);
    }
}

// As a replica does, as fast as it can; a signal ends it.
void write_without_pause(const fs::path& path, Index snapshot_every) {
    constexpr unsigned kSecondsMax = 120;
    alarm(kSecondsMax);
    Store store;
    Stored stored;
    bool ok = store.open(path, 1, stored) == Store::Opened::ok;
    for (Index index = stored.log.last() + 1; ok; ++index) {
        const Checkpoint checkpoint{index, 7, stored.snapshot.config, {1}};
        store.write(index, {7, Kind::command, 1, index, Bytes(3000, 1)});
        ok = store.sync() && (index % snapshot_every != 0 || (store.save(checkpoint, [](rsm_out&) { return true; }) &&
                                                              store.rewrite(stored.promise, Log(checkpoint), index)));
    }
}

// The kernel decides how the two processes interleave, so a fault shows only by chance.
TEST_F(RsmStore, WhatIsReadWhileAReplicaWritesAndReplacesItsFilesFitsTogether) {
    for (const Index snapshot_every : {2U, 1000U}) {
        const pid_t writer = fork();
        ASSERT_GE(writer, 0);
        if (writer == 0) write_without_pause(path, snapshot_every), _exit(1);
        Index last = 0;
        for (int round = 0; round < 200 && !HasFailure(); ++round) {
            Stored stored;
            EXPECT_EQ(Store().inspect(path, stored), Store::Read::whole) << "round " << round;
            EXPECT_GE(stored.log.last(), last);
            last = stored.log.last();
        }
        kill(writer, SIGKILL);
        int status = 0;
        EXPECT_TRUE(waitpid(writer, &status, 0) == writer && WIFSIGNALED(status)) << "the writer has failed";
    }
}

TEST_F(RsmStore, ABackupReplacesNothingAndIsNotTakenOfDamageOrOfNoState) {
    const auto refusal = [this](const fs::path& from, const char* to) {
        return back_up(from, path / to, kFresh).error().text;
    };
    fs::create_directory(path / "empty");
    EXPECT_TRUE(refusal(path, "empty").ends_with("does not exist yet"));
    EXPECT_NE(refusal(path / "empty", "copy").find("no state"), std::string::npos);
    std::ofstream(path / "snapshot", std::ios::binary) << snapshot << 'x';
    EXPECT_NE(refusal(path, "copy").find("damaged"), std::string::npos);
    EXPECT_FALSE(fs::exists(path / "copy"));
}

}  // namespace
}  // namespace motet::rsm
