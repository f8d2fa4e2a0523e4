// What a caller of a reload is told: success only when every node has carried it out, and no change is lost to a race.
#include "tests/unit/workers/confdb/cfg_ring.h"

namespace motet::test {
namespace {

using client::Request;

constexpr const char* kOld = "totem.config_version=1\n";
constexpr const char* kNew = "totem.config_version=2\n";

class ReloadRequest : public testing::Test {
protected:
    // Nodes 1 and 2 have the new file, and node 1 asks.
    void ask_with_one_late_file() {
        ring[1].found.text = ring[2].found.text = kNew;
        ring[3].found.text = kOld;
        ring[1].request(1, Request::reload);
    }
    auto commits() {
        return ring[1].count(Operation::commit) + ring[2].count(Operation::commit) + ring[3].count(Operation::commit);
    }

    CfgRing ring{3};
};

TEST_F(ReloadRequest, AllNodesAskAtOnceAndOneRoundServesThem) {
    for (NodeId id = 1; id <= 3; ++id) ring[id].request(1, Request::reload);
    ring[1].request(2, Request::reload);
    ring.run();
    for (NodeId id = 1; id <= 3; ++id) EXPECT_EQ(ring[id].code(1), Code::ok) << id;
    EXPECT_EQ(ring[1].code(2), Code::ok);
    EXPECT_EQ(commits(), 3);
}

TEST_F(ReloadRequest, OneThatComesAfterTheFilesWereReadGetsAnotherRound) {
    ring[3].daemon_commits = false;
    ring[1].request(1, Request::reload);
    ring.run();
    ring[2].request(1, Request::reload);
    ring[3].daemon_commits = true;
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::ok);
    EXPECT_EQ(ring[2].code(1), Code::ok);
    EXPECT_EQ(commits(), 6);
}

TEST_F(ReloadRequest, OneThatAnotherNodesQuestionServesOutlivesThatNode) {
    ring[3].daemon_answers = false;
    ring[1].request(1, Request::reload);
    ring[2].request(1, Request::reload);
    ring.run();
    ring[3].daemon_answers = true;
    ring.form({2, 3});
    ring[1].daemon_answers = false;
    ring.run();
    EXPECT_EQ(ring[2].code(1), Code::ok);
    EXPECT_TRUE(ring[3].did(Operation::commit));
}

TEST_F(ReloadRequest, FailsWhereAnotherNodeCannotCarryItOut) {
    for (const bool rekeyed : {false, true}) {
        for (NodeId id = 1; id <= 3; ++id) ring[id].found.rekeyed = rekeyed;
        ring[3].cannot = "the port is taken";
        ring[1].request(rekeyed ? 2 : 1, Request::reload);
        ring.run();
        EXPECT_EQ(ring[1].code(rekeyed ? 2 : 1), Code::failed_operation);
    }
    EXPECT_TRUE(ring[1].said("node 3 could not carry out the reload: the port is taken"));
    EXPECT_FALSE(ring[1].said("in force on all nodes"));
}

TEST_F(ReloadRequest, WaitsForAFileThatIsAMomentLate) {
    ask_with_one_late_file();
    ring.pass(1000);
    EXPECT_EQ(ring[1].code(1), Code{});
    ring[3].found.text = kNew;
    ring.pass(2000);
    EXPECT_EQ(ring[1].code(1), Code::ok);
    EXPECT_EQ(commits(), 3);
}

TEST_F(ReloadRequest, AFileThatIsMinutesLateDelaysTheChange) {
    ask_with_one_late_file();
    ring.pass(4000);
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    ring.pass(600'000);
    EXPECT_EQ(commits(), 0);
    EXPECT_EQ(ring[2].flags, (std::vector<std::string>{"begins", "refused"})) << "repetitions are not told";
    ring[3].found.text = kNew;
    ring.pass(9000);
    EXPECT_EQ(commits(), 3);
    const auto read = ring[1].count(Operation::prepare);
    ring.pass(60'000);
    EXPECT_EQ(ring[1].count(Operation::prepare), read);
}

TEST_F(ReloadRequest, RepetitionsEnd) {
    ask_with_one_late_file();
    ring.pass(3'700'000);
    EXPECT_TRUE(ring[1].said("given up after an hour"));
    ring[3].found.text = kNew;
    ring.pass(60'000);
    EXPECT_EQ(commits(), 0);
}

TEST_F(ReloadRequest, WithoutAHigherVersionNothingHappensAfterTheAnswer) {
    ring[3].found.text = "totem.token=5000\n";
    ring[1].request(1, Request::reload);
    ring.pass(4000);
    EXPECT_EQ(ring[1].code(1), Code::invalid_param);
    ring[1].found.text = ring[2].found.text = ring[3].found.text;
    ring.pass(60'000);
    EXPECT_EQ(commits(), 0);
}

TEST_F(ReloadRequest, ARepetitionPutsNothingIntoForceThatNobodyAskedFor) {
    ask_with_one_late_file();
    ring.pass(10'000);
    for (NodeId id = 1; id <= 3; ++id) ring[id].found.text = "totem.config_version=3\n";
    ring.pass(60'000);
    EXPECT_EQ(commits(), 0);
    EXPECT_TRUE(ring[1].said("the file of this node has changed"));
}

// By the new file they could be quorate beside the others.
TEST_F(ReloadRequest, APartOfTheRingDoesNotRepeatItAlone) {
    ask_with_one_late_file();
    ring.pass(10'000);
    ring.form({1, 2});
    ring.pass(60'000);
    EXPECT_EQ(commits(), 0);
    ring[3].found.text = kNew;
    ring.form({1, 2, 3});
    ring.pass(10'000);
    EXPECT_EQ(commits(), 3);
}

TEST_F(ReloadRequest, AHalfWrittenFileDoesNotEndTheRepetitions) {
    ask_with_one_late_file();
    ring.pass(10'000);
    ring[3].found.good = false;
    ring.pass(10'000);
    ring[3].found = ring[1].found;
    ring.pass(10'000);
    EXPECT_EQ(commits(), 3);
}

TEST_F(ReloadRequest, EachCallerHearsOfItsOwnRound) {
    ring[3].daemon_commits = false;
    ring[1].request(1, Request::reload);
    ring.run();
    ring[1].request(2, Request::reload);
    ring[2].found.good = false;
    ring[3].daemon_commits = true;
    ring.run();
    EXPECT_EQ(ring[1].code(1), Code::ok);
    EXPECT_EQ(ring[1].code(2), Code::invalid_param);
}

TEST_F(ReloadRequest, ASuccessorGoesOnRepeating) {
    ask_with_one_late_file();
    ring.pass(10'000);
    CfgRing next(3);
    ASSERT_TRUE(load(saved(ring[1].core), next[1].core));
    for (NodeId id = 1; id <= 3; ++id) next[id].found.text = kNew;
    next.pass(30'000);
    EXPECT_TRUE(next[3].did(Operation::commit));
}

// Node 3 is behind NAT.
TEST(ReloadBehindNat, AddressesOfMembersAreComparedOnlyWhereTheReloadChangesOne) {
    const auto outcome = [](std::uint8_t same_on_node_2, const char* nodeid) {
        CfgRing ring(3);
        for (NodeId id = 1; id <= 3; ++id) {
            ring[id].found.text = std::string("nodelist.node.2.nodeid=") + nodeid +
                                  "\nnodelist.node.2.ring0_addr=" + (id == 3 ? "10.0.0.3\n" : "192.0.2.3\n");
            ring[id].found.same_links = id == 2 ? same_on_node_2 : 0xff;
        }
        ring[1].request(1, Request::reload);
        ring.pass(4000);
        return ring[1].code(1);
    };
    EXPECT_EQ(outcome(0xff, "3"), Code::ok);
    EXPECT_EQ(outcome(0xfd, "3"), Code::ok) << "link 1 changes";
    EXPECT_EQ(outcome(0xfe, "3"), Code::invalid_param) << "link 0 changes";
    EXPECT_EQ(outcome(0, "3"), Code::invalid_param) << "all links change";
    EXPECT_EQ(outcome(0xff, "4"), Code::invalid_param) << "no member";
}

}  // namespace
}  // namespace motet::test
