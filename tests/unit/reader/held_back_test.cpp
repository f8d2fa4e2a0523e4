// Goal: a node takes a file that names another transport, and until its restart runs on as it did, defaults included.
#include <gtest/gtest.h>

#include "libs/config/changes.h"
#include "libs/config/totem_settings.h"
#include "reader/compile.h"
#include "tests/unit/needs_knet.h"

namespace motet::reader {
namespace {

using config::Snapshot;

// Every host has an address of each family.
class BothFamilies final : public Names {
public:
    std::optional<std::string> address(std::string_view host, config::IpVersion version) override {
        return std::string(version == config::IpVersion::ipv4 ? "192.0.2." : "fd00::") + host.back();
    }
    std::optional<std::uint32_t> user(std::string_view) override { return std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view) override { return std::nullopt; }
};

Result<Snapshot> compiled(const std::string& text, std::optional<Snapshot> running = std::nullopt) {
    BothFamilies names;
    Problems problems;
    const Snapshot snapshot = compile({{"/etc/motet/file", text}, {}, "1", {}, std::move(running)}, names, problems);
    return problems.ok() ? Result<Snapshot>(snapshot) : Error{problems.lines().back()};
}

std::string yaml(const std::string& totem, const std::string& top = "") {
    return top + "totem: {version: 2, cluster_name: c, " + totem +
           "}\nnodelist: [{nodeid: 1, ring0_addr: n1}, {nodeid: 2, ring0_addr: n2}]\n";
}

std::string conf(const std::string& totem, const std::string& top = "") {
    return top + "totem {\nversion: 2\ncluster_name: c\n" + totem +
           "\n}\nnodelist {\nnode {\nnodeid: 1\nring0_addr: n1\n}\nnode {\nnodeid: 2\nring0_addr: n2\n}\n}\n";
}

void expect_each_takes_each(const std::vector<std::string>& files) {
    for (const std::string& old_file : files) {
        for (const std::string& new_file : files) {
            SCOPED_TRACE(testing::Message() << old_file << "takes\n" << new_file);
            const Result<Snapshot> running = compiled(old_file), restarted = compiled(new_file);
            ASSERT_TRUE(running && restarted) << running.error().text << restarted.error().text;
            if (running->get("totem.transport") == restarted->get("totem.transport") &&
                running->get("totem.transport") != "rdma")
                continue;
            const Result<Snapshot> merged = compiled(new_file, *running);
            ASSERT_TRUE(merged) << merged.error().text;
            Snapshot in_force = *merged;
            for (const auto& [key, value] : merged->entries())
                if (key.starts_with(config::kRestartPrefix)) in_force.erase(key);
            EXPECT_EQ(in_force.entries(), running->entries());
            EXPECT_EQ(config::as_written(*merged).entries(), restarted->entries());
            EXPECT_EQ(config::shared_settings(*merged), config::shared_settings(*restarted));
            for (const std::string& key : config::waiting_for_restart(*merged)) EXPECT_FALSE(key.starts_with("motet."));
            EXPECT_EQ(compiled(new_file, *merged)->entries(), merged->entries());
            EXPECT_EQ(compiled(old_file, *merged)->entries(), running->entries());
        }
    }
}

constexpr const char* kAllowed = "allow_unencrypted: yes\n";

TEST(HeldBack, ATransportKeepsItsDefaultsInYaml) {
    MOTET_NEEDS_KNET();
    expect_each_takes_each({yaml("transport: knet"), yaml("transport: knet, transport_next: udps"), yaml("transport: udps"),
                            yaml("transport: udpu", kAllowed), yaml("transport: udp", kAllowed)});
}

TEST(HeldBack, ATransportKeepsItsDefaultsInCorosyncsSyntax) {
    MOTET_NEEDS_KNET();
    expect_each_takes_each({conf(""), conf("secauth: on"), conf("crypto_cipher: aes128\ncrypto_hash: sha1"),
                            conf("transport: udps"), conf("transport: udpu"), conf("transport: udp")});
#ifndef HAVE_RDMA
    GTEST_SKIP() << "built without rdma";
#endif
    expect_each_takes_each({conf("transport: rdma"), conf("transport: rdma", kAllowed), conf("transport: udps")});
}

TEST(HeldBack, TheKeyHasToStayInTheFileWhileItIsUsed) {
    const std::string key = "key: " + std::string(128, 'k');
    const Result<Snapshot> running = compiled(conf("transport: udps\n" + key));
    ASSERT_TRUE(running) << running.error().text;
    EXPECT_TRUE(compiled(conf("transport: udpu\n" + key), *running));
    EXPECT_NE(compiled(conf("transport: udpu"), *running).error().text.find("needed until the restart"), std::string::npos);
}

TEST(HeldBack, LastManStandingDoesNotKeepANodeWithTwoVotesOut) {
    const std::string quorum = "quorum {\nprovider: corosync_votequorum\nlast_man_standing: 1\n}\n";
    const Result<Snapshot> running = compiled(conf("transport: udps", quorum));
    ASSERT_TRUE(running) << running.error().text;
    std::string next = conf("transport: udps", quorum);
    next.insert(next.size() - 2, "node {\nnodeid: 3\nring0_addr: n3\nquorum_votes: 2\n}\n");
    BothFamilies names;
    Problems problems;
    problems.tolerant = true;
    const Snapshot merged = compile({{"/etc/motet/file", next}, {}, "1", {}, *running}, names, problems);
    EXPECT_TRUE(problems.ok()) << problems.lines().back();
    EXPECT_EQ(config::waiting_for_restart(merged), std::vector<std::string>{"quorum.last_man_standing"});
}

}  // namespace
}  // namespace motet::reader
