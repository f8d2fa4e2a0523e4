// Nodes that meet with different files.
#include "workers/quorum/terms.h"

#include <random>

#include "libs/config/totem_settings.h"
#include "tests/unit/workers/quorum/core_fixture.h"

namespace motet::quorum::test {
namespace {

using Keys = std::map<std::string, std::string>;

config::Snapshot file_of(NodeId nodes, const Keys& more = {}) {
    config::Snapshot file;
    file.set("quorum.provider", "corosync_votequorum");
    for (NodeId id = 1; id <= nodes; ++id) {
        const std::string node = "nodelist.node." + std::to_string(id - 1);
        file.set(node + ".nodeid", std::to_string(id));
        file.set(node + ".ring0_addr", "192.0.2." + std::to_string(id));
    }
    for (const auto& [key, value] : more) file.set(key, value);
    return file;
}

struct Site : Cluster {
    explicit Site(const config::Snapshot& file, NodeId nodes) : Cluster(nodes) {
        for (NodeId id = 1; id <= nodes; ++id) boot(id, file);
    }
    void boot(NodeId id, const config::Snapshot& file) {
        rule(id) = own_file(file).rule;
        start(id);
        node(id).configure(own_file(file));
    }
    // One node after the other, with what each sends delivered in between.
    void reload(const Nodes& members, const config::Snapshot& file) {
        for (const NodeId id : members) {
            node(id).configure(own_file(file), true);
            deliver(members);
        }
    }
    std::string troubles(NodeId id) {
        std::string all;
        for (const Trouble& one : node(id).core.troubles()) all += one.text + "\n";
        return all;
    }
    bool ever_lost_quorum(NodeId id) {
        return std::ranges::any_of(node(id).notes.notes, [](const std::string& n) { return n.starts_with("not quorate"); });
    }
};

const Keys kPair{{"quorum.two_node", "1"}};
const Keys kHeavyFirst{{"nodelist.node.0.quorum_votes", "2"}};

TEST(Terms, FilesThatMeanTheSameHaveTheSame) {
    const Keys spelled_out{{"quorum.two_node", "0"},
                           {"totem.token", "3000"},
                           {"totem.keyfile", "/elsewhere"},
                           {"nodelist.node.1.ring0_addr", "10.0.0.2"},
                           {"nodelist.node.2.quorum_votes", "1"}};
    EXPECT_EQ(terms_of(file_of(3)), terms_of(file_of(3, spelled_out)));
    EXPECT_EQ(terms_of(file_of(2)),
              terms_of(file_of(2, {{"nodelist.node.0.nodeid", "2"}, {"nodelist.node.1.nodeid", "1"}})));
    EXPECT_EQ(terms_of(file_of(4, {{"quorum.wait_for_all", "1"}})),
              terms_of(file_of(4, {{"motet.restart.quorum.wait_for_all", "1"}})));
}

TEST(Terms, TheLargestClusterFitsAndItsLastNodeCounts) {
    const Terms all = terms_of(file_of(kNodesMax));
    EXPECT_LE(std::max(all.quorum.size(), all.other.size()), wire::kTermsTextMax);
    EXPECT_NE(all.quorum, terms_of(file_of(kNodesMax - 1)).quorum);
}

TEST(Terms, ACutStatementIsNone) {
    Bytes message;
    wire::encode_statement(wire::Service::votequorum, {7, true, terms_of(file_of(3)), {}, {}, 0, 0, {}}, message);
    EXPECT_EQ(wire::decode_statement(message, false)->terms, terms_of(file_of(3)));
    EXPECT_TRUE(vq::decode_reconfigure(message, false)) << "Corosync must not count it as malformed";
    for (std::size_t size = 0; size < message.size(); ++size)
        EXPECT_FALSE(wire::decode_statement(ByteView(message).first(size), false));
}

TEST(Terms, ThePreferredNodeFollowsTheBytesThatOlderNodesRead) {
    Bytes without, with;
    wire::Statement statement;
    wire::encode_statement(wire::Service::votequorum, statement, without);
    statement.preferred = 3;
    wire::encode_statement(wire::Service::votequorum, statement, with);
    EXPECT_EQ(wire::decode_statement(without, false)->preferred, 0U);
    EXPECT_EQ(wire::decode_statement(with, false)->preferred, 3U);
    const auto body = [&](const Bytes& message) {
        return ByteView(message).first(without.size()).subspan(wire::kRequestHeaderSize);
    };
    EXPECT_TRUE(std::ranges::equal(body(with), body(without)));
}

TEST(Rule, IsSatisfiedByAQuorumOrByVotesThatLeaveNone) {
    const auto satisfied = [](NodeId nodes, const Keys& more, const Nodes& some, bool device = false) {
        return own_file(file_of(nodes, more)).rule.satisfied_by(some, device);
    };
    EXPECT_TRUE(satisfied(5, {}, {1, 2, 5}));
    EXPECT_FALSE(satisfied(5, {}, {1, 2, 6}));
    EXPECT_TRUE(satisfied(4, {}, {3, 4}));
    EXPECT_TRUE(satisfied(2, kPair, {2}));
    EXPECT_FALSE(satisfied(2, kHeavyFirst, {2}));
    const Keys tie{{"quorum.auto_tie_breaker", "1"}, {"quorum.auto_tie_breaker_node", "9 3 1"}};
    EXPECT_EQ(own_file(file_of(4, tie)).rule.tie_breaker, 3U);
    EXPECT_FALSE(satisfied(4, tie, {3, 4}) || satisfied(4, tie, {1, 2})) << "the tie breaker moves with the ring";
    const Keys device{{"quorum.device.model", "net"}};
    EXPECT_TRUE(satisfied(2, device, {2}, true));
    EXPECT_FALSE(satisfied(2, device, {2}, false));
}

TEST(RollingRestart, WithANewFileCostsNoQuorum) {
    const Nodes all{1, 2, 3, 4, 5};
    for (const config::Snapshot& next : {file_of(5, {{"quorum.wait_for_all", "1"}}), file_of(6), file_of(5, kHeavyFirst)}) {
        Site site(file_of(5), 5);
        site.ring(all);
        for (const NodeId id : all) {
            Nodes others = all;
            std::erase(others, id);
            site.ring(others);
            for (const NodeId other : others) EXPECT_FALSE(site.ever_lost_quorum(other));
            site.boot(id, next);
            site.ring({id});
            site.ring(all);
            EXPECT_TRUE(site.quorate(id));
        }
        EXPECT_EQ(site.troubles(1), "");
        ASSERT_EQ(site.node(1).core.binding_files().size(), 1U);
        EXPECT_EQ(site.node(1).core.binding_files()[0].rule, own_file(next).rule.told());
    }
}

TEST(RollingRestart, NodesWithoutLastManStandingMakeNoSecondPartBesideItsHolders) {
    Site site(file_of(5, {{"quorum.last_man_standing", "1"}}), 5);
    const Nodes all{1, 2, 3, 4, 5};
    site.ring(all);
    site.ring({1, 2, 3});
    for (const NodeId id : {4U, 5U}) site.boot(id, file_of(5));
    site.ring(all);
    ASSERT_TRUE(site.quorate(4));
    site.ring({1, 2, 3});
    site.ring({4, 5});
    site.time({1, 2, 3}, seconds(11));
    site.ring({1, 2});
    site.ring({3, 4, 5});
    EXPECT_TRUE(site.quorate(1));
    EXPECT_FALSE(site.quorate(3) || site.quorate(4) || site.quorate(5));
    site.ring(all);
    EXPECT_TRUE(site.quorate(4));
}

TEST(MissedChange, AFileThatWasNeverRolledOutBindsUntilTheVotesAreSetByHand) {
    Site site(file_of(3, {{"totem.config_version", "5"}}), 3);
    site.boot(3, file_of(5, {{"totem.config_version", "6"}}));
    site.ring({1, 2, 3});
    EXPECT_TRUE(site.quorate(1) && site.quorate(3));
    site.ring({1, 2});
    site.reload({1, 2}, file_of(3, {{"totem.config_version", "5"}}));
    EXPECT_FALSE(site.quorate(1)) << "nodes 3, 4 and 5 may be at work";
    EXPECT_NE(site.troubles(1).find("corosync-quorumtool -e"), std::string::npos) << site.troubles(1);
    ASSERT_EQ(site.node(1).open(8, client::Interface::votequorum), kOk);
    ASSERT_EQ(site.node(1).ask(8, Request::set_expected, record(2U)), kOk);
    site.deliver({1, 2});
    EXPECT_TRUE(site.quorate(1) && site.quorate(2));
}

TEST(MissedChange, ANewerFileIsNamedWhileItIsInForceAndGoesWhenItIsWithdrawn) {
    const config::Snapshot file = file_of(3, {{"totem.config_version", "1"}});
    Site site(file, 3);
    site.boot(3, file_of(4, {{"totem.config_version", "2"}}));
    site.ring({1, 3});
    site.ring({1});
    site.ring({1, 2});
    EXPECT_TRUE(site.quorate(1));
    EXPECT_NE(site.troubles(2).find("no member has it"), std::string::npos) << site.troubles(2);
    site.boot(3, file);
    site.ring({1, 2, 3});
    EXPECT_EQ(site.troubles(2), "");
    EXPECT_EQ(site.node(2).core.binding_files()[0].rule, own_file(file).rule.told());
}

TEST(WayOut, ThatIsNamedGivesQuorumWithADeviceThatIsGone) {
    Site site(file_of(2, {{"quorum.device.model", "net"}}), 2);
    site.ring({1});
    EXPECT_NE(site.node(1).core.status_json({}).find("corosync-quorumtool -v 2 here"), std::string::npos);
    ASSERT_EQ(site.node(1).open(8, client::Interface::votequorum), kOk);
    ASSERT_EQ(site.node(1).ask(8, Request::set_votes, record(std::array{1U, 2U})), kOk);
    site.deliver({1});
    EXPECT_TRUE(site.quorate(1));
}

TEST(MissedChange, ANodeThatIsQuorateByItsOldVotesGivesWayToTwoAtWork) {
    Site site(file_of(3), 3);
    site.ring({1, 2});
    site.boot(3, file_of(3, {{"nodelist.node.2.quorum_votes", "3"}}));
    site.ring({3});
    ASSERT_TRUE(site.quorate(3));
    site.ring({1, 2, 3});
    site.ring({1, 2});
    site.ring({3});
    EXPECT_FALSE(site.ever_lost_quorum(1) || site.ever_lost_quorum(2) || site.quorate(3));
}

TEST(MissedChange, AQuorateRingThatIsOnlyHeardBindsAllMembers) {
    Site site(file_of(5, {{"totem.config_version", "1"}}), 5);
    site.ring({3, 4, 5});
    wire::LeaseTable table{1, false, {{3, kNever}, {4, kNever}, {5, kNever}}, {}, {}};
    table.outside = {{0, 1, own_file(file_of(3)).rule}, 2};
    site.node(3).core.on_leases(table, site.node(3).notes);
    EXPECT_TRUE(site.quorate(3)) << "that file is older";
    table.outside->file.version = 2;
    site.node(3).core.on_leases(table, site.node(3).notes);
    site.deliver({3, 4, 5});
    EXPECT_FALSE(site.quorate(3) || site.quorate(4) || site.quorate(5));
}

TEST(MissedChange, TheNodeWithTwoNodeHasNoQuorumAfterTheNextCutEither) {
    Site site(file_of(2, kPair), 2);
    site.ring({1, 2});
    site.ring({1});
    site.reload({1}, file_of(2, kHeavyFirst));
    site.boot(2, file_of(2, kPair));
    site.ring({2});
    site.ring({1, 2});
    EXPECT_TRUE(site.quorate(2));
    for (const NodeId id : {1U, 2U})
        EXPECT_NE(site.troubles(id).find("quorum.two_node is"), std::string::npos) << site.troubles(id);
    replace_worker(site.node(2));
    site.ring({1});
    site.ring({2});
    EXPECT_TRUE(site.quorate(1));
    EXPECT_FALSE(site.quorate(2));

    site.ring({1, 2});
    site.reload({2, 1}, file_of(2, kHeavyFirst));
    EXPECT_TRUE(site.quorate(2));
    EXPECT_EQ(site.troubles(1) + site.troubles(2), "");
    EXPECT_EQ(site.node(1).core.votes().total_votes(), 3U);
}

TEST(MissedChange, AnotherTimerIsATroubleAndCostsNoVote) {
    Site site(file_of(3, {{"totem.token", "5000"}, {"totem.config_version", "2"}}), 3);
    site.boot(3, file_of(3, {{"totem.config_version", "1"}}));
    site.ring({1, 3});
    EXPECT_TRUE(site.quorate(1) && site.quorate(3));
    EXPECT_EQ(site.troubles(3),
              "the settings differ: totem.token is unset or the default here and 5000 on node 1; node 1 has the newer "
              "file: run motetctl "
              "apply there\n");
}

TEST(MissedChange, VotesOfAnOldFileMakeNobodyQuorate) {
    Site site(file_of(5), 5);
    site.boot(5, file_of(5, {{"nodelist.node.4.quorum_votes", "3"}}));
    site.ring({1, 5});
    EXPECT_FALSE(site.quorate(1) || site.quorate(5));
}

TEST(MissedChange, ANewerFileDoesNotStopAQuoratePart) {
    Site site(file_of(3, {{"totem.config_version", "1"}}), 3);
    site.ring({1, 2});
    const config::Snapshot newer = file_of(4, {{"totem.config_version", "2"}});
    site.boot(3, newer);
    site.ring({1, 2, 3});
    EXPECT_TRUE(site.quorate(3));
    site.ring({1, 2});
    site.ring({3});
    site.ring({1, 2, 3});
    EXPECT_FALSE(site.ever_lost_quorum(1) || site.ever_lost_quorum(2));
    site.reload({1, 2, 3}, newer);
    EXPECT_TRUE(site.quorate(1) && site.quorate(2) && site.quorate(3));
}

TEST(MissedChange, AfterAFullStopTheNewerFileCounts) {
    Site site(file_of(3, {{"totem.config_version", "2"}}), 3);
    site.boot(1, file_of(3, {{"totem.config_version", "1"}, {"nodelist.node.0.quorum_votes", "9"}}));
    site.ring({1, 2, 3});
    site.ring({1});
    site.ring({2, 3});
    EXPECT_TRUE(!site.quorate(1) && site.quorate(2) && site.quorate(3));
}

TEST(MissedChange, AReloadOfTheWholeRingCostsNoQuorum) {
    Site site(file_of(3, {{"totem.config_version", "1"}}), 3);
    site.ring({1, 2, 3});
    site.reload({1, 2, 3}, file_of(4, {{"totem.config_version", "2"}}));
    for (const NodeId id : {1U, 2U, 3U}) EXPECT_FALSE(site.ever_lost_quorum(id));
}

TEST(MissedChange, AMendedNodeNeedNotWaitForAll) {
    const config::Snapshot file = file_of(5, {{"quorum.wait_for_all", "1"}});
    Site site(file, 5);
    site.ring({1, 2, 3, 4, 5});
    site.ring({1, 2, 3});
    site.boot(4, file_of(9, {{"quorum.wait_for_all", "1"}}));
    site.ring({1, 2, 3, 4});
    ASSERT_FALSE(site.quorate(4));
    site.reload({1, 2, 3, 4}, file);
    EXPECT_TRUE(site.quorate(4));
}

TEST(MissedChange, ProvidersWithoutVotesCompareToo) {
    const config::Snapshot five = file_of(5, {{"quorum.provider", "majority"}, {"totem.config_version", "2"}});
    Site site(five, 3);
    site.boot(3, file_of(3, {{"quorum.provider", "majority"}, {"totem.config_version", "1"}}));
    site.ring({1, 2, 3});
    EXPECT_TRUE(site.quorate(1) && site.quorate(3));
    site.ring({1, 3});
    EXPECT_FALSE(site.quorate(1) || site.quorate(3));
    site.ring({1, 2, 3});
    site.reload({1, 2, 3}, five);
    EXPECT_TRUE(site.quorate(1) && site.quorate(2) && site.quorate(3));
}

// Whatever files they have and whatever went before: once all have met, no two parts are quorate, and a reload mends all.
TEST(MissedChange, AfterAllHaveMetNoTwoPartsAreQuorate) {
    const Nodes all{1, 2, 3, 4};
    for (unsigned seed = 0; seed < 400; ++seed) {
        std::mt19937 draw(seed);
        std::vector<config::Snapshot> files;
        files.reserve(3);
        for (int i = 0; i < 3; ++i)
            files.push_back(file_of(
                4, {{"totem.config_version", std::to_string(draw() % 2)},
                    {"nodelist.node." + std::to_string(draw() % 4) + ".quorum_votes", std::to_string(1 + draw() % 5)}}));
        Site site(files[0], 4);
        for (const NodeId id : all) site.boot(id, files[draw() % files.size()]);
        const auto split = [&] {
            std::map<unsigned, Nodes> parts;
            for (const NodeId id : all) parts[static_cast<unsigned>(draw() % 3)].push_back(id);
            int quorate = 0;
            for (const auto& [name, part] : parts) {
                site.ring(part);
                quorate += std::ranges::any_of(part, [&](NodeId id) { return site.quorate(id); }) ? 1 : 0;
            }
            return quorate;
        };
        split();
        site.ring(all);
        for (int i = 0; i < 6; ++i) ASSERT_LE(split(), 1) << "seed " << seed;
        site.ring(all);
        site.reload(all, file_of(4, {{"totem.config_version", "3"}}));
        for (const NodeId id : all)
            ASSERT_TRUE(site.quorate(id) && site.troubles(id).empty())
                << "seed " << seed << " node " << id << site.node(id).core.status_json({});
    }
}

}  // namespace
}  // namespace motet::quorum::test
