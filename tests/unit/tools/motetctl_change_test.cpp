// What the commands that change a cluster decide without asking anybody: the effect on quorum and pasted words.
#include <gtest/gtest.h>

#include "libs/base/text.h"
#include "tools/motetctl/change/quorum_rule.h"
#include "tools/motetctl/programs.h"

namespace motet::ctl {
namespace {

Rule rule(NodeId nodes, const char* key = "x", const char* value = "") {
    config::Snapshot file;
    file.set("quorum.provider", "corosync_votequorum");
    file.set(key, value);
    for (NodeId id = 1; id <= nodes; ++id)
        file.set("nodelist.node." + std::to_string(id - 1) + ".nodeid", std::to_string(id));
    return rule_of(file);
}

TEST(QuorumRule, NodesThatAreMissedStartFromTheExpectedVotesOfTheirFile) {
    const Rule low = rule(5, "quorum.expected_votes", "3");
    EXPECT_EQ(low.needed, 3U);
    EXPECT_NE(danger_of({.before = low, .after = low, .ring = {1, 2, 3}, .stopped = {}, .missed = {4, 5}, .new_key = true}),
              "");
}

TEST(QuorumRule, RefusesWhatCostsQuorumOrAllowsTwo) {
    const Rule pair = rule(2, "quorum.two_node", "1"), device = rule(2, "quorum.device.model", "net");
    EXPECT_EQ(danger_of({rule(3), rule(4), {1, 2, 3}, {}, {}}), "");
    EXPECT_EQ(danger_of({rule(3), rule(4), {1, 2}, {}, {3}}),
              "the change would cost quorum: 2 of 4 votes present, 3 needed");
    EXPECT_EQ(danger_of({rule(3), pair, {1, 2, 3}, {3}, {}}), "");
    EXPECT_NE(danger_of({rule(3), pair, {1, 3}, {3}, {2}}), "");
    EXPECT_EQ(danger_of({pair, rule(1), {1}, {}, {2}}), "");
    EXPECT_NE(danger_of({pair, device, {1}, {}, {2}}), "");
    EXPECT_EQ(danger_of({device, device, {1}, {}, {2}, true}), "");
    EXPECT_NE(danger_of({device, pair, {1}, {}, {2}, true}), "");
    EXPECT_NE(danger_of({rule(3), rule(1), {}, {}, {2, 3}}), "");
    EXPECT_EQ(danger_of({rule(3), rule(3), {}, {}, {2, 3}}), "");
    EXPECT_NE(danger_of({rule(3), rule(3), {}, {}, {2, 3}, false, true}), "");
}

TEST(Programs, AShellReadsAQuotedWordAsItWas) {
    for (const std::string word :
         {"", "plain/path", "my cluster", "it's", "$(x) `y` \"z\" \\ * ~ !", "b\xc3\xbcro", "a\nb\x1b'\\\xff"}) {
        EXPECT_EQ(printable(quoted(word)), quoted(word));
        EXPECT_EQ(run_one({{"bash", "-c", "printf %s " + quoted(word)}}, std::chrono::seconds(60)).output, word);
    }
}

TEST(Text, Utf8StaysAndControlCharactersDoNot) {
    EXPECT_EQ(printable("b\xc3\xbcro \xe2\x82\xac"), "b\xc3\xbcro \xe2\x82\xac");
    EXPECT_EQ(printable("a\n\x1b\x7f\x9b\xc2\x9b\xe2\x80\xa8\xc3"), "a???????");
    EXPECT_EQ(printable_lines("a\r\nb"), "a?\nb");
    EXPECT_EQ(from_hex(hex(std::string("\0\xff", 2)) + "zz"), std::string("\0\xff", 2));
}

}  // namespace
}  // namespace motet::ctl
