// A directory after a power cut, and after damage: what is read is what was written, or it is set aside.
#include "libs/rsm/store.h"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <csignal>
#include <filesystem>
#include <fstream>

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
