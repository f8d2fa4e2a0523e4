// Which copies of the host's mounts are detached, and which must not be.
#include <gtest/gtest.h>

#include "supervisor/mounts/table.h"

namespace motet::mounts {
namespace {

Table below_root(const std::string& lines, const std::string& tags = "") {
    return parse("1 0 8:1 / / rw " + tags + "- ext4 /dev/sda1 rw\n" + lines);
}

constexpr const char* kData = "2 1 8:16 / /usr/sap/a\\040b rw - ext4 /dev/sdb rw\n";

TEST(Mounts, ACopyIsDetachedWhileTheHostHasIt) {
    const Copies copies(below_root(kData), below_root(kData), {"/usr/libexec"});
    EXPECT_EQ(copies.next({}), Paths{"/usr/sap/a b"});
    EXPECT_EQ(copies.next({"/usr/sap/a b"}), Paths{});
    EXPECT_TRUE(copies.stale().empty());
}

TEST(Mounts, WhatTheHostHasUnmountedStaysWithAllAboveIt) {
    const std::string above = "2 1 8:32 / /srv rw - ext4 /dev/sdc rw\n";
    const Copies copies(below_root(above + "3 2 0:40 / /srv/x rw - btrfs /dev/sdb rw\n"), below_root(above), {});
    EXPECT_EQ(copies.next({}), Paths{});
    ASSERT_EQ(copies.stale().size(), 1U);
    EXPECT_EQ(copies.stale()[0].point, "/srv/x");
}

TEST(Mounts, WhatWritesToNoDiskIsNeverStale) {
    for (const char* line : {"2 1 0:30 / /x rw - tmpfs tmpfs rw\n", "2 1 7:0 / /x ro - squashfs /dev/loop0 ro\n"})
        EXPECT_TRUE(Copies(below_root(line), below_root(""), {}).stale().empty()) << line;
}

TEST(Mounts, ThePathOfACoveredMountIsNotUsed) {
    const std::string covered = "2 1 8:16 / /srv/x rw - ext4 /dev/sdb rw\n";
    const std::string covering = "3 1 0:30 / /srv rw - tmpfs tmpfs rw\n4 3 8:32 / /srv/x rw - ext4 /dev/sdc rw\n";
    EXPECT_EQ(Copies(below_root(covered + covering), below_root(covered), {}).next({}), Paths{});
}

TEST(Mounts, OneLookServesAllThatLieSideBySide) {
    std::string lines;
    for (int id = 2; id < 5002; ++id)
        lines += std::to_string(id) + " 1 8:16 / /m/" + std::to_string(id) + " rw - ext4 /dev/sdb rw\n";
    EXPECT_EQ(Copies(below_root(lines, "shared:9 "), below_root(lines), {}).next({}).size(), 5000U);
}

TEST(Mounts, OneLookServesAStackUnlessAPartOfItMustStay) {
    const std::string upper = "3 2 0:30 / /x rw - nfs a:/ rw\n4 3 0:31 / /x rw - nfs b:/ rw\n";
    const std::string all = "2 1 8:16 / /x rw - ext4 /dev/sdb rw\n" + upper;
    EXPECT_EQ(Copies(below_root(all), below_root(all), {}).next({}), (Paths{"/x", "/x", "/x"}));
    EXPECT_EQ(Copies(below_root(all), below_root(upper), {}).next({}), Paths{"/x"});
}

TEST(Mounts, NoPathIsUsedThatAnEarlierUmountMayHaveUncovered) {
    const std::string stale = "2 1 8:16 / /b/x rw - ext4 /dev/sdb rw\n";
    const std::string peers =
        "3 1 0:30 / /a rw shared:7 - nfs a:/ rw\n4 3 0:31 / /a/x rw - nfs b:/ rw\n"
        "5 1 0:30 / /b rw shared:7 - nfs a:/ rw\n6 5 0:31 / /b/x rw - nfs b:/ rw\n";
    Table host = below_root(peers);
    for (Mount& mount : host) mount.peer_group.clear();
    const Copies copies(below_root(stale + peers), host, {});
    EXPECT_EQ(copies.next({}), (Paths{"/a", "/b"}));
    EXPECT_EQ(copies.next({"/a", "/b"}), Paths{"/a/x"});
}

TEST(Mounts, WhatFollowsTheHostOrIsNeededIsLeftAlone) {
    const Table host = below_root(kData, "shared:1 ");
    EXPECT_TRUE(Copies(below_root(kData, "shared:9 master:1 "), host, {}).next({}).empty());
    EXPECT_TRUE(Copies(host, host, {}).next({}).empty());
    EXPECT_TRUE(Copies(below_root(kData), host, {"/usr/sap/a b/state"}).next({}).empty());
    EXPECT_EQ(Copies(below_root(kData, "shared:9 "), host, {"/usr/sap/a bc"}).next({}).size(), 1U);
}

TEST(Mounts, TheMountsThatConfineAUnitStay) {
    const Table inside =
        below_root("2 1 0:30 /inaccessible /home ro - tmpfs tmpfs rw\n3 1 8:1 /opt /opt ro - ext4 /dev/sda1 rw\n");
    EXPECT_TRUE(Copies(inside, below_root(""), {}).next({}).empty());
}

}  // namespace
}  // namespace motet::mounts
