// Which family the names of a link get, where the sources of names do not agree.
#include "reader/families.h"

#include <gtest/gtest.h>

#include "reader/compile.h"

namespace motet::reader {
namespace {

using config::IpVersion;

// For each name the families that its sources know, in their order: "4 6" has IPv4 in /etc/hosts and IPv6 in the name
// server.
class Sources final : public Names {
public:
    explicit Sources(std::array<std::string, 3> known) : known_(std::move(known)) {}
    std::optional<std::string> address(std::string_view host, IpVersion version) override {
        const std::string number(host.substr(1));
        std::string known = known_.at(std::stoul(number) - 1);
        if (version == IpVersion::ipv6_4) known = known.substr(0, known.find(' '));
        if (version != IpVersion::ipv4 && known.find('6') != std::string::npos) return "fd00::" + number;
        if (version != IpVersion::ipv6 && known.find('4') != std::string::npos) return "192.0.2." + number;
        return std::nullopt;
    }
    std::optional<std::uint32_t> user(std::string_view /*name*/) override { return std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view /*name*/) override { return std::nullopt; }

private:
    std::array<std::string, 3> known_;
};

// Of node 1.
config::Snapshot read(Sources names, std::optional<config::Snapshot> running = {}) {
    std::string text = "allow_unencrypted: yes\ntotem:\n  version: 2\n  transport: udpu\nnodelist:\n";
    for (const std::string id : {"1", "2", "3"}) text.append("  - nodeid: " + id).append("\n    ring0_addr: n" + id + "\n");
    Problems problems;
    config::Snapshot snapshot = compile({{"motet.yaml", text}, {}, "1", {}, std::move(running)}, names, problems);
    EXPECT_TRUE(problems.ok()) << problems.lines().back();
    return snapshot;
}

config::Snapshot looked_up(const config::Snapshot& running, Sources names, NodeId node, std::uint8_t link) {
    Bytes body;
    Writer out(body);
    out.u32(node);
    out.u8(link);
    return with_new_addresses(running, body, names, {"n1", {"192.0.2.1", "fd00::1"}});
}

// And the advice for ip_version.
std::string addresses(const config::Snapshot& snapshot) {
    std::string all;
    for (const config::NodeSettings& node : config::derive(snapshot).nodes) all += node.addresses[0] + " ";
    return all.append(snapshot.get_or(config::family_key(0), "-"));
}

TEST(Families, TheFirstSourceDecides) {
    EXPECT_EQ(addresses(read(Sources({"4 6", "4 6", "4 6"}))), "192.0.2.1 192.0.2.2 192.0.2.3 -");
    EXPECT_EQ(addresses(read(Sources({"46", "46", "46"}))), "fd00::1 fd00::2 fd00::3 -");
}

TEST(Families, AnOwnNameThatIsMadeUpFromTheInterfacesFollowsThePeers) {
    EXPECT_EQ(addresses(read(Sources({"46", "4", "4"}))), "192.0.2.1 192.0.2.2 192.0.2.3 ipv4");
}

TEST(Families, AReloadKeepsTheFamilyUnlessThatWasAGuess) {
    const config::Snapshot running = read(Sources({"4", "4", "4"}));
    EXPECT_EQ(addresses(read(Sources({"46", "46", "46"}), running)), "192.0.2.1 192.0.2.2 192.0.2.3 ipv4");
    EXPECT_EQ(addresses(read(Sources({"6", "", ""}), running)), "192.0.2.1 192.0.2.2 192.0.2.3 ipv4");
    EXPECT_EQ(addresses(read(Sources({"4", "4", "4"}), read(Sources({"46", "", ""})))), "192.0.2.1 192.0.2.2 192.0.2.3 -");
}

TEST(Families, AGuessIsRevisedWhenThePeersGetAddresses) {
    const config::Snapshot guessed = read(Sources({"46", "", ""}));
    EXPECT_EQ(addresses(looked_up(guessed, Sources({"46", "", ""}), 2, 0)), "fd00::1 n2 n3 -");
    EXPECT_EQ(addresses(looked_up(guessed, Sources({"4 6", "4", "4"}), 2, 0)), "192.0.2.1 192.0.2.2 192.0.2.3 ipv4");
}

TEST(Families, OnlyARequestChangesAFamilyInWhichPeersHaveAddressesAndOnlyOnce) {
    const Sources both({"4 6", "4 6", "4 6"});
    config::Snapshot running = looked_up(read(both), both, 2, 0);
    EXPECT_EQ(addresses(running), "192.0.2.1 192.0.2.2 192.0.2.3 -");
    for (int request = 0; request < 2; ++request) {
        running = looked_up(running, both, 1, config::kToIpv6);
        EXPECT_EQ(addresses(running), "fd00::1 fd00::2 fd00::3 ipv6");
    }
}

}  // namespace
}  // namespace motet::reader
