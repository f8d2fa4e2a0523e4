#include "membership/store/grant_file.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace motet {
namespace {

constexpr Duration kLongest = seconds(8);
constexpr Instant kStart{seconds(100).ns}, kMade{seconds(50).ns};

struct GrantFileTest : testing::Test {
    void SetUp() override { ASSERT_NE(::mkdtemp(dir.data()), nullptr); }
    void TearDown() override { std::filesystem::remove_all(dir); }
    Instant granted(NodeId node) const { return GrantFile::open(dir, kStart)->granted(node, kStart, kLongest); }

    std::string dir = testing::TempDir() + "grants.XXXXXX";
};

TEST_F(GrantFileTest, TheNextProcessKnowsWhatWasGrantedAndGivenBack) {
    {
        Result<GrantFile> file = GrantFile::open(dir, kMade);
        file->store(2, kStart + seconds(3));
        file->store(3, kStart + seconds(3));
        file->store(3, {});
        file->store(4, kNever);
    }
    EXPECT_EQ(granted(2), kStart + seconds(3));
    EXPECT_EQ(granted(3), Instant{});
    EXPECT_EQ(granted(4), kStart + GrantFile::kLongestNoted);
    EXPECT_EQ(granted(5), kMade + kLongest);
}

TEST_F(GrantFileTest, OneOfAnotherBootSaysNothing) {
    GrantFile::open(dir, kMade)->store(2, kStart + seconds(3));
    std::fstream(dir + "/leases", std::ios::in | std::ios::out) << "another";
    EXPECT_EQ(granted(2), kStart + kLongest);
}

TEST_F(GrantFileTest, AfterItsLossOneWholeLeaseIsWaitedOut) {
    GrantFile::open(dir, kMade)->store(2, {});
    std::filesystem::remove(dir + "/leases");
    EXPECT_EQ(granted(2), kStart + kLongest);
    std::filesystem::remove_all(dir);
    EXPECT_EQ(granted(2), kStart + kLongest);
}

TEST_F(GrantFileTest, OneOfAnotherClockTellsOnlyThatTheMachineHasNotBooted) {
    EXPECT_FALSE(GrantFile::open(dir, kMade)->same_boot());
    GrantFile::open(dir, kMade)->store(2, kStart + seconds(3));
    std::fstream(dir + "/leases", std::ios::in | std::ios::out).seekp(37).write("\0\0", 3);
    EXPECT_TRUE(GrantFile::open(dir, kStart)->same_boot());
    EXPECT_EQ(granted(2), kStart + kLongest);
}

TEST_F(GrantFileTest, AnErrorNamesTheFile) {
    std::filesystem::create_directory(dir + "/leases");
    const Result<GrantFile> file = GrantFile::open(dir, kMade);
    ASSERT_FALSE(file);
    EXPECT_TRUE(file.error().text.starts_with(dir + "/leases: "));
}

}  // namespace
}  // namespace motet
