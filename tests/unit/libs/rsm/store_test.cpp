// A directory after a power cut, and after damage: what is read is what was written, or it is set aside.
#include "libs/rsm/store.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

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

}  // namespace
}  // namespace motet::rsm
