// Which address a host name has while the node runs.
#include "reader/host_names.h"

#include <gtest/gtest.h>

#include <map>

#include "libs/config/changes.h"
#include "reader/compile.h"

namespace motet::reader {
namespace {

using Lines = std::vector<std::string>;

class HostTable final : public Names {
public:
    explicit HostTable(std::map<std::string, std::string> table) : table_(std::move(table)) {}
    std::optional<std::string> address(std::string_view host, config::IpVersion /*version*/) override {
        const auto found = table_.find(std::string(host));
        return found == table_.end() ? std::nullopt : std::optional(found->second);
    }
    std::optional<std::uint32_t> user(std::string_view /*name*/) override { return std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view /*name*/) override { return std::nullopt; }

private:
    std::map<std::string, std::string> table_;
};

class HostNames : public testing::Test {
protected:
    // Of node a, among a, b and c.
    config::Snapshot read(std::map<std::string, std::string> table, std::optional<config::Snapshot> running = {}) {
        std::string text = "allow_unencrypted: yes\ntotem:\n  version: 2\n  transport: udpu\nnodelist:\n";
        for (const char name : {'a', 'b', 'c'})
            text += std::string("  - name: ") + name + "\n    ring0_addr: " + name + "\n" +
                    (ids_ ? "    nodeid: " + std::to_string(name - 'a' + 1) + "\n" : "");
        HostTable names(std::move(table));
        problems_ = {};
        return compile({{"motet.yaml", text}, {}, "a", {}, std::move(running)}, names, problems_);
    }
    config::Snapshot all() { return read({{"a", "192.0.2.1"}, {"b", "192.0.2.2"}, {"c", "192.0.2.3"}}); }

    Lines looked_up(const std::vector<NodeId>& down, std::map<std::string, std::string> table) {
        Bytes body;
        Writer out(body);
        for (const NodeId id : down) out.u32(id), out.u8(0);
        HostTable names(std::move(table));
        const config::Snapshot before = all();
        return address_changes(before, with_new_addresses(before, body, names));
    }

    bool ids_ = true;
    Problems problems_;
};

TEST_F(HostNames, APeerMayBeWithoutAnAddressButNotWithoutAnId) {
    const config::Snapshot partly = read({{"a", "192.0.2.1"}});
    EXPECT_TRUE(problems_.ok());
    EXPECT_EQ(config::derive(partly).nodes.at(1).addresses, Lines{"b"});
    EXPECT_EQ(config::shared_settings(partly), config::shared_settings(all()));
    EXPECT_FALSE(config::moved(partly, all()));
    ids_ = false;
    read({{"a", "192.0.2.1"}});
    EXPECT_TRUE(problems_.for_now());
}

TEST_F(HostNames, AReloadKeepsTheLastAddressUnlessAnotherNodeHasItNow) {
    const config::Snapshot before = all();
    EXPECT_EQ(address_changes(before, read({}, before)), Lines());
    EXPECT_TRUE(problems_.ok());
    EXPECT_EQ(address_changes(before, read({{"b", "192.0.2.3"}}, before)),
              (Lines{"b (node 2, link 0): 192.0.2.2 -> 192.0.2.3", "c (node 3, link 0): 192.0.2.3 -> no address"}));
    EXPECT_TRUE(problems_.ok());
}

TEST_F(HostNames, OnlyPeersThatAreDownFollowTheirNames) {
    EXPECT_EQ(looked_up({1, 3}, {{"a", "192.0.2.7"}, {"b", "192.0.2.8"}, {"c", "192.0.2.9"}}),
              Lines{"c (node 3, link 0): 192.0.2.3 -> 192.0.2.9"});
    EXPECT_EQ(looked_up({2, 3}, {{"b", "192.0.2.3"}, {"c", "192.0.2.2"}}).size(), 2U);
    ids_ = false;
    EXPECT_EQ(looked_up({0xc0000203}, {{"c", "192.0.2.9"}}), Lines());
}

TEST_F(HostNames, AnAnswerOfNoUseChangesNothing) {
    for (const char* address : {"", "192.0.2.1", "192.0.2.2", "127.0.1.1", "0.0.0.0", "239.1.1.1", "2001:db8::3"})
        EXPECT_EQ(looked_up({3}, {{"c", address}}), Lines()) << address;
}

}  // namespace
}  // namespace motet::reader
