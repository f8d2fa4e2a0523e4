// The file that motetctl create writes is valid, and says what was asked for.
#include "libs/config/new_cluster.h"

#include <gtest/gtest.h>

#include "reader/compile.h"
#include "tests/unit/needs_knet.h"

namespace motet::config {
namespace {

class NoNames final : public reader::Names {
public:
    std::optional<std::string> address(std::string_view, IpVersion) override { return std::nullopt; }
    std::optional<std::uint32_t> user(std::string_view) override { return std::nullopt; }
    std::optional<std::uint32_t> group(std::string_view) override { return std::nullopt; }
};

NewCluster cluster(const std::vector<std::string>& nodes) {
    NewCluster out{"demo", "udps", {}};
    for (const std::string& text : nodes) {
        const auto node = parse_new_node(text);
        EXPECT_TRUE(node) << node.error().text;
        if (node) out.nodes.push_back(*node);
    }
    return out;
}

TEST(NewCluster, ItsFileIsValidWithoutAWord) {
    MOTET_NEEDS_KNET();
    for (const std::vector<std::string>& nodes : std::vector<std::vector<std::string>>{
             {"alpha=192.0.2.1"},
             {"alpha=192.0.2.1", "beta=192.0.2.2"},
             {"a=192.0.2.1,198.51.100.1", "b=192.0.2.2,198.51.100.2", "c=192.0.2.3,198.51.100.3"},
             {"yes=fd00::1", "007=fd00::2"},
             {"192.0.2.1", "192.0.2.2"}})
        for (const char* transport : {"udps", "knet"}) {
            NewCluster made = cluster(nodes);
            made.transport = transport;
            ASSERT_EQ(fault_of(made), "");
            const reader::Input input{{"motet.yaml", motet_yaml(made)}, {}, "1", {"x", {}}, std::nullopt, false};
            NoNames names;
            reader::Problems problems;
            const Snapshot snapshot = reader::compile(input, names, problems);
            EXPECT_TRUE(problems.lines().empty()) << problems.lines()[0] << "\n" << motet_yaml(made);
            const TotemSettings settings = derive(snapshot);
            ASSERT_EQ(settings.nodes.size(), nodes.size());
            EXPECT_EQ(settings.nodes[0].name, made.nodes[0].name);
            EXPECT_EQ(settings.nodes[0].addresses, made.nodes[0].addresses);
            EXPECT_TRUE(settings.encrypted);
            EXPECT_TRUE(settings.votequorum);
            EXPECT_EQ(snapshot.flag("quorum.two_node"), nodes.size() == 2);
        }
}

TEST(NewCluster, WhatCannotBeIsRefusedWithTheReason) {
    for (const auto& [text, why] : std::initializer_list<std::pair<const char*, const char*>>{
             {"", "no name"},
             {"=192.0.2.1", "no name"},
             {"a b=192.0.2.1", "no name"},
             {"-a", "no name"},
             {"a=", "no address"},
             {"a=192.0.2.1,", "no address"},
             {"a=192.0.2.1/24", "write 192.0.2.1"},
             {"a=beta", "no address"},
             {"a=1.1.1.1,1.1.1.2,1.1.1.3,1.1.1.4,1.1.1.5,1.1.1.6,1.1.1.7,1.1.1.8,1.1.1.9", "at most 8"}}) {
        const auto node = parse_new_node(text);
        ASSERT_FALSE(node) << text;
        EXPECT_NE(node.error().text.find(why), std::string::npos) << node.error().text;
    }
    EXPECT_NE(fault_of(cluster({})).find("no nodes"), std::string::npos);
    EXPECT_NE(fault_of(cluster({"a=192.0.2.1", "a=192.0.2.2"})).find("a appears twice"), std::string::npos);
    EXPECT_NE(fault_of(cluster({"a=192.0.2.1", "b=192.0.2.1"})).find("192.0.2.1 appears twice"), std::string::npos);
    EXPECT_NE(fault_of(cluster({"a=192.0.2.1,192.0.2.9", "b=192.0.2.2"})).find("one for each link"), std::string::npos);
    NewCluster odd = cluster({"a=192.0.2.1"});
    odd.name = "x\": y";
    EXPECT_NE(fault_of(odd), "");
    odd = cluster({"a=192.0.2.1"});
    odd.transport = "udp";
    EXPECT_NE(fault_of(odd), "");
}

}  // namespace
}  // namespace motet::config
