#include "libs/config/default_file.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace motet::config {
namespace {

namespace fs = std::filesystem;

struct DefaultFile : testing::Test {
    void SetUp() override {
        ASSERT_NE(mkdtemp(etc.data()), nullptr);
        own = etc + "/motet/motet.yaml";
        corosync = etc + "/corosync/corosync.conf";
        fs::create_directory(etc + "/motet");
        fs::create_directory(etc + "/corosync");
    }
    void TearDown() override { fs::remove_all(etc); }

    static void write(const std::string& path, int hours_ago) {
        std::ofstream(path, std::ios::app) << "# changed\n";
        fs::last_write_time(path, fs::file_time_type::clock::now() - std::chrono::hours(hours_ago));
    }
    void place_starter() const {
        const char* vectors = std::getenv("MOTET_TEST_VECTORS");
        fs::copy_file(std::string(vectors != nullptr ? vectors : "tests/vectors") + "/../../etc/packaging/one-node.yaml",
                      own);
    }

    std::string etc = "/tmp/motet-etc-XXXXXX", own, corosync;
};

TEST_F(DefaultFile, OneFileIsTakenAndNothingIsIgnored) {
    EXPECT_EQ(default_file(etc), "");
    for (const std::string& file : {own, corosync}) {
        write(file, 0);
        EXPECT_EQ(default_file(etc), file);
        EXPECT_FALSE(ignored_file(file, etc));
        fs::remove(file);
    }
}

TEST_F(DefaultFile, CorosyncConfWinsOverTheStarterFileHoweverOldItIs) {
    place_starter();
    EXPECT_EQ(default_file(etc), own);
    write(corosync, 5);
    EXPECT_EQ(default_file(etc), corosync);
    EXPECT_FALSE(ignored_file(corosync, etc));
    const auto while_the_starter_runs = ignored_file(own, etc);
    ASSERT_TRUE(while_the_starter_runs);
    EXPECT_TRUE(while_the_starter_runs->newer);
    EXPECT_TRUE(while_the_starter_runs->text.starts_with(corosync + " takes the place of"));
}

TEST_F(DefaultFile, AStarterFileWithOneOtherLetterIsARealOne) {
    place_starter();
    std::fstream(own, std::ios::in | std::ios::out).seekp(2).put('a');
    write(corosync, 0);
    EXPECT_EQ(default_file(etc), own);
}

TEST_F(DefaultFile, OfTwoRealFilesTheOtherIsNamed) {
    write(own, 1);
    write(corosync, 2);
    EXPECT_EQ(default_file(etc), own);
    EXPECT_TRUE(ignored_file(own, etc).value().text.starts_with(corosync + " is ignored"));
    EXPECT_FALSE(ignored_file(own, etc).value().newer);
    EXPECT_TRUE(ignored_file(corosync, etc).value().newer);
    write(corosync, 0);
    EXPECT_TRUE(ignored_file(own, etc).value().newer);
    EXPECT_FALSE(ignored_file(etc + "/elsewhere.yaml", etc));
}

TEST_F(DefaultFile, AFileThatWasRemovedUnderTheNodeGivesWay) {
    write(corosync, 1);
    EXPECT_TRUE(ignored_file(own, etc).value().newer);
}

TEST_F(DefaultFile, ALinkIsTheSameFile) {
    write(corosync, 0);
    fs::create_symlink(corosync, own);
    EXPECT_FALSE(ignored_file(own, etc));
}

}  // namespace
}  // namespace motet::config
