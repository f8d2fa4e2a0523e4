// Goal: a file can be edited however it was saved, and nothing changes in it but what was asked for.
#include "reader/edit.h"

#include <gtest/gtest.h>

namespace motet::reader {
namespace {

using config::Edits;

constexpr std::nullopt_t kGone = std::nullopt;

std::string after(const std::string& text, const Edits& edits) {
    const Result<std::string> result = edit("motet.yaml", text, edits);
    return result ? *result : result.error().text;
}

std::string with(const std::string& text, const decltype(Edits::keys)& keys) { return after(text, {keys, {}, {}, {}}); }

std::string everywhere(std::string text, const std::string& from, const std::string& to) {
    for (std::size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size())
        text.replace(at, from.size(), to);
    return text;
}

// Node 1 makes room for node 3.
const Edits kSwap{{{"totem.config_version", "8"}, {"quorum.two_node", kGone}}, {0}, {{{"name", "c"}, {"nodeid", "3"}}}, {}};

TEST(Editor, LineEndsMarksAndIndentationAreTheFilesOwn) {
    const std::pair<std::string, std::string> yaml{
        "# racks\ntotem:\n  version: 2\nnodelist:\n  - nodeid: 1\n    # left\n    name: a\n  - nodeid: 2\nquorum:\n"
        "  two_node: 1\n  provider: all\n",
        "# racks\ntotem:\n  version: 2\n  config_version: 8\nnodelist:\n    # left\n  - nodeid: 2\n  - nodeid: 3\n"
        "    name: c\nquorum:\n  provider: all\n"};
    const std::pair<std::string, std::string> conf{
        "# racks\ntotem {\n  version: 2\n}\nnodelist {\n  node {\n    # left\n    nodeid: 1\n  }\n  node {\n    nodeid: 2\n"
        "  }\n}\nquorum {\n  two_node: 1\n  provider: all\n}\n",
        "# racks\ntotem {\n  version: 2\n  config_version: 8\n}\nnodelist {\n    # left\n  node {\n    nodeid: 2\n  }\n"
        "  node {\n    nodeid: 3\n    name: c\n  }\n}\nquorum {\n  provider: all\n}\n"};
    const auto alike = [](const auto& pair, const std::string& from, const std::string& to) {
        EXPECT_EQ(after(everywhere(pair.first, from, to), kSwap), everywhere(pair.second, from, to)) << to;
    };
    for (const auto& pair : {yaml, conf}) {
        for (const char* end : {"\n", "\r\n", "\r"}) alike(pair, "\n", end);
        alike(pair, "# racks", "\xef\xbb\xbf# racks");
        alike(pair, "# racks", "# B\xfcro");
    }
    for (const char* indent : {"\t", "", "    "}) alike(conf, "  ", indent);
    alike(conf, "all\n}\n", "all\n}");
    alike(yaml, "all\n", "all");
    alike(yaml, "all\n", "all\n...\n");
    alike(yaml, "# racks", "---");
    alike(yaml, "version: 2\n", "version :\t2\t# why\n");
    alike(yaml, "\n", "\n  ");
}

TEST(Editor, RepeatedKeysAndSectionsAreAllFound) {
    const std::string text =
        "quorum {\n\xc2\xa0\xc2\xa0two_node: 1\n}\nquorum {\n  two_node:\n  provider: all\n  two_node:1\n}\n";
    EXPECT_EQ(with(text, {{"quorum.two_node", kGone}}), "quorum {\n  provider: all\n}\n");
    EXPECT_EQ(with(text, {{"quorum.two_node", "0"}, {"quorum.votes", "1"}}),
              "quorum {\n\xc2\xa0\xc2\xa0two_node: 0\n  votes: 1\n}\nquorum {\n  two_node: 0\n  provider: all\n  "
              "two_node:0\n}\n");
    const std::string daemon = "logging {\n logging_daemon {\n  name: corosync\n  debug: on\n }\n}\n";
    EXPECT_EQ(with(daemon, {{"logging.debug", "off"}}), everywhere(daemon, ": on", ": off"));
}

TEST(Editor, YamlKeepsItsStyle) {
    EXPECT_EQ(after("totem: {version: 2}  # why\nnodelist: [{nodeid: 1}, nodeid: 2]\nquorum: {provider: all, two_node: 1}",
                    kSwap),
              "totem: {version: 2, config_version: 8}  # why\nnodelist: [nodeid: 2, {nodeid: 3, name: c}]\n"
              "quorum: {provider: all}");
    EXPECT_EQ(after("totem: {}\nnodelist:\n- {nodeid: 1}\n- {nodeid: 2}\n", kSwap),
              "totem: {config_version: 8}\nnodelist:\n- {nodeid: 2}\n- {nodeid: 3, name: c}\n");
    EXPECT_EQ(after("totem: ~ # why\nnodelist:\n-   nodeid: 1", kSwap),
              "totem: # why\n  config_version: 8\nnodelist:\n-   nodeid: 3\n    name: c\n");
    EXPECT_EQ(with("nodelist:\n  - name: a\n    nodeid: 1\n  - name: b\n",
                   {{"nodelist.node.0.name", kGone}, {"nodelist.node.1.name", kGone}}),
              "nodelist:\n  - nodeid: 1\n  - {}\n");
    EXPECT_EQ(after("nodelist: [{nodeid: 1\n  }]", {{}, {}, {{{"nodeid", "2"}}}, {}}),
              "nodelist: [{nodeid: 1\n  }, {nodeid: 2}]");
    EXPECT_EQ(with("nodelist: [nodeid: 1]", {{"nodelist.node.0.name", "a"}}), "nodelist: [{nodeid: 1, name: a}]");
}

TEST(Editor, JsonStaysJson) {
    EXPECT_EQ(after(R"({
  "totem": {
    "version": 2
  },
  "nodelist": [
    {
      "nodeid": 1
    }
  ],
  "quorum": {"two_node":1}
})",
                    kSwap),
              R"({
  "totem": {
    "version": 2,
    "config_version": 8
  },
  "nodelist": [
    {"nodeid": 3, "name": "c"}
  ]
})");
}

TEST(Editor, ValuesOfSeveralLinesAreReplacedWholeAndOtherwiseKeepTheirMeaning) {
    for (const char* old : {">- # why\n    a\n    # b", "a\n    b # why", "| # why"})
        EXPECT_EQ(with("totem:\n  key: " + std::string(old) + "\n  version: 2\n", {{"totem.key", "k"}}),
                  "totem:\n  key: k # why\n  version: 2\n");
    EXPECT_EQ(with("totem:\n  key: 'a''\n    b'\n", {{"totem.key", "k"}}), "totem:\n  key: \"k\"\n");
    EXPECT_EQ(with("totem:\n  key: |\n    a\n    # b\n  token: 1\n", {{"totem.key", kGone}}), "totem:\n  token: 1\n");
    EXPECT_EQ(with("totem:\n  key: |\n    a\n", {{"totem.token", "1"}}), "totem:\n  key: |\n    a\n  token: 1\n");
    // A line end behind it would become a part of it.
    EXPECT_EQ(after("totem:\n  key: |\n    a", {{}, {}, {}, {"why"}}), "totem:\n  key: \"a\"\n# why\n");
}

TEST(Editor, SectionsAndItemsComeAndGoWithTheirKeys) {
    decltype(Edits::keys) keys{{"allow_unencrypted", "yes"},
                               {"logging.logger_subsys.CPG.subsys", "CPG"},
                               {"logging.logger_subsys.CPG.to_syslog", "no"},
                               {"quorum.device.net.host", "fd00::1"},
                               {"totem.interface.1.mcastport", "7"}};
    const std::string yaml = "totem:\n   version: 2\n   # token: 1\n", conf = "totem {\n\tversion: 2\n}\n";
    const std::string more_yaml = with(yaml, keys), more_conf = with(conf, keys);
    EXPECT_EQ(more_yaml,
              "totem:\n   version: 2\n   interface:\n      - linknumber: 1\n        mcastport: 7\n   # token: 1\n"
              "allow_unencrypted: yes\nlogging:\n   logger_subsys:\n      - subsys: CPG\n        to_syslog: no\n"
              "quorum:\n   device:\n      net:\n         host: \"fd00::1\"\n");
    EXPECT_NE(more_conf.find("\tinterface {\n\t\tlinknumber: 1\n\t\tmcastport: 7\n\t}\n}\n"), std::string::npos)
        << more_conf;
    for (auto& [key, value] : keys) value.reset();
    EXPECT_EQ(with(more_yaml, keys), yaml);
    EXPECT_EQ(with(more_conf, keys), conf);
    EXPECT_EQ(with(yaml, keys), yaml);
}

TEST(Editor, WhatCannotBeDoneIsSaidWithoutTheValue) {
    const std::string conf = "totem {\n}\n", refusal =
                                                 "motet.yaml: totem.key cannot be changed: the edited file would not have "
                                                 "the wanted settings; change the file by hand";
    for (const std::string& value :
         {std::string("a\ntoken: 1"), std::string("a {"), std::string(" a"), std::string(600, 'k')})
        EXPECT_EQ(with(conf, {{"totem.key", value}}), refusal);
    EXPECT_EQ(with("totem:\n", {{"totem.key", "a\n\"b\": {"}}), "totem:\n  key: \"a\\n\\\"b\\\": {\"\n");
    EXPECT_NE(with(conf, {{"nodelist.node.0.name", "a"}}).find("no such node"), std::string::npos);
    EXPECT_NE(after(conf, {{}, {0}, {}, {}}).find("no such node"), std::string::npos);
    EXPECT_NE(after(conf, {{}, {}, {}, {"a\n#b"}}).find("cannot be changed"), std::string::npos);
    EXPECT_NE(with(conf, {{"services.0.name", "a"}}).find("by hand only"), std::string::npos);
    EXPECT_NE(with("totem {\n", {{"totem.token", "1"}}).find("Missing closing brace"), std::string::npos);
    EXPECT_EQ(after("totem {\n", {}), "totem {\n");
}

TEST(Editor, WhichKeysAreEditableIsKnownBeforehand) {
    for (const char* key : {"allow_unencrypted", "totem.key", "metrics.listen", "quorum.device.heuristics.exec_ping",
                            "nodelist.node.12.ring1_addr", "totem.interface.7.ttl", "logging.logger_subsys.CPG.debug"})
        EXPECT_TRUE(config::is_editable(key)) << key;
    for (const char* key : {"", ".a", "totem", "totem.", "totem.interface", "totem.interface.ttl", "totem.interface.8.ttl",
                            "totem.interface.0.linknumber", "totem.interface.0.member.0", "nodelist.node.01.name",
                            "nodelist.local_node_pos", "motet.file", "uidgid.config.uid.5", "services.0.name"})
        EXPECT_FALSE(config::is_editable(key)) << key;
}

TEST(Editor, ARequestArrivesWholeOrNotAtAll) {
    const std::string bytes = config::EditRequest{"text", {kSwap.keys, {4}, kSwap.added_nodes, {"why"}}}.encode();
    const Result<config::EditRequest> request = config::EditRequest::decode(bytes);
    ASSERT_TRUE(request);
    EXPECT_EQ(request->edits.keys, kSwap.keys);
    EXPECT_EQ(request->encode(), bytes);
    for (std::size_t size = 0; size < bytes.size(); ++size)
        EXPECT_FALSE(config::EditRequest::decode(bytes.substr(0, size)));
}

}  // namespace
}  // namespace motet::reader
