// What has changed between two configurations, and what of it a running node may take over.
#include <gtest/gtest.h>

#include "libs/config/changes.h"
#include "libs/config/totem_settings.h"

namespace motet::config {
namespace {

Snapshot cluster() {
    Snapshot s;
    for (const auto& [key, value] : std::initializer_list<std::pair<const char*, const char*>>{
             {"allow_unencrypted", "yes"}, {"totem.version", "2"}, {"totem.transport", "udpu"}, {"totem.cluster_name", "c"}, {"totem.token", "3000"},
             {"nodelist.node.0.nodeid", "1"}, {"nodelist.node.0.ring0_addr", "127.0.0.1"}, {"nodelist.node.1.nodeid", "2"},
             {"nodelist.node.1.ring0_addr", "127.0.0.2"}})
        s.set(key, value);
    s.set(std::string(kLocalPosition), "0");
    return s;
}
Snapshot with(std::string key, std::string value) {
    Snapshot s = cluster();
    s.set(std::move(key), std::move(value));
    return s;
}
bool refused(const Merged& merged) {
    return std::any_of(merged.findings.begin(), merged.findings.end(), [](const Finding& f) { return !f.warning; });
}

TEST(Changes, AreToldOldNewAndGone) {
    Snapshot after = with("totem.token", "5000");
    after.set("totem.merge", "300");
    after.erase("totem.cluster_name");
    const auto all = changes(cluster(), after);
    ASSERT_EQ(all.size(), 3u);
    EXPECT_EQ(describe(all[0]), "totem.cluster_name: c (gone)");
    EXPECT_EQ(describe(all[1]), "totem.merge: 300 (new)");
    EXPECT_EQ(describe(all[2]), "totem.token: 3000 -> 5000");
}

TEST(Changes, ASecretIsNotShown) {
    const auto all = changes(with("totem.key", "old-secret"), with("totem.key", "new-secret"));
    ASSERT_EQ(all.size(), 1u);
    EXPECT_EQ(describe(all[0]).find("secret"), std::string::npos);
    EXPECT_EQ(shared_settings(with("totem.key", "new-secret")).find("secret"), std::string::npos);
}

TEST(Merge, ALiveKeyTakesEffectAndNothingWaits) {
    const Merged merged = merge(cluster(), with("totem.token", "5000"));
    EXPECT_TRUE(merged.findings.empty());
    EXPECT_EQ(merged.snapshot.get_or("totem.token", ""), "5000");
    EXPECT_TRUE(waiting_for_restart(merged.snapshot).empty());
}

TEST(Merge, AKeyThatCannotChangeKeepsItsValueAndWaitsUntilItIsWrittenBack) {
    const Merged merged = merge(cluster(), with("totem.cluster_name", "other"));
    EXPECT_FALSE(refused(merged));
    ASSERT_EQ(merged.findings.size(), 1u);
    EXPECT_TRUE(merged.findings[0].warning);
    EXPECT_EQ(merged.snapshot.get_or("totem.cluster_name", ""), "c");
    EXPECT_EQ(waiting_for_restart(merged.snapshot), std::vector<std::string>{"totem.cluster_name"});
    // Still so at the next reload, and over when the file has the old value again.
    EXPECT_EQ(waiting_for_restart(merge(merged.snapshot, with("totem.cluster_name", "other")).snapshot), std::vector<std::string>{"totem.cluster_name"});
    EXPECT_TRUE(waiting_for_restart(merge(merged.snapshot, cluster()).snapshot).empty());
}

TEST(Merge, AKeyWithoutEffectAsksForNoRestart) {
    for (const Key& key : keys()) {
        if (!key.has(kInert) && !key.has(kLater)) continue;
        EXPECT_FALSE(key.reload == Reload::never || key.reload == Reload::restart) << key.name;
    }
    const Snapshot file = with("totem.cluster_uuid", "new");
    EXPECT_TRUE(merge(cluster(), file).findings.empty());
    EXPECT_EQ(merge(cluster(), file).snapshot.entries(), file.entries());
    EXPECT_EQ(merge(file, cluster()).snapshot.entries(), cluster().entries());
}

TEST(Merge, AgreesWithRelease05WhichHoldsAKeyWithoutEffectBack) {
    const Snapshot file = with("totem.cluster_uuid", "new"), held = with("motet.restart.totem.cluster_uuid", "new");
    EXPECT_EQ(shared_settings(merge(cluster(), file).snapshot), shared_settings(held));
    EXPECT_EQ(merge(held, file).snapshot.entries(), file.entries()) << "after its upgrade a reload ends the wait";
}

TEST(Merge, AKeyThatIsGoneButCannotGoStays) {
    Snapshot fresh = cluster();
    fresh.erase("totem.cluster_name");
    const Merged merged = merge(cluster(), fresh);
    EXPECT_EQ(merged.snapshot.get_or("totem.cluster_name", ""), "c");
    EXPECT_EQ(merged.snapshot.get_or("motet.restart.totem.cluster_name", "x"), "");
}

TEST(Merge, ANodeThatWouldBecomeAnotherIsRefused) {
    EXPECT_TRUE(refused(merge(cluster(), with("nodelist.node.0.nodeid", "7"))));
    Snapshot shifted = cluster();
    shifted.set(std::string(kLocalPosition), "1");
    EXPECT_TRUE(refused(merge(cluster(), shifted)));
}

TEST(Merge, ANodeMayMoveToAnotherPlaceInTheListAndOthersMayComeAndGo) {
    Snapshot fresh = cluster();
    fresh.set("nodelist.node.0.nodeid", "2");
    fresh.set("nodelist.node.0.ring0_addr", "127.0.0.2");
    fresh.set("nodelist.node.1.nodeid", "1");
    fresh.set("nodelist.node.1.ring0_addr", "127.0.0.1");
    fresh.set("nodelist.node.2.nodeid", "3");
    fresh.set("nodelist.node.2.ring0_addr", "127.0.0.3");
    fresh.set(std::string(kLocalPosition), "1");
    EXPECT_FALSE(refused(merge(cluster(), fresh)));
    EXPECT_FALSE(moved(cluster(), fresh));
}

// Over rdma only timing and the key change: every node says so in its vote, before any changes.
TEST(Merge, OverRdmaNodesAddressesAndEncryptionStay) {
    Snapshot running = cluster();
    running.set("totem.transport", "rdma");
    running.set("totem.crypto_cipher", "aes256");
    const auto changed = [&](std::string key, std::string value) {
        Snapshot s = running;
        s.set(std::move(key), std::move(value));
        return merge(running, s);
    };
    EXPECT_FALSE(refused(changed("totem.token", "5000")));
    EXPECT_FALSE(refused(changed("totem.keyfile", "/etc/motet/another")));
    EXPECT_TRUE(refused(changed("nodelist.node.1.ring0_addr", "127.0.0.3")));
    EXPECT_TRUE(refused(changed("totem.crypto_cipher", "none")));
    Snapshot third = running;
    third.set("nodelist.node.2.nodeid", "3");
    third.set("nodelist.node.2.ring0_addr", "127.0.0.3");
    EXPECT_TRUE(refused(merge(running, third)));
}

// Goal: what stays because it cannot change, and what changes beside it, are checked together.
TEST(Merge, NewValuesThatDoNotFitTheOldTransportAreRefused) {
    Snapshot fresh = cluster();
    fresh.set("totem.transport", "knet");
    EXPECT_FALSE(refused(merge(cluster(), fresh)));
    fresh.set("nodelist.node.0.ring1_addr", "127.0.1.1");
    fresh.set("nodelist.node.1.ring1_addr", "127.0.1.2");
    EXPECT_TRUE(refused(merge(cluster(), fresh)));
}

TEST(Merge, AnAddressThatHasChangedIsSeen) {
    EXPECT_TRUE(moved(cluster(), with("nodelist.node.1.ring0_addr", "127.0.0.9")));
    EXPECT_FALSE(moved(cluster(), with("totem.token", "5000")));
    EXPECT_FALSE(moved(cluster(), with("nodelist.node.1.ring1_addr", "127.0.1.9")));   // a further link
    Snapshot without = with("nodelist.node.1.ring1_addr", "127.0.1.9");
    without.erase("nodelist.node.1.ring0_addr");
    EXPECT_FALSE(moved(with("nodelist.node.1.ring1_addr", "127.0.1.9"), without));
}

// Files that list the nodes in another order, or leave ids to the addresses, mean the same.
TEST(Shared, TheOrderOfNodesDoesNotCount) {
    const auto list = [](const std::vector<int>& ids) {
        Snapshot s;
        s.set("totem.version", "2");
        for (std::size_t i = 0; i < ids.size(); ++i) {
            const std::string node = "nodelist.node." + std::to_string(i), id = std::to_string(ids[i]);
            s.set(node + ".nodeid", id);
            s.set(node + ".name", "n" + id);
            s.set(node + ".ring0_addr", "192.0.2." + id);
        }
        return s;
    };
    const std::string text = shared_settings(list({1, 2, 10}));
    EXPECT_NE(text.find("nodelist.node.2.name=n10\n"), std::string::npos) << text;
    EXPECT_EQ(text, shared_settings(list({10, 2, 1})));
    EXPECT_NE(text, shared_settings(list({1, 2, 11})));
    Snapshot derived = list({1, 2});
    derived.set(derived_id_key(1), "yes");
    EXPECT_EQ(shared_settings(derived).find("nodelist.node.1.nodeid"), std::string::npos);
}

TEST(Shared, HoldsWhatMustBeAlikeAndNothingOfTheNodesOwn) {
    Snapshot s = with("totem.interface.0.bindnetaddr", "10.0.0.0");
    s.set("totem.keyfile", "/etc/a");
    s.set("logging.debug", "on");
    const std::string text = shared_settings(s);
    EXPECT_NE(text.find("totem.token=3000\n"), std::string::npos);
    EXPECT_NE(text.find("nodelist.node.1.nodeid=2\n"), std::string::npos);
    for (const char* own : {"bindnetaddr", "keyfile", "logging", "local_node_pos"}) EXPECT_EQ(text.find(own), std::string::npos) << own;
}

}  // namespace
}  // namespace motet::config
