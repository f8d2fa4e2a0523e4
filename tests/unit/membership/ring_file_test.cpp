// The stored ring sequence survives, tolerates a short file, and says where it cannot be kept.
#include "membership/store/ring_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <functional>

namespace motet {
namespace {

struct TemporaryDirectory {
    std::string path;
    TemporaryDirectory() {
        char name[] = "/tmp/motet-ring-XXXXXX";
        path = mkdtemp(name);
    }
    ~TemporaryDirectory() {
        unlink((path + "/ringid_7").c_str());
        unlink((path + "/lease_7").c_str());
        unlink((path + "/stopped_7").c_str());
        rmdir(path.c_str());
    }
};

bool soon(const std::function<bool()>& condition) {
    for (int i = 0; i < 30000 && !condition(); ++i) usleep(1000);
    return condition();
}

TEST(RingFile, KeepsTheLongestLeaseUntilItIsToldAShorterOne) {
    TemporaryDirectory dir;
    const auto at_start = [&](Duration own) {
        auto file = RingFile::open(dir.path, 7);
        EXPECT_TRUE(file->open_lease(dir.path, 7, own));
        return file;
    };
    EXPECT_EQ(at_start(seconds(33))->stored_lease(), seconds(33));
    auto file = at_start(seconds(6));
    EXPECT_EQ(file->stored_lease(), seconds(33));
    file->store_lease(seconds(6));
    EXPECT_EQ(file->stored_lease(), seconds(6)) << "the write may be under way";
    file->store_lease(seconds(20));
    EXPECT_EQ(file->stored_lease(), seconds(6)) << "not written yet";
    file->start_writer();
    EXPECT_TRUE(soon([&] { return file->stored_lease() == seconds(20); }));
    EXPECT_EQ(at_start(seconds(6))->stored_lease(), seconds(20));
    std::ofstream(dir.path + "/lease_7") << "not a length";
    EXPECT_EQ(at_start(seconds(6))->stored_lease(), seconds(6));
}

TEST(RingFile, StartsAtZeroAndKeepsWhatWasStored) {
    TemporaryDirectory dir;
    {
        auto file = RingFile::open(dir.path, 7);
        ASSERT_TRUE(file) << file.error().text;
        EXPECT_EQ(file->loaded(), 0u);
        file->start_writer();
        EXPECT_TRUE(soon([&] { return file->store(0x1122334455ull); }));
    }
    auto again = RingFile::open(dir.path, 7);
    ASSERT_TRUE(again);
    EXPECT_EQ(again->loaded(), 0x1122334455ull);
    struct stat info{};
    ASSERT_EQ(stat((dir.path + "/ringid_7").c_str(), &info), 0);
    EXPECT_EQ(info.st_mode & 0777, 0600u);
    EXPECT_EQ(info.st_size, 8);
}

TEST(RingFile, NamesTheLastRingOnlyAfterAnOrderlyEnd) {
    TemporaryDirectory dir;
    {
        auto first = RingFile::open(dir.path, 7);
        ASSERT_TRUE(first && first->store(7));
        EXPECT_EQ(first->stopped_in(), 0u);
    }
    auto second = RingFile::open(dir.path, 7);
    ASSERT_TRUE(second && second->store(13));
    EXPECT_EQ(second->stopped_in(), 7u);
    EXPECT_EQ(RingFile::open(dir.path, 7)->stopped_in(), 0u) << "the second has not ended";
}

TEST(RingFile, NamesNoLastRingIfCorosyncHasMadeOneSince) {
    TemporaryDirectory dir, corosync;
    const auto restart = [&] { return RingFile::open(dir.path, 7, corosync.path)->stopped_in(); };
    ASSERT_TRUE(RingFile::open(dir.path, 7, corosync.path)->store(7));
    EXPECT_EQ(restart(), 7u);
    ASSERT_TRUE(RingFile::open(corosync.path, 7)->store(4));
    EXPECT_EQ(restart(), 0u);
    ASSERT_TRUE(RingFile::open(dir.path, 7, dir.path)->store(11));
    EXPECT_EQ(RingFile::open(dir.path, 7, dir.path)->stopped_in(), 11u) << "both engines use one file";
}

// Opened while the first still lives, as after its death.
TEST(RingFile, WhoDiesComesBackBeyondEveryRingItWasIn) {
    TemporaryDirectory dir;
    auto file = RingFile::open(dir.path, 7);
    ASSERT_TRUE(file);
    file->start_writer();
    for (const std::uint64_t seq : {std::uint64_t{4}, RingFile::kAhead, RingFile::kAhead + 4, 100 * RingFile::kAhead}) {
        ASSERT_TRUE(file->store(seq));
        ASSERT_TRUE(soon([&] { return file->stored() >= seq + RingFile::kAhead / 2; }));
        auto again = RingFile::open(dir.path, 7);
        ASSERT_TRUE(again);
        EXPECT_GE(again->loaded(), seq);
    }
}

TEST(RingFile, NeedsTheDiskOnlyForASequenceFarBeyondTheStored) {
    TemporaryDirectory dir;
    auto file = RingFile::open(dir.path, 7);
    ASSERT_TRUE(file);
    const auto before = std::signal(SIGXFSZ, SIG_IGN);
    rlimit allowed{};
    ASSERT_EQ(getrlimit(RLIMIT_FSIZE, &allowed), 0);
    const rlimit nothing{0, allowed.rlim_max};
    ASSERT_EQ(setrlimit(RLIMIT_FSIZE, &nothing), 0);
    file->start_writer();
    constexpr std::uint64_t kFar = 2 * node::RingReserve::kReach;
    const bool within = file->store(RingFile::kAhead + 4);
    const bool beyond = file->store(kFar);
    const bool noticed = soon([&] { return file->failure() == EFBIG; });
    setrlimit(RLIMIT_FSIZE, &allowed);
    std::signal(SIGXFSZ, before);
    EXPECT_TRUE(within);
    EXPECT_FALSE(beyond);
    EXPECT_TRUE(noticed);
    EXPECT_TRUE(soon([&] { return file->store(kFar); }));
}

TEST(RingFile, AShortFileCountsAsNone) {
    TemporaryDirectory dir;
    const int fd = open((dir.path + "/ringid_7").c_str(), O_CREAT | O_WRONLY, 0600);
    ASSERT_EQ(write(fd, "abc", 3), 3);
    close(fd);
    auto file = RingFile::open(dir.path, 7);
    ASSERT_TRUE(file);
    EXPECT_EQ(file->loaded(), 0u);
}

TEST(RingFile, AnImpossibleSequenceIsRefused) {
    TemporaryDirectory dir;
    const int fd = open((dir.path + "/ringid_7").c_str(), O_CREAT | O_WRONLY, 0600);
    const std::uint64_t seq = ~std::uint64_t{0};
    ASSERT_EQ(write(fd, &seq, sizeof seq), static_cast<ssize_t>(sizeof seq));
    close(fd);
    auto file = RingFile::open(dir.path, 7);
    ASSERT_FALSE(file);
    EXPECT_NE(file.error().text.find("ringid_7"), std::string::npos);
}

TEST(RingFile, AMissingDirectoryIsNamedWithARemedy) {
    auto file = RingFile::open("/nonexistent/motet", 7);
    ASSERT_FALSE(file);
    EXPECT_NE(file.error().text.find("/nonexistent/motet/ringid_7"), std::string::npos);
    EXPECT_NE(file.error().text.find("--state-dir"), std::string::npos);
}

TEST(RingFile, IsNotWrittenThroughASymbolicLink) {
    TemporaryDirectory dir;
    ASSERT_EQ(symlink("/tmp/elsewhere", (dir.path + "/ringid_7").c_str()), 0);
    EXPECT_FALSE(RingFile::open(dir.path, 7));
}

}  // namespace
}  // namespace motet
