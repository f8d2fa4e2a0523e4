// The quorum device: registration, polls, silence, and a synchronisation that waits for its vote.
#include "tests/unit/workers/quorum/core_fixture.h"

namespace motet::quorum::test {
namespace {

constexpr ConnId kDevice = 3;

Rule with_device(std::uint32_t votes) {
    Rule s;
    s.arbiter = Arbiter::device;
    s.device_votes = votes;
    s.expected_votes = 2 + votes;
    return s;
}

class Device : public testing::Test {
protected:
    Device() : c(2, with_device(1)) {
        ring = c.ring({1, 2});
        for (const NodeId id : {1u, 2u}) EXPECT_EQ(c.node(id).open(kDevice, client::Interface::votequorum), kOk);
    }
    std::uint32_t registered(NodeId id, std::string_view name = "Qdevice") {
        c.node(id).ask(kDevice, Request::device_register, record(device_name(name)));
        const auto key = std::pair{kDevice, c.node(id).request};
        c.deliver({1, 2});
        const auto& replies = c.node(id).notes.replies;
        return replies.contains(key) ? replies.at(key).code : 0;
    }
    std::uint32_t poll(NodeId id, bool vote, RingId at, std::string_view name = "Qdevice") {
        return c.node(id).ask(kDevice, Request::device_poll, record(client::PollRequest{at.seq, at.rep, vote, device_name(name)}));
    }
    bool voted(NodeId id) { return (c.node(id).core.votes().flags() & vq::kQdeviceCastVote) != 0; }

    Cluster c;
    RingId ring;
};

TEST_F(Device, TakesItsVotesAlongWhenAReloadRemovesIt) {
    ASSERT_EQ(registered(1), kOk);
    for (const NodeId id : {1u, 2u}) {
        Rule without = c.rule(id);
        without.arbiter = Arbiter::none;
        without.device_votes = 0;
        without.expected_votes = 2;
        c.node(id).reload(without);
        c.deliver({1, 2});
    }
    c.ring({1, 2});
    for (const NodeId id : {1u, 2u}) EXPECT_EQ(c.node(id).core.votes().last().expected(), 2u) << id;
}

TEST_F(Device, IsAnsweredWhenItsRegistrationCameRound) {
    c.node(1).ask(kDevice, Request::device_register, record(device_name("Qdevice")));
    EXPECT_FALSE(c.node(1).notes.replies.contains({kDevice, c.node(1).request}));
    EXPECT_EQ(c.node(1).ask(kDevice, Request::device_register, record(device_name("Qdevice"))), kTryAgain);
    EXPECT_FALSE(c.node(1).core.votes().device_registered());
    c.deliver({1, 2});
    EXPECT_EQ((c.node(1).notes.replies.at({kDevice, c.node(1).request - 1}).code), kOk);
    EXPECT_TRUE(c.node(1).core.votes().device_registered());
    EXPECT_EQ(registered(1), kOk) << "once more under the same name";
    EXPECT_EQ(registered(1, "other"), kExist);
    EXPECT_EQ(registered(2, "other"), kExist) << "the name belongs to the cluster";
    EXPECT_EQ(registered(2), kOk);
}

TEST_F(Device, RefusesWhatMakesNoSense) {
    EXPECT_EQ(poll(1, true, ring), kNotExist);
    EXPECT_EQ(registered(1, ""), kInvalidParam);
    EXPECT_EQ(registered(1, std::string(255, 'x')), kInvalidParam);
    EXPECT_EQ(registered(1), kOk);
    EXPECT_EQ(poll(1, true, {1, 999}), kMessageError);
    EXPECT_EQ(poll(1, true, ring, "other"), kInvalidParam);
    EXPECT_EQ(poll(1, true, ring), kOk);
    EXPECT_EQ(c.node(1).ask(kDevice, Request::device_unregister, record(device_name("other"))), kInvalidParam);
    EXPECT_EQ(c.node(2).ask(kDevice, Request::device_unregister, record(device_name("Qdevice"))), kNotExist);
}

TEST_F(Device, ThatTheFileLacksMayRegisterAndNeitherCountsNorHoldsUpARing) {
    Cluster plain(2);
    const RingId both = plain.ring({1, 2});
    ASSERT_EQ(plain.node(1).open(kDevice, client::Interface::votequorum), kOk);
    plain.node(1).ask(kDevice, Request::device_register, record(device_name("Qdevice")));
    plain.deliver({1, 2});
    EXPECT_EQ(plain.node(1).ask(kDevice, Request::device_poll, record(client::PollRequest{both.seq, both.rep, true, device_name("Qdevice")})), kOk);
    plain.deliver({1, 2});
    EXPECT_EQ(plain.node(1).core.votes().total_votes(), 2u);
    plain.ring({1});
    EXPECT_FALSE(plain.node(1).core.votes().device_lags());
    EXPECT_FALSE(plain.quorate(1));
}

TEST_F(Device, ItsVoteKeepsTheSurvivingHalfQuorate) {
    for (const NodeId id : {1u, 2u}) {
        ASSERT_EQ(registered(id), kOk);
        ASSERT_EQ(poll(id, true, ring), kOk);
    }
    c.deliver({1, 2});
    EXPECT_EQ(c.node(1).core.votes().total_votes(), 3u);
    c.begin({1});
    c.node(1).core.on_process(kVotequorumService, 2, c.node(1).notes);
    EXPECT_TRUE(c.node(1).core.votes().device_lags());
    EXPECT_TRUE(c.node(1).notes.done.empty() || c.node(1).notes.done.back() != (std::pair<std::uint32_t, Round>{kVotequorumService, 2}));
    EXPECT_EQ(poll(1, true, ring), kMessageError) << "it has to know the new ring";
    EXPECT_EQ(poll(1, true, c.node(1).core.votes().ring()), kOk);
    EXPECT_EQ(c.node(1).notes.done.back(), (std::pair<std::uint32_t, Round>{kVotequorumService, 2}));
    c.deliver({1});
    c.node(1).core.on_activate(kVotequorumService, 2, c.node(1).notes);
    EXPECT_TRUE(c.quorate(1));
}

TEST_F(Device, ThatIsSilentDuringASynchronisationLosesItsVoteInTime) {
    ASSERT_EQ(registered(1), kOk);
    ASSERT_EQ(poll(1, true, ring), kOk);
    c.deliver({1, 2});
    c.begin({1});
    c.node(1).core.on_process(kVotequorumService, 2, c.node(1).notes);
    c.time({1}, milliseconds(29999));
    EXPECT_TRUE(voted(1));
    c.time({1}, milliseconds(1));
    EXPECT_FALSE(voted(1));
    EXPECT_EQ(c.node(1).notes.done.back(), (std::pair<std::uint32_t, Round>{kVotequorumService, 2}));
    c.node(1).core.on_activate(kVotequorumService, 2, c.node(1).notes);
    EXPECT_FALSE(c.quorate(1));
}

TEST_F(Device, ThatStopsPollingLosesItsVoteButStaysRegistered) {
    ASSERT_EQ(registered(1), kOk);
    ASSERT_EQ(poll(1, true, ring), kOk);
    c.deliver({1, 2});
    c.time({1, 2}, milliseconds(10000));
    EXPECT_FALSE(voted(1));
    EXPECT_TRUE(c.node(1).core.votes().device_registered());
    EXPECT_TRUE(c.quorate(1)) << "two of three";
}

TEST_F(Device, UnregisteredTakesItsVoteAndNameAlong) {
    ASSERT_EQ(registered(1), kOk);
    ASSERT_EQ(poll(1, true, ring), kOk);
    c.deliver({1, 2});
    EXPECT_EQ(c.node(1).ask(kDevice, Request::device_unregister, record(device_name("Qdevice"))), kOk);
    c.deliver({1, 2});
    EXPECT_EQ(c.node(2).core.votes().device_name(), "");
    EXPECT_FALSE(voted(1));
    EXPECT_EQ(registered(2, "other"), kOk);
}

class ExtraInfo : public Device {
protected:
    std::uint32_t set(std::string_view text) { return c.node(1).ask(kDevice, Request::set_extra_info, Bytes(text.begin(), text.end())); }
    std::string known_to(NodeId id) {
        EXPECT_EQ(c.node(id).ask(kDevice, Request::get_extra_info, record(NodeId{1})), kOk);
        client::ExtraInfoReply reply;
        std::memcpy(&reply, c.node(id).answer(kDevice).data(), sizeof reply);
        return {reply.bytes, reply.bytes + reply.size};
    }
    bool is_flagged() { return (c.node(1).core.votes().flags() & vq::kExtraInfo) != 0; }
};

TEST_F(ExtraInfo, ReachesAllAndEndsWithTheDevice) {
    EXPECT_EQ(set("early"), static_cast<std::uint32_t>(Refusal::not_exist));
    ASSERT_EQ(registered(1), kOk);
    EXPECT_EQ(set(std::string(client::kExtraInfoMax + 1, 'x')), static_cast<std::uint32_t>(Refusal::invalid_param));
    ASSERT_EQ(set("first"), kOk);
    EXPECT_EQ(known_to(1), "first");
    c.deliver({1, 2});
    EXPECT_EQ(known_to(2), "first");
    EXPECT_TRUE(is_flagged());
    for (const std::uint32_t model : {0U, 1U}) {
        ASSERT_EQ(c.node(2).open(10 + model, client::Interface::votequorum, model), kOk);
        c.node(2).track(10 + model, 2);
        EXPECT_EQ(std::ranges::count(c.node(2).notes.events[10 + model], "info 1 first"), model);
    }
    ASSERT_EQ(c.node(1).ask(kDevice, Request::device_unregister, record(device_name("Qdevice"))), kOk);
    c.deliver({1, 2});
    EXPECT_EQ(known_to(1) + known_to(2), "");
    EXPECT_FALSE(is_flagged());
    EXPECT_NE(std::ranges::count(c.node(2).notes.events[11], "info 1 "), 0);
}

TEST_F(ExtraInfo, ANodeThatWasAwayLearnsOfAChangeAndOfTheEnd) {
    ASSERT_EQ(registered(1), kOk);
    for (const std::string_view text : {"first", "second", ""}) {
        c.deliver({1, 2});
        c.ring({1}), c.ring({2});
        ASSERT_EQ(set(text), kOk);
        c.deliver({1});
        c.ring({1, 2});
        c.deliver({1, 2});
        EXPECT_EQ(known_to(2), text);
    }
}

TEST_F(Device, OfTheMasterDecidesForItsPartition) {
    for (const NodeId id : {1u, 2u}) ASSERT_EQ(registered(id), kOk);
    ASSERT_EQ(poll(1, true, ring), kOk);
    ASSERT_EQ(c.node(1).ask(kDevice, Request::device_master_wins, record(client::MasterWinsRequest{device_name("Qdevice"), 1})), kOk);
    c.deliver({1, 2});
    ASSERT_EQ(c.node(1).open(9, client::Interface::votequorum), kOk);
    ASSERT_EQ(c.node(1).ask(9, Request::set_votes, record(std::array<std::uint32_t, 2>{2, 1})), kOk);
    c.begin({1});
    c.node(1).core.on_process(kVotequorumService, 2, c.node(1).notes);
    ASSERT_EQ(poll(1, true, c.node(1).core.votes().ring()), kOk);
    c.deliver({1});
    c.node(1).core.on_activate(kVotequorumService, 2, c.node(1).notes);
    EXPECT_TRUE(c.quorate(1));
}

TEST_F(Device, ARegistrationLostWithItsRingIsSentAgain) {
    c.node(1).ask(kDevice, Request::device_register, record(device_name("Qdevice")));
    const auto key = std::pair{kDevice, c.node(1).request};
    c.node(1).notes.sent.clear();
    c.ring({1, 2});
    EXPECT_EQ(c.node(1).notes.replies.at(key).code, kOk);
}

TEST_F(Device, IsTheZerothNodeOfVotequorumsList) {
    ASSERT_EQ(registered(1), kOk);
    ASSERT_EQ(c.node(1).open(8, client::Interface::votequorum), kOk);
    ASSERT_EQ(c.node(1).track(8, 1), kOk);
    EXPECT_EQ(c.node(1).notes.events[8].back(), "vquorum 1 [2 1 1 1 0 0]");
}

}  // namespace
}  // namespace motet::quorum::test
