#include <gtest/gtest.h>

#include "libs/config/key_file.h"
#include "tools/motetctl/migrate/steps.h"

namespace motet::migrate {
namespace {

Machine one_of_three() {
    Machine machine;
    machine.version = "Corosync Cluster Engine, version '3.1.7'";
    machine.runs = true;
    machine.votes = Votes{.total = 3, .expected = 3, .needed = 2, .nodes = 3, .others = 2};
    return machine;
}

TEST(Migrate, ANodeIsMovedOnlyIfTheOthersKeepQuorum) {
    Machine machine = one_of_three();
    EXPECT_TRUE(steps_for(machine).obstacles.empty());
    machine.votes = votes_in(
        "Nodes:   2\nExpected votes: 5\nTotal votes:   4\nQuorum:   3  \n   1   2 fd00::1\n   7   2 fd00::7 (local)\n");
    ASSERT_EQ(steps_for(machine).obstacles.size(), 1U);
    EXPECT_TRUE(steps_for(machine).obstacles[0].starts_with("without this node the others have 2 of the 3 votes"));
}

TEST(Migrate, BothReleasesAreMovedAndNoOther) {
    Machine machine = one_of_three();
    for (const std::string version : {"3.1.10", "3.2.0", "3.0.4", "3.10.1", "2.4.6"}) {
        machine.version = "Corosync Cluster Engine, version '" + version + "'";
        EXPECT_EQ(steps_for(machine).obstacles.empty(), version == "3.1.10" || version == "3.2.0") << version;
    }
}

TEST(Migrate, MotetHasToEncryptWhereThisCorosyncDoes) {
    const auto obstacle = [](const char* features, bool silent, const char* cipher) {
        Machine machine;
        machine.version = features;
        config::Snapshot file;
        if (silent) file.set(std::string(config::kDecidingKey), "/authkey");
        file.set("totem.crypto_cipher", cipher);
        file.set("totem.crypto_hash", "sha256");
        Steps steps;
        compare_encryption(machine, file, "file", steps);
        return steps.obstacles.empty() ? "" : steps.obstacles[0];
    };
    EXPECT_EQ(obstacle("enforce_encryption", true, "aes256"), "");
    EXPECT_TRUE(obstacle("enforce_encryption", true, "none").contains("no key at /authkey"));
    EXPECT_TRUE(obstacle("enforce_encryption", false, "none").contains("crypto_cipher: aes256"));
    EXPECT_TRUE(obstacle("unencrypted", true, "aes256").contains("crypto_cipher: none"));
    EXPECT_EQ(obstacle("version '3.2.0'\nMotet 0.9.0, in its place", true, "aes256"), "");
    EXPECT_EQ(obstacle("unencrypted", true, "none") + obstacle("", false, "aes256"), "");
}

TEST(Migrate, TheDeviceCountsOnlyIfItVotesForThoseWhoStay) {
    Machine machine = one_of_three();
    for (const std::string peer : {"A,V,NMW", "A,NV,NMW", "NR"}) {
        machine.votes = votes_in("Nodes: 2\nExpected votes: 3\nTotal votes: 3\nQuorum: 2\n 1 1 A,V,NMW a (local)\n 2 1 " +
                                 peer + " b\n 0 1 Qdevice\n");
        EXPECT_EQ(steps_for(machine).obstacles.empty(), peer == "A,V,NMW") << peer;
    }
}

TEST(Migrate, APlainPairGetsItsStepsUnderACondition) {
    Machine machine = one_of_three();
    machine.votes = votes_in("Nodes: 2\nExpected votes: 2\nTotal votes: 2\nQuorum: 2\n 1 1 a (local)\n 2 1 b\n");
    EXPECT_TRUE(steps_for(machine).obstacles.empty());
    EXPECT_TRUE(steps_for(machine).condition.ends_with("on ALL nodes"));
}

TEST(Migrate, TheWatchdogOfProxmoxIsClosedFirstAndArmedLast) {
    Machine machine = one_of_three();
    machine.proxmox_ha = {"pve-ha-crm", "pve-ha-lrm"};
    machine.clients = {{"pmxcfs", "5", "pve-cluster"}, {"corosync-qdevic", "6", "corosync-qdevice"}};
    const std::vector<std::string> commands = steps_for(machine).commands;
    EXPECT_EQ(commands.front(), "systemctl stop pve-ha-lrm");
    EXPECT_EQ(commands.at(5), "systemctl start corosync corosync-qdevice pve-cluster");
    EXPECT_EQ(commands.back(), "systemctl start pve-ha-lrm");
}

TEST(Migrate, SbdFollowsCorosyncAndWhatIsNoServiceIsNamed) {
    Machine machine = one_of_three();
    machine.clients = {{"sbd", "5", "sbd"}, {"dlm_controld", "6", "pacemaker"}, {"mine", "7", ""}};
    const Steps steps = steps_for(machine);
    EXPECT_EQ(steps.commands.front(), "systemctl stop pacemaker");
    ASSERT_EQ(steps.notes.size(), 2U);
    EXPECT_TRUE(steps.notes[0].starts_with("Pacemaker has to stop DLM"));
    EXPECT_TRUE(steps.notes[1].starts_with("mine (pid 7)"));
}

TEST(Migrate, AnAddressThatCorosyncDoesNotUseIsAnObstacle) {
    config::LinkTable motets;
    motets.nodes[1] = {"192.0.2.1", "fd00::1"};
    motets.nodes[2] = {"192.0.2.2", "fd00::2"};
    const std::string own =
        "    Nodeid      Votes    Qdevice Name\n         1          1    A,V,NMW 192.0.2.1,fd00::1 (local)\n";
    Steps steps;
    compare_addresses(motets, own + "         2          1    A,V,NMW 192.0.2.2,fd00::2\n         0          1  Qdevice\n",
                      steps);
    EXPECT_TRUE(steps.obstacles.empty());
    compare_addresses(motets, own + "         2          1    A,V,NMW 192.0.2.7,fd00::2\n", steps);
    ASSERT_EQ(steps.obstacles.size(), 1U);
    EXPECT_TRUE(
        steps.obstacles[0].starts_with("Corosync uses 192.0.2.7 for node 2, and Motet would use 192.0.2.2 fd00::2"));
}

}  // namespace
}  // namespace motet::migrate
