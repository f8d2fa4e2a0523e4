// The state that a worker of an older release left is taken up: a node may be upgraded while it runs.
#include <gtest/gtest.h>

#include "tests/unit/workers/quorum/core_fixture.h"

namespace motet::quorum::test {
namespace {

// Node 1 of four, with auto_tie_breaker and wait_for_all, in ring 1.4 of all. Connection 7 is told of quorum, 8 of
// votequorum.
constexpr std::string_view kState =
    "3155514d0100000001000000010000000400000004000000020000000100000001000000040000000c000000030000000100000001000000040000"
    "00"
    "0c000000040000000100000001000000040000000c0000000100000001000000010000000400000009000000010000000400000000000000040000"
    "00"
    "0100000002000000030000000400000004000000010000000200000003000000040000000400000001000000020000000300000004000000030000"
    "00"
    "0000000004000000000000000100000004000000010100000000010000000003000000040000000100000001000000000100000000000000000000"
    "00"
    "0000000000ffffffffffffff7f000000000000000000ffffffffffffff7f0001000000040000000000000004000000010000000200000003000000"
    "04"
    "0000000400000001000000020000000300000004000000040000000100000002000000030000000400000000000000010000000000000000000101"
    "00"
    "0000000000000000000000000000000000000000000000000200000007000000000000000100000001010100000000000000000000000800000000"
    "00"
    "0000020000000101010000004d00000000000000";

// Format MQU3: node 1 of three in ring 1.4 of all. Connection 7 is told of quorum.
constexpr std::string_view kWithoutLeases =
    "3355514d010000000103000000010000000300000000000000000000000000000000000000000000000000e40b540200000000e40b5402000000"
    "00ac23fc060000000100000004000000000000000100000004000000000000000300000001000000020000000300000006000000020000000100"
    "00000300000001000000010000000100000000c2eb0b00000000ffffffffffffff7f000300000001000000010300000001000000030000000000"
    "0000000000000000000000000000000000000000e40b540200000000e40b540200000000ac23fc06000000030000000200000001000000010000"
    "00030000000800000003000000010000000100000003000000080000000100000001000000010000000300000009000000010000000400000000"
    "00000003000000010000000200000003000000030000000100000002000000030000000300000001000000020000000300000002000000000000"
    "00030000000000000001000000030000000101000000000100000000020000000300000001000000010000000000000000000000000000000000"
    "00000000ffffffffffffff7f000000000000000000ffffffffffffff7f0000000000030000000101000000040000000000000003000000010000"
    "00020000000300000003000000010000000200000003000000030000000100000002000000030000000000000001000000000000000000010100"
    "00000000000000000000000000000000000000000000000000010000000700000000000000010000000101010000000000000000000000";

Bytes from_hex(std::string_view text) {
    Bytes out;
    for (std::size_t i = 0; i + 1 < text.size(); i += 2)
        out.push_back(static_cast<std::uint8_t>(std::stoul(std::string(text.substr(i, 2)), nullptr, 16)));
    return out;
}

TEST(OlderSnapshot, IsTakenUpAndItsClientsHearOfTheNextRing) {
    Settings s;
    s.auto_tie_breaker = s.wait_for_all = true;
    Cluster c(4, s);
    c.ring({1, 2, 3, 4});
    Node& node = c.node(1);
    node.core = Core(c.settings(1));
    ASSERT_TRUE(node.core.restore(from_hex(kState)));
    node.core.on_settings_seen(c.settings(1), node.notes);
    EXPECT_TRUE(node.notes.sent.empty()) << "the configuration is the one that it knew";
    EXPECT_TRUE(node.core.quorate());
    ASSERT_EQ(node.open(9, client::Interface::quorum), kOk);
    ASSERT_EQ(node.track(9, 1), kOk);
    EXPECT_EQ(node.notes.events[9], (Lines{"nodelist 1.4 [1 2 3 4] joined [] left []", "quorum 1 1.4 [1 2 3 4]"}));
    c.ring({1, 2});
    EXPECT_EQ(node.notes.events[7].back(), "quorum 1 1.8 [1 2]") << "the half with the lowest node goes on";
    EXPECT_EQ(node.notes.events[8].back(), "vquorum 1 [2 1 3 2 4 2 1 1]");

    Bytes again;
    node.core.save(again);
    Core next(c.settings(1));
    EXPECT_TRUE(next.restore(again));
}

TEST(OlderSnapshot, WithoutLeasesItsDecisionStandsUntilMembershipTellsOfSome) {
    Node node(votes_of(1, 3));
    ASSERT_TRUE(node.core.restore(from_hex(kWithoutLeases)));
    EXPECT_TRUE(node.core.quorate());
    EXPECT_EQ(node.core.expires(), kNever);
    node.core.on_leases({1, false, {{1, Instant{1}}}}, node.notes);
    EXPECT_EQ(node.notes.events[7], Lines{"quorum 0 1.4 [1 2 3]"});
}

TEST(OlderSnapshot, AReloadThatItMissedIsMadeUpFor) {
    Core core(votes_of(1, 5));
    ASSERT_TRUE(core.restore(from_hex(kState)));
    Notebook out;
    core.on_settings_seen(votes_of(1, 5), out);
    EXPECT_EQ(core.votes().expected_votes(), 5u);
    EXPECT_FALSE(out.sent.empty());
}

}  // namespace
}  // namespace motet::quorum::test
