#include "membership/grant_file.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace motet {
namespace {

constexpr Duration kLongest = seconds(8);
constexpr Instant kStart{seconds(100).ns}, kAfterBoot{kLongest.ns};

struct GrantFileTest : testing::Test {
    void SetUp() override { ASSERT_NE(::mkdtemp(dir.data()), nullptr); }
    void TearDown() override { std::filesystem::remove_all(dir); }
    Instant granted(NodeId node) const { return GrantFile::open(dir)->granted(node, kStart, kLongest); }

    std::string dir = testing::TempDir() + "grants.XXXXXX";
};

TEST_F(GrantFileTest, TheNextProcessKnowsWhatWasGrantedAndGivenBack) {
    {
        Result<GrantFile> file = GrantFile::open(dir);
        file->store(2, kStart + seconds(3));
        file->store(3, kStart + seconds(3));
        file->store(3, {});
        file->store(4, kNever);
    }
    EXPECT_EQ(granted(2), kStart + seconds(3));
    EXPECT_EQ(granted(3), Instant{});
    EXPECT_EQ(granted(4), kStart + kLongest);
    EXPECT_EQ(granted(5), kAfterBoot);
}

TEST_F(GrantFileTest, OneOfAnotherBootSaysNothing) {
    GrantFile::open(dir)->store(2, kStart + seconds(3));
    std::fstream(dir + "/leases", std::ios::in | std::ios::out) << "another";
    EXPECT_EQ(granted(2), kAfterBoot);
}

TEST_F(GrantFileTest, AnErrorNamesTheFile) {
    const Result<GrantFile> file = GrantFile::open(dir + "/missing");
    ASSERT_FALSE(file);
    EXPECT_TRUE(file.error().text.starts_with(dir + "/missing/leases: "));
}

}  // namespace
}  // namespace motet
