// Control groups, played by files.
#include "supervisor/machine/cpu_group.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace motet::supervisor {
namespace {

struct Groups : testing::Test {
    Groups() { root = mkdtemp(name); }
    ~Groups() override { std::filesystem::remove_all(root); }
    void make(const std::string& file) {
        std::filesystem::create_directories(std::filesystem::path(root + file).parent_path());
        std::ofstream(root + file).put('\n');
    }
    std::string text(const std::string& file) {
        std::string line;
        std::ifstream in(root + file);
        std::getline(in, line);
        return line;
    }
    char name[32] = "/tmp/motet-groups-XXXXXX";
    std::string root;
};

TEST_F(Groups, TheTreeOfTheProcessorsIsTheOneThatCounts) {
    make("/cpu/tasks");
    make("/cgroup.procs");
    EXPECT_TRUE(enter_root_group(root));
    EXPECT_EQ(text("/cpu/tasks"), std::to_string(getpid()));
    EXPECT_EQ(text("/cgroup.procs"), "");
}

TEST_F(Groups, WhereThereIsOneTreeItsRootIsEntered) {
    make("/cgroup.procs");
    EXPECT_TRUE(enter_root_group(root));
    EXPECT_EQ(text("/cgroup.procs"), std::to_string(getpid()));
}

TEST_F(Groups, WithoutControlGroupsNothingHappens) {
    EXPECT_FALSE(enter_root_group(root));
    CpuGroup(root).come_back();
    EXPECT_TRUE(std::filesystem::is_empty(root));
}

}  // namespace
}  // namespace motet::supervisor
