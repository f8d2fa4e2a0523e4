// A decision holds as long as the leases carry it.
#include <gtest/gtest.h>

#include "tests/unit/workers/quorum/core_fixture.h"

namespace motet::quorum::test {
namespace {

constexpr Instant kUntil{seconds(100).ns};
constexpr Duration kLease = seconds(8);

void lease(Node& node, const Nodes& holders, bool ringless = false) {
    wire::LeaseTable table{1, ringless, {}, {}, {}};
    for (const NodeId id : holders) table.entries.push_back({id, kUntil});
    node.core.on_leases(table, node.notes);
}

Nodes first(std::uint32_t count) {
    Nodes all;
    for (NodeId id = 1; id <= count; ++id) all.push_back(id);
    return all;
}

// Whether `self` stays quorate in a ring of all when only these leases are left.
bool carried(std::uint32_t nodes, const Rule& settings, NodeId self, const Nodes& holders) {
    Cluster c(nodes, settings);
    c.ring(first(nodes));
    lease(c.node(self), holders);
    return c.quorate(self);
}

TEST(Leases, AMajorityWithTheOwnVoteCarriesTheDecision) {
    EXPECT_TRUE(carried(3, {}, 1, {1, 3}));
    EXPECT_FALSE(carried(3, {}, 1, {1}));
    EXPECT_FALSE(carried(3, {}, 1, {2, 3}));
    EXPECT_FALSE(carried(3, {}, 1, {1, 4})) << "no member";
    EXPECT_FALSE(carried(4, {}, 1, {1, 2}));
}

TEST(Leases, OnlyOneHalfWinsATie) {
    for (const Preference rule : {Preference::lowest, Preference::highest, Preference::list}) {
        Rule s;
        s.auto_tie_breaker = true;
        s.preference = rule;
        s.preferred_nodes = {3, 1};
        EXPECT_EQ(carried(4, s, 2, {1, 2}), rule == Preference::lowest);
        EXPECT_EQ(carried(4, s, 3, {3, 4}), rule != Preference::lowest);
    }
}

TEST(Leases, ThatRunOutEndQuorumUntilTheNextRing) {
    Cluster c(3);
    c.ring({1, 2, 3});
    Node& node = c.node(3);
    ASSERT_EQ(node.open(7, client::Interface::quorum), kOk);
    ASSERT_EQ(node.open(8, client::Interface::votequorum), kOk);
    ASSERT_EQ(node.track(7, 2), kOk);
    lease(node, {1, 2, 3});
    node.lease_length(kLease);
    EXPECT_EQ(node.core.expires(), kUntil);
    node.core.on_time(node.core.deadline(), node.notes);
    node.core.on_time(kUntil, node.notes);
    EXPECT_EQ(node.notes.events[7].back(), "quorum 0 1.4 [1 2 3]");
    EXPECT_EQ(node.core.state(), (wire::QuorumState{.epoch = 1, .lapsed = true, .stalled = true}));
    EXPECT_EQ(node.ask(8, Request::info, record(0u)), kTryAgain) << "so sbd asks";
    EXPECT_EQ(node.ask(8, Request::info, record(3u)), kOk) << "so corosync-quorumtool asks";
    lease(node, {1, 2, 3});
    EXPECT_FALSE(c.quorate(3));
    replace_worker(node);
    EXPECT_FALSE(c.quorate(3));
    EXPECT_TRUE(node.core.state().stalled) << "until membership has left its ring for that";
    lease(node, {}, true);
    lease(node, {1, 2, 3});
    c.ring({1, 2, 3});
    EXPECT_EQ(node.core.state(), (wire::QuorumState{.epoch = 1, .quorate = true}));
    EXPECT_EQ(node.ask(8, Request::info, record(0u)), kOk);
}

// In a pair with two_node the leases never lapse, as beside a quorum device whose vote outlasts the peer.
TEST(Leases, ANodeWithoutPeersAndDiskAnswersSbdOnlyWithANewQuorumOrAfterAWrite) {
    for (const bool two_node : {false, true}) {
        Cluster c(2, {.two_node = two_node});
        const RingId whole = c.ring({1, 2});
        Node& node = c.node(1);
        ASSERT_EQ(node.open(8, client::Interface::votequorum), kOk);
        wire::LeaseTable table{.epoch = 1, .entries = {{1, kUntil}, {2, kUntil}}, .pending = {}, .outside = {}};
        table.disk_doubted_since = whole.seq + 4;
        node.core.on_leases(table, node.notes);
        c.begin({1});
        replace_worker(node);
        EXPECT_TRUE(c.quorate(1));
        EXPECT_EQ(node.ask(8, Request::info, record(0U)), kTryAgain);
        EXPECT_EQ(node.ask(8, Request::info, record(1U)), kOk) << "so corosync-quorumtool asks";
        c.finish({1});
        EXPECT_EQ(node.ask(8, Request::info, record(0U)), two_node ? kOk : kTryAgain);
        table.disk_doubted_since = 0;
        node.core.on_leases(table, node.notes);
        EXPECT_EQ(node.ask(8, Request::info, record(0U)), kOk);
    }
}

TEST(Leases, AHangIsForgottenWithTheNextRing) {
    Cluster c(3);
    c.ring({1, 2, 3});
    Node& node = c.node(3);
    lease(node, {1, 2, 3});
    node.lease_length(kLease);
    node.core.on_time(node.core.deadline(), node.notes);
    node.core.on_time(kUntil, node.notes);
    ASSERT_TRUE(node.core.state().stalled);
    lease(node, {1, 2, 3});
    c.ring({1, 2, 3});
    EXPECT_EQ(node.core.state(), (wire::QuorumState{.epoch = 1, .quorate = true}));
}

TEST(Leases, ASuccessorOfTheWorkerKnowsWhenTheyEnd) {
    Cluster c(3);
    c.ring({1, 2, 3});
    lease(c.node(1), {1, 2});
    replace_worker(c.node(1));
    EXPECT_TRUE(c.quorate(1));
    EXPECT_EQ(c.node(1).core.expires(), kUntil);
}

TEST(Leases, ACountWithoutThemIsNeverAnnouncedAsQuorate) {
    Cluster c(3);
    c.ring({3});
    Node& node = c.node(3);
    ASSERT_EQ(node.open(7, client::Interface::quorum), kOk);
    ASSERT_EQ(node.track(7, 2), kOk);
    lease(node, {3});
    c.ring({1, 2, 3});
    for (const std::string& event : node.notes.events[7]) EXPECT_FALSE(event.starts_with("quorum 1")) << event;
}

TEST(Leases, AfterTheEndOfMembershipANodeOfAPairWaitsForAll) {
    Rule s;
    s.two_node = s.wait_for_all = true;
    for (const bool synchronising : {false, true}) {
        Cluster c(2, s);
        c.ring({1, 2});
        lease(c.node(2), {2});
        EXPECT_TRUE(c.quorate(2)) << "a cut leaves both quorate";
        if (synchronising) c.begin({1, 2});
        lease(c.node(2), {}, true);
        EXPECT_FALSE(c.quorate(2));
        EXPECT_EQ(c.node(2).core.votes().flags() & vq::kQuorate, 0u) << "it must not tell others that it is";
        lease(c.node(2), {2});
        c.ring({2});
        EXPECT_FALSE(c.quorate(2));
        lease(c.node(2), {1, 2});
        c.ring({1, 2});
        EXPECT_TRUE(c.quorate(2));
    }
}

TEST(Leases, AWorkerThatHasStoodStillItselfDoesNotCallMembershipStalled) {
    for (const Instant woken : {kUntil - milliseconds(100), kUntil, kUntil + milliseconds(100), kUntil + seconds(1)}) {
        Cluster c(3);
        c.ring({1, 2, 3});
        Node& node = c.node(1);
        node.lease_length(kLease);
        lease(node, {1, 2, 3});
        node.core.on_time(woken, node.notes);
        node.core.on_time(std::max(woken, kUntil), node.notes);
        EXPECT_EQ(node.core.state(), (wire::QuorumState{.epoch = 1, .lapsed = true}));
    }
}

TEST(Leases, ANodeThatWasAloneDoesNotStayAloneAfterAStall) {
    Rule s;
    s.two_node = s.wait_for_all = true;
    Cluster c(2, s);
    c.ring({1, 2});
    c.ring({1});
    Node& node = c.node(1);
    node.lease_length(kLease);
    lease(node, {1});
    node.core.on_time(node.core.deadline(), node.notes);
    node.core.on_time(kUntil, node.notes);
    EXPECT_EQ(node.core.state(), (wire::QuorumState{.epoch = 1, .lapsed = true}));
    lease(node, {1});
    c.ring({1});
    EXPECT_TRUE(c.quorate(1));
}

TEST(Leases, TheQuorumDeviceGetsRealAnswersAfterALapse) {
    Rule s;
    s.arbiter = Arbiter::device;
    s.device_votes = 1;
    s.expected_votes = 3;
    Cluster c(2, s);
    c.ring({1, 2});
    Node& node = c.node(1);
    lease(node, {1});
    ASSERT_EQ(node.open(8, client::Interface::votequorum), kOk);
    EXPECT_EQ(node.ask(8, Request::info, record(0u)), kTryAgain);
    node.ask(8, Request::device_register, record(device_name("Qdevice")));
    c.deliver({1, 2});
    replace_worker(node);
    EXPECT_EQ(node.ask(8, Request::info, record(0u)), kOk);
}

// Node 1 of a pair, alone, and its device.
struct DevicePolls : testing::Test {
    using Device = wire::LeaseTable::Device;
    DevicePolls() {
        node.lease_length(kLease);
        node.open(8, client::Interface::votequorum);
        node.ask(8, Request::device_register, record(device_name("Qdevice")));
        c.deliver({1});
    }
    static Rule settings() {
        Rule s;
        s.arbiter = Arbiter::device;
        s.device_votes = 1;
        s.expected_votes = 3;
        return s;
    }
    void table(Device device) { node.core.on_leases({1, false, {{1, kUntil}}, {}, {}, device}, node.notes); }
    // 0: no answer.
    std::uint32_t poll() {
        const std::uint32_t code =
            node.ask(8, Request::device_poll, record(client::PollRequest{ring.seq, ring.rep, 1, device_name("Qdevice")}));
        c.deliver({1});
        return code;
    }
    bool answered() {
        c.deliver({1});
        return node.notes.replies.contains({8, node.request});
    }

    Cluster c{2, settings()};
    RingId ring = c.ring({1});
    Node& node = c.node(1);
};

TEST_F(DevicePolls, WaitWhileMembershipIsLateAlsoForTheNextWorker) {
    table(Device::counts);
    node.core.on_time(kUntil - kLease * 3 / 4, node.notes);
    EXPECT_EQ(poll(), 0U);
    replace_worker(node);
    EXPECT_FALSE(answered());
    table(Device::counts);
    EXPECT_TRUE(answered());
    EXPECT_TRUE(c.quorate(1));
}

TEST_F(DevicePolls, DoNotWaitSoEarlyThatAShortHangCostsTheVote) {
    node.lease_length(seconds(66));
    table(Device::counts);
    node.core.on_time(kUntil - seconds(66) + seconds(28), node.notes);
    EXPECT_EQ(poll(), kOk);
}

TEST_F(DevicePolls, WaitAfterAHangUntilTheServerHasGivenTheNodeUp) {
    ASSERT_EQ(poll(), kOk);
    node.core.on_disconnect(8);
    node.open(8, client::Interface::votequorum);
    node.ask(8, Request::device_unregister, record(device_name("Qdevice")));
    c.deliver({1});
    ring = c.ring({1, 2});
    node.ask(8, Request::device_register, record(device_name("Qdevice")));
    c.deliver({1, 2});
    node.core.on_leases({1, false, {{1, kUntil}, {2, kUntil}}, {}, {}}, node.notes);
    for (const Instant at : {kUntil - kLease / 2, kUntil}) node.core.on_time(at, node.notes);
    ASSERT_TRUE(node.core.state().stalled);
    EXPECT_EQ(poll(), 0U);
    node.core.on_leases({2, true, {}, {}, {}}, node.notes);
    replace_worker(node);
    node.core.on_time(kUntil + seconds(5), node.notes);
    EXPECT_FALSE(answered());
    node.core.on_time(kUntil + seconds(12), node.notes);
    EXPECT_TRUE(answered());
}

TEST_F(DevicePolls, OfASickNodeWaitAndBringNoVote) {
    table(Device::withheld);
    EXPECT_EQ(poll(), 0U);
    table(Device::counts);
    EXPECT_TRUE(answered());
    EXPECT_FALSE(c.quorate(1)) << "the server may have given that vote away meanwhile";
}

TEST_F(DevicePolls, BringNoVoteWhileAnInheritedLeaseMayLast) {
    table(Device::not_yet);
    EXPECT_EQ(poll(), kOk);
    EXPECT_FALSE(c.quorate(1));
    table(Device::counts);
    EXPECT_EQ(poll(), kOk);
    EXPECT_TRUE(c.quorate(1));
}

TEST(VotesNeeded, FollowTheDeviceAndVotesSetByHand) {
    Rule s;
    s.arbiter = Arbiter::device;
    s.device_votes = 2;
    s.expected_votes = 5;
    Cluster c(3, s);
    const RingId ring = c.ring({1, 2, 3});
    Node& node = c.node(1);
    EXPECT_EQ(node.core.votes_needed(), (Need{.threshold = {3}, .has_quorum = true}));
    ASSERT_EQ(node.open(8, client::Interface::votequorum), kOk);
    node.ask(8, Request::device_register, record(device_name("Qdevice")));
    c.deliver({1, 2, 3});
    client::PollRequest poll;
    poll.name = device_name("Qdevice");
    poll.vote = 1;
    poll.ring_rep = ring.rep;
    poll.ring_seq = ring.seq;
    ASSERT_EQ(node.ask(8, Request::device_poll, record(poll)), kOk);
    const Need with_device = node.core.votes_needed();
    EXPECT_EQ(with_device, (Need{.threshold = {3}, .arbiter_votes = 2, .device = Need::Device::votes, .has_quorum = true}));
    EXPECT_EQ(Need::of(with_device.threshold.word(), with_device.second_word()), with_device);

    Cluster five(5);
    five.ring({1, 2});
    EXPECT_EQ(five.node(1).core.votes_needed(), Need{.threshold = {3}});
    ASSERT_EQ(five.node(1).open(8, client::Interface::votequorum), kOk);
    ASSERT_EQ(five.node(1).ask(8, Request::set_expected, record(3U)), kOk);
    five.deliver({1, 2});
    EXPECT_EQ(five.node(2).core.votes_needed().threshold.votes, 2U);
}

TEST(VotesNeeded, NameTheNodeThatBreaksATie) {
    for (const auto& [rule, nodes, wanted] :
         {std::tuple(Preference::lowest, 4U, 1U), {Preference::highest, 4U, 3U}, {Preference::lowest, 5U, 0U}}) {
        Rule s;
        s.auto_tie_breaker = true;
        s.preference = rule;
        Cluster c(nodes, s);
        c.ring(first(nodes));
        c.ring({1, 2, 3});
        EXPECT_EQ(c.node(2).core.votes_needed().threshold.tie_breaker, wanted);
    }
}

// Node 1 may have finished the count, and then the other half wins the tie.
TEST(Leases, AHalfWinsNoTieWhileARingWithANewcomerMayHaveBeenCounted) {
    Rule s;
    s.auto_tie_breaker = true;
    Cluster c(4, s);
    c.ring({2, 3, 4});
    c.begin(first(4));
    Node& node = c.node(2);
    node.core.on_process(kVotequorumService, 2, node.notes);
    node.core.on_leases({1, false, {{2, kUntil}, {3, kUntil}, {4, kUntil}}, {{1, kUntil}}, {}}, node.notes);
    replace_worker(node);
    EXPECT_TRUE(c.quorate(2));
    lease(node, {2, 3});
    EXPECT_FALSE(c.quorate(2));
    node.notes.sent.clear();
    c.ring({2, 3});
    EXPECT_FALSE(c.quorate(2));
}

TEST(Leases, AreShownWithTheTimeThatIsLeft) {
    Cluster c(3);
    c.ring(first(3));
    Node& node = c.node(1);
    node.core.on_leases({1, false, {{1, kUntil}, {3, kUntil - seconds(3)}}, {{2, kUntil}}, {}}, node.notes);
    const std::string shown = node.core.status_json(kUntil - seconds(2));
    EXPECT_NE(shown.find(R"("leases":[{"node":1,"ends_in_ms":2000},{"node":3,"ends_in_ms":0}])"), std::string::npos)
        << shown;
}

TEST(Leases, CarryTheProvidersWithoutVotesToo) {
    for (const Provider provider : {Provider::none, Provider::majority, Provider::all}) {
        Node node(1, rule_for(3, provider));
        node.core.on_init(kQuorumService, 1, {1, 4}, first(3), first(1));
        node.core.on_activate(kQuorumService, 1, node.notes);
        lease(node, {1, 2, 3});
        EXPECT_TRUE(node.core.quorate());
        lease(node, {1, 2});
        EXPECT_EQ(node.core.quorate(), provider != Provider::all);
        lease(node, {1});
        EXPECT_EQ(node.core.quorate(), provider == Provider::none);
    }
}

TEST(Leases, AClientIsToldWhenTheLastMajorityOfThemEnds) {
    Cluster c(5);
    c.ring(first(5));
    Node& node = c.node(1);
    node.lease_length(kLease);
    ASSERT_EQ(node.open(7, client::Interface::quorum), kOk);
    const Instant now = kUntil - seconds(6);
    wire::LeaseTable table{1, false, {}, {}, {}};
    for (const NodeId id : first(5)) table.entries.push_back({id, kUntil - seconds(id - 1)});
    node.core.on_leases(table, node.notes);
    Instant device_current;
    node.core.on_lease_request(7, ++node.request, now - seconds(9), device_current, now, node.notes);
    client::LeaseReply said;
    ASSERT_EQ(node.answer(7).size(), sizeof said);
    std::memcpy(&said, node.answer(7).data(), sizeof said);
    EXPECT_EQ(std::tuple(said.quorate, said.age_ms, said.left_ms), std::tuple(1U, 9000U, 4000U));
}

TEST(Leases, HalfOfAPairDoubtsItsPeerUntilThatIsBackOrKnownToBeOff) {
    Rule s;
    s.two_node = true;
    s.nodes = {{1, 1}, {2, 1}};
    Cluster c(2, s);
    Node& node = c.node(1);
    c.ring({1, 2});
    ASSERT_EQ(node.open(7, client::Interface::votequorum), kOk);
    const auto in_doubt = [&](const Nodes& stopped = {}) {
        node.core.on_leases({.epoch = 1, .entries = {{1, kUntil}}, .pending = {}, .outside = {}, .stopped = stopped},
                            node.notes);
        Instant device_current;
        node.core.on_lease_request(7, ++node.request, {}, device_current, kUntil - seconds(1), node.notes);
        client::LeaseReply said;
        std::memcpy(&said, node.answer(7).data(), sizeof said);
        EXPECT_EQ(said.quorate, 1U);
        EXPECT_EQ(node.core.troubles().size(), said.peer_in_doubt);
        return said.peer_in_doubt != 0;
    };
    EXPECT_FALSE(in_doubt());
    c.ring({1});
    EXPECT_TRUE(in_doubt());
    EXPECT_TRUE(in_doubt({3})) << "no node of the pair";
    EXPECT_FALSE(in_doubt({2}));
    ASSERT_EQ(node.ask(7, Request::set_expected, record(2U)), kOk);
    EXPECT_TRUE(in_doubt());
    ASSERT_EQ(node.ask(7, Request::set_expected, record(1U)), kOk);
    replace_worker(node);
    c.ring({1});
    EXPECT_FALSE(in_doubt());
    c.ring({1, 2});
    c.ring({1});
    EXPECT_TRUE(in_doubt()) << "the administrator's word was about the last absence";
}

TEST(Leases, QuorumByTheDeviceAgesOnlyWhenALostNodeCanHaveItsVoteNoLonger) {
    Rule s;
    s.arbiter = Arbiter::device;
    s.device_votes = 1;
    s.expected_votes = 3;
    Cluster c(2, s);
    Node& node = c.node(1);
    node.lease_length(kLease);
    c.ring({1, 2});
    ASSERT_EQ(node.open(7, client::Interface::quorum), kOk);
    const auto age_ms = [&] {
        Instant device_current;
        node.core.on_lease_request(7, ++node.request, kUntil - seconds(40), device_current, kUntil, node.notes);
        client::LeaseReply said;
        std::memcpy(&said, node.answer(7).data(), sizeof said);
        return said.age_ms;
    };
    EXPECT_EQ(age_ms(), 40'000U);
    c.ring({1});
    EXPECT_EQ(age_ms(), 2'000U);
}

}  // namespace
}  // namespace motet::quorum::test
