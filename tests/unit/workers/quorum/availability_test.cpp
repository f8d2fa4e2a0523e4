// Cases in which quorum is safe although the simplest rule would deny it, each beside the nearest one in which it is not.
#include "libs/config/totem_settings.h"
#include "tests/unit/workers/quorum/core_fixture.h"

namespace motet::quorum::test {
namespace {

Rule rule_with(NodeId nodes, const std::map<std::string, std::string>& options) {
    config::Snapshot file;
    file.set("quorum.provider", "corosync_votequorum");
    for (NodeId id = 1; id <= nodes; ++id)
        file.set("nodelist.node." + std::to_string(id - 1) + ".nodeid", std::to_string(id));
    for (const auto& [key, value] : options) file.set("quorum." + key, value);
    return config::derive(file).rule;
}

// Its nodes state their terms, as real ones do.
struct Stating : Cluster {
    Stating(NodeId nodes, const Rule& rule) : Cluster(nodes, rule) {
        for (NodeId id = 1; id <= nodes; ++id) boot(id, rule);
    }
    void boot(NodeId id, const Rule& with) {
        rule(id) = with;
        start(id);
        node(id).configure({{1, "a=1\n", ""}, with, seconds(8)});
    }
};

// Only node 1 has the tie breaker, and with an odd sum the files tell the same rule.
TEST(LastManStanding, WaitsEvenForOneNodeAsThatMayBeQuorateAlone) {
    Stating c(3, rule_with(3, {{"last_man_standing", "1"}}));
    c.boot(1, rule_with(3, {{"last_man_standing", "1"}, {"auto_tie_breaker", "1"}}));
    c.ring({1, 2, 3});
    c.ring({3});
    c.ring({1, 2});
    c.time({1, 2}, seconds(10));
    c.ring({1});
    c.ring({2, 3});
    EXPECT_TRUE(c.quorate(1));
    EXPECT_FALSE(c.quorate(2) || c.quorate(3));
}

TEST(LastManStanding, NodesThatWakeUpBringNoQuorumToAThirdOne) {
    Cluster c(5, rule_with(5, {{"last_man_standing", "1"}}));
    c.ring({1, 2, 3, 4, 5});
    c.ring({3, 4, 5});
    c.time({3, 4, 5}, seconds(10));
    c.ring({3, 4});
    c.ring({5});
    c.ring({1, 2, 5});
    EXPECT_TRUE(c.quorate(3));
    EXPECT_FALSE(c.quorate(1) || c.quorate(5));
}

TEST(LastManStanding, AWordFromBeforeTheLastCountEndsNoWait) {
    Cluster c(5, rule_with(5, {{"last_man_standing", "1"}}));
    c.ring({1, 2, 3, 4, 5});
    c.ring({4, 5});
    c.ring({1, 2, 3});
    c.time({1, 2, 3}, seconds(10));
    Bytes late;
    vq::encode_nodeinfo({3, 1, 3, vq::kQuorate}, late);
    c.ring({3, 4, 5});
    c.node(3).notes.sent.push_back(late);
    c.deliver({3, 4, 5});
    c.ring({3, 4, 5});
    EXPECT_FALSE(c.quorate(3) || c.quorate(4));
}

struct Tie : testing::Test {
    Tie() {
        c.ring({1, 2, 3, 4});
        c.ring({3, 4});
        c.ring({1, 2});
        c.ring({1});
        c.ring({2});
    }
    bool regained() {
        c.ring({1, 2});
        EXPECT_EQ(c.quorate(1), c.quorate(2));
        return c.quorate(1);
    }
    Stating c{4, rule_with(4, {{"auto_tie_breaker", "1"}})};
};

TEST_F(Tie, IsWonAgainAfterAnOutageInsideTheSurvivingHalf) {
    ASSERT_FALSE(c.quorate(1));
    replace_worker(c.node(2));
    c.node(1).reload(c.rule(1));
    c.deliver({1});
    EXPECT_TRUE(regained());
    c.ring({3, 4});
    EXPECT_FALSE(c.quorate(3));
}

TEST_F(Tie, IsNotAfterOneOfThemWasQuorateElsewhere) {
    c.ring({2, 3, 4});
    c.ring({2});
    EXPECT_FALSE(regained());
}

TEST_F(Tie, IsNotAfterOneOfThemHasVotedInARingThatItDidNotCount) {
    c.begin({2, 3, 4});
    c.node(2).core.on_process(kVotequorumService, 6, c.node(2).notes);
    c.node(2).notes.sent.clear();
    c.ring({2});
    EXPECT_FALSE(regained());
}

TEST_F(Tie, IsNotAfterTheRuleHasChanged) {
    for (const NodeId nodes : {5U, 4U}) c.node(1).reload(rule_with(nodes, {{"auto_tie_breaker", "1"}}));
    c.deliver({1});
    EXPECT_FALSE(regained());
}

TEST_F(Tie, IsNotAfterARestartOfANodeOrOfItsMembership) {
    c.node(2).core.on_leases({1, true, {}, {}, {}}, c.node(2).notes);
    c.node(2).core.on_leases({2, false, {{1, kNever}, {2, kNever}}, {}, {}}, c.node(2).notes);
    EXPECT_FALSE(regained());
    c.boot(2, c.rule(2));
    EXPECT_FALSE(regained());
}

TEST(WaitForAll, CanBeRolledOutWhileANodeIsOff) {
    Stating c(4, rule_with(4, {{"auto_tie_breaker", "1"}}));
    c.ring({1, 2, 3, 4});
    c.ring({1, 3, 4});
    for (const NodeId id : {1U, 3U, 4U}) {
        Nodes rest{1, 3, 4};
        std::erase(rest, id);
        c.ring(rest);
        c.boot(id, rule_with(4, {{"auto_tie_breaker", "1"}, {"wait_for_all", "1"}}));
        c.ring({id});
        c.ring({1, 3, 4});
        EXPECT_TRUE(c.quorate(1) && c.quorate(3) && c.quorate(4)) << "after node " << id;
    }
}

TEST(WaitForAll, EndsWhenADeviceMakesSuchAMemberQuorateLater) {
    std::map<std::string, std::string> options{{"device.model", "net"}, {"device.votes", "1"}};
    Stating c(3, rule_with(3, options));
    options["wait_for_all"] = "1";
    c.boot(2, rule_with(3, options));
    const RingId ring = c.ring({2, 3});
    for (const NodeId id : {2U, 3U}) {
        ASSERT_EQ(c.node(id).open(8, client::Interface::votequorum), kOk);
        c.node(id).ask(8, Request::device_register, record(device_name("D")));
        c.deliver({2, 3});
        c.node(id).ask(8, Request::device_poll, record(client::PollRequest{ring.seq, ring.rep, 1, device_name("D")}));
        c.deliver({2, 3});
    }
    EXPECT_TRUE(c.quorate(2) && c.quorate(3));
}

TEST(WaitForAll, DoesNotEndByVotesThatNoWorkerHasSent) {
    Stating c(3, rule_with(3, {{"wait_for_all", "1"}}));
    c.begin({1, 2});
    Bytes votes;
    vq::encode_nodeinfo({2, 1, 3, 0}, votes);
    c.node(1).core.on_process(kVotequorumService, 1, c.node(1).notes);
    c.node(2).notes.sent = {votes};
    c.deliver({1, 2});
    c.node(1).core.on_activate(kVotequorumService, 1, c.node(1).notes);
    EXPECT_EQ(c.node(1).core.reason(), Reason::waits_for_all);
}

// The files differ while an option is rolled out.
TEST(TwoNode, EitherNodeSurvivesTheOtherWithAnyFurtherOptions) {
    const std::vector<std::string> further{"last_man_standing", "allow_downscale", "expected_votes_tracking"};
    const auto pair_with = [&](unsigned chosen) {
        std::map<std::string, std::string> options{{"two_node", "1"}};
        for (std::size_t i = 0; i < further.size(); ++i)
            if ((chosen >> i & 1U) != 0) options[further[i]] = "1";
        return rule_with(2, options);
    };
    const unsigned choices = 1U << further.size();
    for (unsigned both = 0; both < choices * choices; ++both) {
        SCOPED_TRACE(both);
        const std::vector<Rule> files{pair_with(both / choices), pair_with(both % choices)};
        Stating c(2, files[0]);
        c.boot(2, files[1]);
        for (const NodeId survivor : {1U, 1U, 2U, 2U, 1U}) {
            const NodeId other = 3 - survivor;
            c.ring({1, 2});
            ASSERT_TRUE(c.quorate(1) && c.quorate(2));
            c.ring({survivor});
            ASSERT_TRUE(c.quorate(survivor));
            c.time({survivor}, seconds(10));
            c.ring({survivor});
            ASSERT_TRUE(c.quorate(survivor));
            c.boot(other, files[other - 1]);
            c.ring({other});
            ASSERT_FALSE(c.quorate(other));
        }
    }
}

TEST(TwoNode, TheLastManSurvivesANodeThatReturnsAndDiesBeforeItsVotesArrive) {
    Stating c(2, rule_with(2, {{"two_node", "1"}, {"last_man_standing", "1"}}));
    c.ring({1, 2});
    c.ring({1});
    c.time({1}, seconds(10));
    Node& survivor = c.node(1);
    ASSERT_TRUE(survivor.core.votes().last().lowered());

    c.boot(2, c.rule(2));
    c.begin({1, 2});
    for (const std::uint32_t service : {kQuorumService, kVotequorumService})
        survivor.core.on_process(service, c.round(), survivor.notes);
    ASSERT_EQ(survivor.core.votes().uncounted().size(), 2U);
    EXPECT_EQ(survivor.core.votes().holds({1, false, {{1, {90}}, {2, {10}}}, {}, {}}, {}).ns, 90);
    survivor.notes.sent.clear();
    c.ring({1});
    EXPECT_TRUE(c.quorate(1));
}

TEST(TwoNode, GivesNoSecondQuorumBesideTheLastManOfAnotherFile) {
    for (const NodeId listed : {2U, 3U}) {
        Stating c(listed, rule_with(listed, {{"last_man_standing", "1"}, {"auto_tie_breaker", "1"}}));
        c.boot(2, rule_with(2, {{"two_node", "1"}, {"last_man_standing", "1"}}));
        c.ring(listed == 2 ? Nodes{1, 2} : Nodes{1, 2, 3});
        c.ring({1, 2});
        c.time({1, 2}, seconds(10));
        ASSERT_TRUE(c.quorate(1));
        c.ring({1});
        c.ring({2});
        EXPECT_FALSE(c.quorate(2)) << listed << " nodes are listed";
    }
}

TEST(TwoNode, APauseOfTheWholeMachineCostsNoQuorumButASilentMembershipDoes) {
    constexpr Duration kLength = seconds(8);
    constexpr Instant kUntil = Instant{} + seconds(100), kWakes = kUntil + seconds(60);
    for (const bool two_node : {true, false}) {
        Cluster c(2, two_node ? rule_with(2, {{"two_node", "1"}}) : rule_with(2, {{"auto_tie_breaker", "1"}}));
        c.ring({1, 2});
        c.ring({1});
        Node& node = c.node(1);
        node.lease_length(kLength);
        node.core.on_leases({1, false, {{1, kUntil}}, {}, {}}, node.notes);
        node.core.on_time(kWakes, node.notes);
        EXPECT_EQ(c.quorate(1), two_node);
        replace_worker(node);

        ASSERT_EQ(node.open(7, client::Interface::quorum), kOk);
        Instant device_current;
        node.core.on_lease_request(7, ++node.request, {}, device_current, kWakes, node.notes);
        client::LeaseReply lease;
        std::memcpy(&lease, node.answer(7).data(), sizeof lease);
        EXPECT_EQ(lease.left_ms, 0U) << "no lock lives on that";

        node.core.on_time(kWakes + kLength / 4, node.notes);
        EXPECT_EQ(node.core.reason(), Reason::no_ring);
    }
}

TEST(Holding, QuorumEndsWithTheLastLeaseThatItNeeds) {
    Cluster c(5);
    c.ring({1, 2, 3, 4, 5});
    const auto until = [&](const wire::LeaseTable& table) { return c.node(1).core.votes().holds(table, {}).ns; };
    EXPECT_EQ(until({1, false, {{1, {90}}, {2, {10}}, {3, {50}}, {4, {70}}}, {}, {}}), 50);
    EXPECT_EQ(until({1, false, {{1, {5}}, {2, {10}}, {3, {50}}, {4, {70}}}, {}, {}}), 5);
    EXPECT_EQ(until({1, false, {{2, {9}}, {3, {9}}, {4, {9}}}, {}, {}}), 0);
    EXPECT_EQ(until({1, false, {{1, {9}}, {2, {9}}}, {{3, {9}}}, {}}), 0);
}

// Node n has n votes.
TEST(Threshold, WithATieBreakerExactlyOneOfTwoPartsMeetsIt) {
    for (NodeId nodes = 1; nodes <= 8; ++nodes) {
        Rule rule{.provider = Provider::votequorum, .wait_for_all = true, .auto_tie_breaker = true};
        for (NodeId id = 1; id <= nodes; ++id) rule.nodes.push_back({id, id});
        const auto all = static_cast<std::uint32_t>(rule.node_votes());
        const Threshold needed = threshold_of(rule, rule.threshold(all).votes, all, 1);
        for (unsigned split = 0; split < 1U << nodes; ++split) {
            Nodes one, other;
            for (NodeId id = 1; id <= nodes; ++id) ((split >> (id - 1) & 1) != 0 ? one : other).push_back(id);
            EXPECT_NE(needed.met_by(rule.votes_of(one), one), needed.met_by(rule.votes_of(other), other))
                << nodes << " " << split;
        }
    }
}

}  // namespace
}  // namespace motet::quorum::test
