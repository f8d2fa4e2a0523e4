#include "supervisor/clients/access.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "libs/config/key_access.h"

namespace motet::supervisor {
namespace {

using config::Role;

bool allows(const Access& access, uid_t uid, gid_t gid) { return access.rights(uid, gid).role != Role::none; }

config::Snapshot listed() {
    config::Snapshot s;
    s.set("uidgid.config.uid.4711", "1");
    s.set("uidgid.config.gid.815", "1");
    s.set("uidgid.config.uid.5000", "0");
    s.set("uidgid.config.uid.12x", "1");
    s.set("uidgid.config.uid.", "1");
    s.set("uidgid.config.uid.99999999999999999999", "1");
    return s;
}

TEST(Access, RootAndOurselvesAlwaysMay) {
    const Access nobody_listed{config::Snapshot{}};
    EXPECT_TRUE(allows(nobody_listed, 0, 12345));
    EXPECT_TRUE(allows(nobody_listed, 12345, 0));
    EXPECT_TRUE(allows(nobody_listed, geteuid(), 12345));
    EXPECT_FALSE(allows(nobody_listed, 12345, 12345));
}

TEST(Access, ListedUsersAndGroupsMay) {
    const Access access(listed());
    EXPECT_TRUE(allows(access, 4711, 99));
    EXPECT_TRUE(allows(access, 98, 815));
}

TEST(Access, OthersMayNot) {
    const Access access(listed());
    EXPECT_FALSE(allows(access, 815, 4711)) << "a user's number is not a group's";
    EXPECT_FALSE(allows(access, 5000, 99)) << "listed with 0";
    EXPECT_FALSE(allows(access, 12, 99)) << "a key that is no number";
}

TEST(Access, AtRunTimeUsersComeAndGoAndAReloadDoesNotTouchThem) {
    Access access(listed());
    EXPECT_FALSE(allows(access, 98, 900));
    access.set(Access::Of::group, 900, true);
    EXPECT_TRUE(allows(access, 98, 900));
    EXPECT_FALSE(allows(access, 900, 98));
    access.configure(config::Snapshot{});
    EXPECT_TRUE(allows(access, 98, 900));
    EXPECT_FALSE(allows(access, 4711, 99));
    access.set(Access::Of::group, 900, false);
    EXPECT_FALSE(allows(access, 98, 900));
    access.set(Access::Of::group, 815, false);
    access.configure(listed());
    EXPECT_TRUE(allows(access, 98, 815)) << "what the file says stays";
}

TEST(Access, TheUsersItemComesBeforeTheGroupsAndBothBeforeAGrant) {
    config::Snapshot s = listed();
    s.set("uidgid.config.uid.7.role", "member");
    s.set("uidgid.config.gid.8.role", "read");
    Access access(s);
    access.set(Access::Of::user, 7, true);
    access.set(Access::Of::user, 9, true);
    EXPECT_EQ(access.rights(7, 815).role, Role::member);
    EXPECT_EQ(access.rights(7, 0).role, Role::member);
    EXPECT_EQ(access.rights(4711, 8).role, Role::admin);
    EXPECT_EQ(access.rights(9, 8).role, Role::read);
    EXPECT_EQ(access.rights(9, 9).role, Role::admin);
    EXPECT_EQ(access.rights(10, 0).role, Role::admin);
    EXPECT_EQ(access.rights(0, 8).role, Role::root);
}

TEST(Access, RemovingAnItemRaisesNoRight) {
    config::Snapshot s;
    for (const char* item : {"uid.7", "gid.8", "uid.20"}) s.set("uidgid.config." + std::string(item) + ".role", "read");
    Access access(s);
    access.set(Access::Of::group, 8, true);
    access.set(Access::Of::user, 9, true);
    access.set(Access::Of::group, 10, true);
    access.configure(config::Snapshot{});
    EXPECT_FALSE(allows(access, 98, 8)) << "by the grant for the same group";
    EXPECT_FALSE(allows(access, 9, 8)) << "by his own grant, below the item of his group";
    EXPECT_FALSE(allows(access, 7, 10)) << "by that of his group, below his own item";
    EXPECT_FALSE(allows(access, 20, 0)) << "by group 0";
    EXPECT_TRUE(allows(access, 9, 99) && allows(access, 98, 10));
    EXPECT_EQ(access.granted(Access::Of::group), std::vector<std::uint32_t>{10});
    access.set(Access::Of::user, 7, true);
    EXPECT_TRUE(allows(access, 7, 8)) << "a new grant";
}

TEST(Access, AKeyOfTheNodeThatNoListNamesIsRoots) {
    for (const char* key : {"totem.new_key", "logging.new_key", "resources.watchdog_timeout", "runtime.votequorum.two_node", "allow_unencrypted"})
        EXPECT_EQ(config::role_to_write(key), Role::root) << key;
    for (const char* key : {"totem.token", "uidgid.gid.5", "logging.logger_subsys.CPG.debug"}) EXPECT_EQ(config::role_to_write(key), Role::admin) << key;
    for (const char* key : {"app.key", "totemic.token", "resources.process.7.state"}) EXPECT_EQ(config::role_to_write(key), Role::member) << key;
}

TEST(Access, OnlyOrdinaryUsersAreCounted) {
    EXPECT_TRUE(Access::is_ours(0));
    EXPECT_TRUE(Access::is_ours(geteuid()));
    EXPECT_FALSE(Access::is_ours(4711));
}

}  // namespace
}  // namespace motet::supervisor
