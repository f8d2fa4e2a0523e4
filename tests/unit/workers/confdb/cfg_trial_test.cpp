// The trial of links between the votes on a reload and its decision.
#include "tests/unit/workers/confdb/cfg_ring.h"

namespace motet::test {
namespace {

using client::Request;

class ReloadTrial : public testing::Test {
protected:
    void ask(Request type = Request::reload) {
        ring_[2].found.loses_link = true;  // a name has another address there
        ring_[1].request(1, type);
        ring_.run();
    }
    void report(NodeId id, std::string_view failure = {}) {
        ASSERT_EQ(ring_[id].operations.back().what, Operation::try_links);
        ring_[id].core.on_verdict(ring_[id].operations.back().number, failure, ring_[id].out());
    }
    auto count(Operation what) { return ring_[1].count(what) + ring_[2].count(what) + ring_[3].count(what); }

    CfgRing ring_{3};
};

TEST_F(ReloadTrial, TheLastReportDecides) {
    ask();
    report(1), report(3);
    ring_.run();
    EXPECT_EQ(count(Operation::commit), 0);
    report(2);
    ring_.run();
    EXPECT_EQ(count(Operation::commit), 3);
    EXPECT_EQ(ring_[1].code(1), Code::ok);
}

TEST_F(ReloadTrial, OneFailureRefusesAndIsKeptForHealth) {
    ask();
    report(3, "no way");
    ring_.pass(60'000);
    EXPECT_EQ(count(Operation::commit), 0);
    EXPECT_EQ(ring_[1].code(1), Code::invalid_param);
    EXPECT_EQ(ring_[2].core.reload().cut_off().why, "no way");
}

TEST_F(ReloadTrial, ANodeKeepsItsLinksUntilAllCanKnowTheDecisionButNotForLong) {
    ask();
    for (NodeId id = 1; id <= 3; ++id) report(id);
    ring_.run([this] { return ring_[1].core.awaits_configuration(); });
    ring_.bus.clear();
    ring_.tick(0);
    EXPECT_EQ(count(Operation::commit), 0);
    ring_.tick(cfg::Reload::kHoldMax.ms());
    EXPECT_EQ(count(Operation::commit), 3);
}

TEST_F(ReloadTrial, ANodeThatWouldBeAloneAfterItsRestartFailsItWhoeverAsks) {
    ring_[3].found.parting = "another transport";
    ring_[1].request(1, Request::reload);
    ring_.run();
    EXPECT_EQ(count(Operation::commit), 0);
    EXPECT_EQ(ring_[1].code(1), Code::invalid_param);
    EXPECT_EQ(ring_[2].core.reload().cut_off().why, "another transport");
    ring_[1].request(1, Request::reload_untried);
    ring_.run();
    EXPECT_EQ(count(Operation::commit), 3);
}

TEST(ReloadForARestart, IsRefusedBesideCorosyncTooButNotOnANodeThatIsAlone) {
    for (const NodeId nodes : {1, 2}) {
        for (const bool all_motet : {false, true}) {
            CfgRing ring(nodes, all_motet);
            ring[1].found.parting = "another transport";
            ring[1].request(1, Request::reload);
            ring.run();
            EXPECT_EQ(ring[1].code(1), nodes == 1 ? Code::ok : Code::invalid_param);
        }
    }
}

TEST(ReloadOfRrpMode, IsRefusedBesideANodeThatWouldKeepItsValue) {
    for (const bool all_motet : {false, true}) {
        CfgRing ring(2, all_motet);
        ring[1].found.changes_dlm = true;
        ring[1].request(1, Request::reload);
        // Node 2 votes as one of 0.8 does.
        ring.run([&ring] {
            for (auto& [from, bytes] : ring.bus) {
                auto message = wire::cfg::decode_reload_message(bytes, false);
                if (from != 2 || !message) continue;
                message->trial &= static_cast<std::uint8_t>(~wire::cfg::kReloadsRrpMode);
                Bytes older;
                wire::cfg::encode_reload_message(*message, older);
                bytes = older;
            }
            return false;
        });
        EXPECT_EQ(ring[1].code(1), Code::invalid_param);
        EXPECT_TRUE(ring[1].core.reload().cut_off().why.starts_with("totem.rrp_mode cannot change beside"));
    }
}

TEST_F(ReloadTrial, EveryVoteSaysThatItsNodeTriesLinks) {
    EXPECT_EQ(cfg::message_of(cfg::vote_for(ring_[1].found, false)).trial,
              wire::cfg::kTriesLinks | wire::cfg::kReloadsRrpMode)
        << "without it a node of 0.8 leaves the trial out";
}

TEST_F(ReloadTrial, TheAdministratorCanLeaveItOutOnce) {
    ask(Request::reload_untried);
    EXPECT_EQ(count(Operation::commit), 3);
    EXPECT_EQ(count(Operation::try_links), 0);
    ask();
    EXPECT_EQ(count(Operation::try_links), 3);
}

TEST_F(ReloadTrial, ANodeThatIsLeftAloneDoesNotMoveAway) {
    ring_[1].found.loses_link = true;
    ask();
    ring_.form({1});
    ring_.pass(5000);
    EXPECT_EQ(count(Operation::commit), 0);
    EXPECT_EQ(ring_[1].code(1), Code::invalid_param);
    EXPECT_TRUE(ring_[1].said("node 2, 3 has left the ring since the request"));
    EXPECT_NE(ring_[1].core.reload().cut_off().why.find("has left the ring"), std::string::npos);
}

TEST_F(ReloadTrial, ASuccessorGoesOnWithIt) {
    ask();
    report(2);
    ring_.run();
    CfgRing next(3);
    for (NodeId id = 1; id <= 3; ++id) {
        ASSERT_TRUE(load(saved(ring_[id].core), next[id].core));
        if (id != 2) next[id].core.on_verdict(ring_[id].operations.back().number, {}, next[id].out());
    }
    next.run();
    EXPECT_EQ(next[1].code(1), Code::ok);
}

}  // namespace
}  // namespace motet::test
