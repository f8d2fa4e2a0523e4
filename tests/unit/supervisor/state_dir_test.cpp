#include "supervisor/machine/state_dir.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

namespace motet::supervisor {
namespace {

namespace fs = std::filesystem;

class StateDir : public testing::Test {
protected:
    StateDir() { fs::create_directories(usual); }
    ~StateDir() override { fs::remove_all(top); }

    static void write(const fs::path& path, const char* text) {
        fs::create_directories(path.parent_path());
        std::ofstream(path) << text;
    }
    static std::string read(const fs::path& path) {
        std::string text;
        std::ifstream(path) >> text;
        return text;
    }

    const fs::path top = fs::temp_directory_path() / ("motet-state-dir-" + std::to_string(getpid()));
    const fs::path usual = top / "usual", named = top / "named";
};

TEST_F(StateDir, WhatAnOlderReleaseStoredComesAlong) {
    for (const char* name : {"ringid_1", "udps_incarnation_1", "ev_tracking", "events.log", "events.log.old", "fdata-1"})
        write(usual / name, "motet");
    write(named / "ringid_1", "corosync");
    EXPECT_EQ(settle_state_dir(named, usual), named);
    for (const char* name : {"ringid_1", "udps_incarnation_1", "ev_tracking", "events.log", "events.log.old"})
        EXPECT_EQ(read(named / name), "motet") << name;
    EXPECT_FALSE(fs::exists(named / "fdata-1"));
    write(named / "ringid_1", "later");
    EXPECT_EQ(settle_state_dir(named, usual), named);
    EXPECT_EQ(read(named / "ringid_1"), "later");
}

TEST_F(StateDir, TheUsualOneMayBeNamed) {
    write(usual / "ringid_1", "motet");
    EXPECT_EQ(settle_state_dir(usual / ".", usual), usual / ".");
    EXPECT_EQ(read(usual / "ringid_1"), "motet");
}

TEST_F(StateDir, OneThatCannotBeMadeDoesNotKeepTheNodeDown) {
    write(named, "a file");
    EXPECT_EQ(settle_state_dir(named / "below", usual), usual);
}

}  // namespace
}  // namespace motet::supervisor
