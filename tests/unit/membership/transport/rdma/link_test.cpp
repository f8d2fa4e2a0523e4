// Links over a fabric in memory, on virtual time.
#include "membership/transport/rdma/link.h"

#include <gtest/gtest.h>

#include "tests/unit/membership/transport/rdma/fake_fabric.h"

namespace motet::transport::rdma {
namespace {

using Frames = std::vector<std::string>;

struct Node {
    FakeFabric* fabric = nullptr;
    std::unique_ptr<Link> link;
    Frames heard;
};

class RdmaLink : public ::testing::Test {
protected:
    static Secret secret(std::string_view key) { return std::move(*Secret::make(kProtocol, as_bytes(key), "c")); }
    RdmaLink() : keys_(secret("0123456789abcdef0123456789abcdef")) {}

    static std::string address(NodeId id) { return "10.0.0." + std::to_string(id); }
    LinkConfig config(NodeId self, std::size_t nodes) {
        LinkConfig c;
        c.self = self;
        c.cluster_name = "c";
        c.group = "239.192.77.1";
        c.fabric.address = address(self);
        c.fabric.receive_depth = 64;
        for (NodeId id = 1; id <= nodes; ++id)
            if (id != self) c.peers.push_back({id, address(id)});
        return c;
    }
    Node& make(LinkConfig c, const Keyring* keys, std::uint64_t incarnation = 1000) {
        auto fabric = std::make_unique<FakeFabric>(switch_);
        Node& node = nodes_[c.self];
        node.link.reset();
        node.fabric = fabric.get();
        node.link = std::make_unique<Link>(std::move(c), keys, incarnation, std::move(fabric));
        return node;
    }
    void start(std::size_t count) {
        for (NodeId id = 1; id <= count; ++id) ASSERT_TRUE(make(config(id, count), &keys_).link->open(now_));
        settle();
    }
    // Everybody works until nobody has anything to do.
    void settle() {
        for (int i = 0; i < 20; ++i)
            for (auto& [id, node] : nodes_) node.link->receive(now_, [&heard = node.heard](ByteView f) { heard.emplace_back(as_text(f)); });
    }
    void pass(Duration time) {
        for (Duration done{}; done < time; done = done + milliseconds(250)) {
            now_ = now_ + milliseconds(250);
            for (auto& [id, node] : nodes_) node.link->on_time(now_);
            settle();
        }
    }
    Link& link(NodeId id) { return *nodes_[id].link; }
    FakeFabric& fabric(NodeId id) { return *nodes_[id].fabric; }
    void say(NodeId from, std::string_view text) { link(from).multicast(as_bytes(text)), link(from).flush(), settle(); }
    // Authentic, in the name of node 1 and as far as its counter is.
    void speak_for_1(NodeId to, Class kind, ByteView payload, std::uint64_t ahead = 0) {
        Sealer sealer(keys_, link(1).session(), decode(kProtocol, fabric(1).sent.back())->counter + ahead);
        Bytes datagram(kOverhead + payload.size());
        ASSERT_TRUE(sealer.seal(0, kind, to, std::span(&payload, 1), datagram));
        fabric(to).deliver(datagram, fabric(1).queue_pair);
        settle();
    }

    Keyring keys_;
    FakeSwitch switch_;
    std::map<NodeId, Node> nodes_;
    Instant now_ = Instant{} + seconds(100);
};

TEST_F(RdmaLink, ThreeNodesFindEachOtherAndTalk) {
    start(3);
    EXPECT_TRUE(link(1).uses_group());
    say(1, "to all");
    EXPECT_EQ(nodes_[2].heard, Frames{"to all"});
    EXPECT_EQ(nodes_[3].heard, Frames{"to all"});
    EXPECT_TRUE(nodes_[1].heard.empty()) << "the own copy comes back from the fabric and is dropped";
    EXPECT_GT(link(1).counters().own, 0u);
    EXPECT_TRUE(link(2).unicast(3, as_bytes("token")));
    link(2).flush();
    settle();
    EXPECT_EQ(nodes_[3].heard.back(), "token");
    EXPECT_EQ(nodes_[1].heard.size(), 0u);
    pass(seconds(1));
    EXPECT_EQ(link(1).peers_reached(), 2u);
    for (NodeId id = 1; id <= 3; ++id) {
        EXPECT_EQ(fabric(id).live_tickets.size(), 0u);
        EXPECT_EQ(fabric(id).live_askers.size(), 0u);
        EXPECT_EQ(fabric(id).live_handles.size(), 3u) << "two peers and the group";
        EXPECT_EQ(fabric(id).posted_receives, 64u);
    }
}

TEST_F(RdmaLink, TwoProcessesWithOneNumberHaveOtherKeys) {
    std::vector<Bytes> texts;
    for (int run = 0; run < 2; ++run) {
        start(2);
        say(1, "the same frame, under the same counter");
        const Bytes& last = fabric(1).sent.back();
        texts.emplace_back(last.begin() + 24, last.end() - kTagSize);
        nodes_.clear();
    }
    EXPECT_EQ(Bytes(texts[0].begin(), texts[0].begin() + 8), Bytes(texts[1].begin(), texts[1].begin() + 8));
    EXPECT_NE(texts[0], texts[1]);
}

TEST_F(RdmaLink, OldFramesDoNotPassAfterTheReceiversRestart) {
    start(2);
    say(1, "old");
    const Bytes old = fabric(1).sent.back();
    nodes_[2].heard.clear();
    ASSERT_TRUE(make(config(2, 2), &keys_, 2000).link->open(now_));
    pass(seconds(2));
    fabric(2).deliver(old, fabric(1).queue_pair);
    say(1, "new");
    EXPECT_EQ(nodes_[2].heard, Frames{"new"});
}

// Such a key would last as long as the process, whatever was repeated under it.
TEST_F(RdmaLink, NothingIsTakenUnderAKeyWithoutSalt) {
    start(2);
    pass(seconds(2));
    constexpr std::uint64_t kCounter = 1000;
    Bytes datagram(kOverhead + 1, 'x');
    const std::span<std::uint8_t> all(datagram);
    encode(kProtocol, {.key_id = keys_.at(0)->id(), .from = 1, .to = 2, .incarnation = 1000, .counter = kCounter}, all.first<kEnvelopeSize>());
    ASSERT_TRUE(Seal::make(*keys_.at(0), {1, 1000, 0})->close(all.first<kEnvelopeSize>(), kCounter, all.subspan(kEnvelopeSize, 1), all.last<kTagSize>()));
    const std::uint64_t before = link(2).counters().of(Drop::unknown_life);
    fabric(2).deliver(datagram, fabric(1).queue_pair);
    speak_for_1(2, Class::multicast, as_bytes("yes"));
    EXPECT_EQ(nodes_[2].heard, Frames{"yes"});
    EXPECT_EQ(link(2).counters().of(Drop::unknown_life), before + 1);
}

// Node 2 has had what node 1 has yet to send, as after a restore.
TEST_F(RdmaLink, ARestoredNodeIsBackWithinSecondsUnderNewKeys) {
    start(2);
    pass(seconds(2));
    for (const Class kind : {Class::multicast, Class::probe}) speak_for_1(2, kind, {}, 1'000'000);
    nodes_[2].heard.clear();
    say(1, "lost");
    const std::uint64_t before = decode(kProtocol, fabric(1).sent.back())->incarnation;
    pass(seconds(3));
    say(1, "heard");
    EXPECT_EQ(nodes_[2].heard, Frames{"heard"});
    EXPECT_NE(decode(kProtocol, fabric(1).sent.back())->incarnation, before);
}

// Node 2 learns the old session anew, and must not forget by that how far the counter was.
TEST_F(RdmaLink, AlsoWhenItsSessionsHadGoneOnSince) {
    start(2);
    pass(milliseconds(2500));       // between two probes
    const Session restored = link(1).session();
    Sealer first_run(keys_, restored, 1'000'000);
    for (const std::uint32_t step : {1u, 2u}) {
        first_run.renew(successor(first_run.session(), step));
        Bytes datagram(kOverhead);
        ASSERT_TRUE(first_run.seal(0, Class::multicast, 0, {}, datagram));
        fabric(2).deliver(datagram, fabric(1).queue_pair);
    }
    say(1, "makes it ask before its next probe");
    pass(seconds(4));
    EXPECT_NE(link(1).session(), restored);
    say(1, "heard");
    EXPECT_EQ(nodes_[2].heard.back(), "heard");
}

TEST_F(RdmaLink, SessionsEndByAgeAndByTheClockWithoutALossOrAQuery) {
    start(3);
    pass(seconds(3));
    const LinkCounters before = link(2).counters();
    std::size_t said = 0;
    for (int round = 0; round < 3; ++round) {
        const Session old = link(1).session();
        for (Duration done{}; done < Lifetime::kLongest; done = done + milliseconds(250), ++said) pass(milliseconds(250)), say(1, "x");
        EXPECT_NE(link(1).session().salt, old.salt);
    }
    link(1).on_wall_clock(now_, seconds(1000));
    const Session old = link(1).session();
    link(1).on_wall_clock(now_, seconds(2000));
    EXPECT_NE(link(1).session().salt, old.salt);
    say(1, "x");
    EXPECT_EQ(nodes_[2].heard.size(), said + 1);
    EXPECT_EQ(link(2).counters().dropped, before.dropped);
    EXPECT_EQ(link(2).counters().queries, before.queries);
    EXPECT_EQ(link(1).session(), session_of(1, 1000, link(1).session().salt)) << "an answer can tell of it";
}

TEST_F(RdmaLink, NothingOnTheFabricShowsAFrame) {
    start(2);
    const std::size_t before = fabric(1).sent.size();
    say(1, "a secret that is easy to find");
    ASSERT_GT(fabric(1).sent.size(), before);
    for (const Bytes& datagram : fabric(1).sent) EXPECT_EQ(as_text(datagram).find("secret"), std::string_view::npos);
}

TEST_F(RdmaLink, WithoutAGroupEachNodeIsSentTo) {
    switch_.groups = false;
    start(3);
    EXPECT_FALSE(link(1).uses_group());
    say(1, "fanned out");
    EXPECT_EQ(nodes_[2].heard, Frames{"fanned out"});
    EXPECT_EQ(nodes_[3].heard, Frames{"fanned out"});
    EXPECT_EQ(fabric(1).joins, 1);
    pass(seconds(3));
    EXPECT_EQ(fabric(1).joins, 2) << "tried again after two seconds";
    switch_.groups = true;
    pass(seconds(5));
    EXPECT_TRUE(link(1).uses_group());
    EXPECT_EQ(fabric(1).live_tickets.size(), 0u);
}

TEST_F(RdmaLink, WhoseMulticastIsNotHeardFansOutUntilItIs) {
    start(3);
    pass(seconds(2));
    switch_.deaf_to_group.insert(address(3));
    pass(seconds(8));
    EXPECT_FALSE(link(1).uses_group());
    say(1, "still");
    EXPECT_EQ(nodes_[3].heard, Frames{"still"});
    switch_.deaf_to_group.clear();
    pass(seconds(3));
    EXPECT_TRUE(link(1).uses_group());
}

TEST_F(RdmaLink, RequiredMeansNothingWithoutTheGroup) {
    switch_.groups = false;
    for (NodeId id = 1; id <= 2; ++id) {
        LinkConfig c = config(id, 2);
        c.multicast = Multicast::required;
        ASSERT_TRUE(make(std::move(c), &keys_).link->open(now_));
    }
    settle();
    EXPECT_FALSE(link(1).multicast(as_bytes("x")));
    EXPECT_TRUE(link(1).unicast(2, as_bytes("token")));
    switch_.groups = true;
    pass(seconds(3));
    EXPECT_TRUE(link(1).multicast(as_bytes("x")));
}

TEST_F(RdmaLink, NeverMeansNever) {
    for (NodeId id = 1; id <= 2; ++id) {
        LinkConfig c = config(id, 2);
        c.multicast = Multicast::never;
        ASSERT_TRUE(make(std::move(c), &keys_).link->open(now_));
    }
    settle();
    pass(seconds(40));
    EXPECT_EQ(fabric(1).joins, 0);
    say(1, "x");
    EXPECT_EQ(nodes_[2].heard, Frames{"x"});
}

TEST_F(RdmaLink, ARestartedPeerIsFoundAgainAndItsOldDatagramsAreNot) {
    start(2);
    say(2, "before");
    const std::vector<Bytes> recorded = fabric(2).sent;
    make(config(2, 2), &keys_, 2000);
    ASSERT_TRUE(link(2).open(now_));
    pass(seconds(3));
    say(2, "after");
    EXPECT_EQ(nodes_[1].heard, (Frames{"before", "after"}));
    EXPECT_TRUE(link(1).unicast(2, as_bytes("token")));
    link(1).flush();
    settle();
    EXPECT_EQ(nodes_[2].heard, Frames{"token"});
    const std::uint64_t refused = link(1).counters().of(Drop::unknown_life);
    for (const Bytes& datagram : recorded) fabric(1).deliver(datagram, 4711);
    settle();
    EXPECT_EQ(nodes_[1].heard.size(), 2u);
    EXPECT_EQ(link(1).counters().of(Drop::unknown_life), refused + recorded.size());
    pass(seconds(70));
    EXPECT_EQ(fabric(1).live_handles.size(), 2u);
}

TEST_F(RdmaLink, AReopenedPeerInTheSameLifeIsFoundByItsNewQueuePair) {
    start(2);
    pass(seconds(2));
    fabric(2).conditions.push_back(Condition::broken);
    settle();
    EXPECT_EQ(link(2).counters().reopens, 1u);
    pass(seconds(4));
    EXPECT_TRUE(link(2).up());
    EXPECT_TRUE(link(1).unicast(2, as_bytes("token")));
    link(1).flush();
    settle();
    EXPECT_EQ(nodes_[2].heard, Frames{"token"});
    say(2, "again");
    EXPECT_EQ(nodes_[1].heard, Frames{"again"});
}

// What a forger says about lives must not cost a node its way to a peer.
TEST_F(RdmaLink, AForgedLifeDoesNotLoseThePeer) {
    start(2);
    pass(seconds(2));
    std::array<std::uint8_t, kEnvelopeSize> forged;
    encode(kProtocol, {.from = 2, .to = 1, .incarnation = 7, .counter = 1}, forged);
    Bytes datagram(forged.begin(), forged.end());
    datagram.resize(100);
    for (int i = 0; i < 50; ++i) {
        fabric(1).deliver(datagram, 666);
        link(1).receive(now_, [](ByteView) {});
        EXPECT_TRUE(link(1).unicast(2, as_bytes("token")));
    }
    link(1).flush();
    settle();
    EXPECT_EQ(nodes_[2].heard.size(), 50u);
    EXPECT_TRUE(link(1).reaches(2));
}

TEST_F(RdmaLink, ReplayedDatagramsAreDroppedAndCounted) {
    start(2);
    say(1, "once");
    for (const Bytes& datagram : fabric(1).sent) fabric(2).deliver(datagram, fabric(1).queue_pair);
    settle();
    EXPECT_EQ(nodes_[2].heard, Frames{"once"});
    EXPECT_GT(link(2).counters().of(Drop::replayed), 0u);
}

// Two dozen kinds of bad datagrams: each is counted under its reason, none delivered, nothing changed by them.
TEST_F(RdmaLink, BadDatagramsOfEveryKindAreDroppedAndCounted) {
    start(3);
    pass(seconds(1));
    say(1, "good");
    const Bytes good = fabric(1).sent.back();
    struct Bad {
        const char* what;
        Drop why;
        std::function<void(Bytes&)> spoil;
    };
    const auto at = [](std::size_t i, std::uint8_t mask) { return [=](Bytes& b) { b[i] ^= mask; }; };
    const auto cut = [](std::size_t size) { return [=](Bytes& b) { b.resize(size); }; };
    const std::vector<Bad> all = {
        {"empty", Drop::truncated, cut(0)},
        {"one byte", Drop::truncated, cut(1)},
        {"half an envelope", Drop::truncated, cut(16)},
        {"an envelope alone", Drop::truncated, cut(32)},
        {"without its whole tag", Drop::truncated, cut(47)},
        {"another protocol", Drop::not_ours, at(0, 1)},
        {"another magic", Drop::not_ours, at(3, 1)},
        {"another version", Drop::not_ours, at(4, 3)},
        {"class 0", Drop::not_ours, [](Bytes& b) { b[5] = 0; }},
        {"class 4", Drop::not_ours, [](Bytes& b) { b[5] = 4; }},
        {"an unknown flag", Drop::not_ours, at(7, 2)},
        {"another key id", Drop::unknown_key, at(6, 1)},
        {"claims to be plaintext", Drop::plaintext, at(7, 1)},
        {"a sender that is no node", Drop::unknown_sender, at(8, 1)},
        {"sender 0", Drop::unknown_sender, [](Bytes& b) { b[11] = 0; }},
        {"for another node", Drop::other_destination, [](Bytes& b) { b[15] = 3; }},
        {"an older life", Drop::unknown_life, at(23, 1)},
        {"life 0", Drop::unknown_life, [](Bytes& b) { std::fill(b.begin() + 16, b.begin() + 24, std::uint8_t{0}); }},
        {"seen before", Drop::replayed, [](Bytes&) {}},
        {"a counter of its own", Drop::forged, at(24, 1)},
        {"another payload", Drop::forged, [](Bytes& b) { b[32] ^= 1, b[29] ^= 1; }},
        {"another tag", Drop::forged, [](Bytes& b) { b.back() ^= 1, b[29] ^= 2; }},
        {"a truncated payload", Drop::forged, [](Bytes& b) { b.resize(49), b[29] ^= 4; }},
        {"another class, so another window", Drop::forged, [](Bytes& b) { b[5] = 2; }},
        {"from another node's key", Drop::forged, [this](Bytes& b) { std::copy_n(fabric(3).sent.back().begin() + 16, 8, b.begin() + 16), b[11] = 3, b[29] = 1; }},
    };
    for (const Bad& bad : all) {
        Bytes datagram = good;
        bad.spoil(datagram);
        const std::uint64_t before = link(2).counters().of(bad.why);
        fabric(2).deliver(datagram, fabric(1).queue_pair);
        settle();
        EXPECT_EQ(link(2).counters().of(bad.why), before + 1) << bad.what;
    }
    EXPECT_EQ(nodes_[2].heard, Frames{"good"});
    say(1, "goes on");
    EXPECT_EQ(nodes_[2].heard, (Frames{"good", "goes on"}));
    EXPECT_EQ(fabric(2).posted_receives, 64u);
}

TEST_F(RdmaLink, AnotherKeyAnotherClusterAndPlaintextStayOutside) {
    start(2);
    const Keyring other(secret("some other key, long enough to be one"));
    LinkConfig wrong_key = config(3, 3);
    ASSERT_TRUE(make(std::move(wrong_key), &other).link->open(now_));
    pass(seconds(3));
    EXPECT_FALSE(link(3).reaches(1));
    EXPECT_GT(link(1).counters().of(Drop::bad_query) + link(1).counters().of(Drop::unknown_sender), 0u);
    ASSERT_TRUE(make(config(3, 3), nullptr).link->open(now_));
    pass(seconds(7));
    EXPECT_FALSE(link(3).reaches(1));
    LinkConfig foreign = config(3, 3);
    foreign.cluster_name = "another";
    ASSERT_TRUE(make(std::move(foreign), &keys_).link->open(now_));
    pass(seconds(7));
    EXPECT_FALSE(link(3).reaches(1));
    say(1, "among us");
    EXPECT_EQ(nodes_[2].heard, Frames{"among us"});
    EXPECT_TRUE(nodes_[3].heard.empty());
}

TEST_F(RdmaLink, PlaintextWorksWhereBothSidesWantIt) {
    for (NodeId id = 1; id <= 2; ++id) ASSERT_TRUE(make(config(id, 2), nullptr).link->open(now_));
    settle();
    say(1, "readable");
    EXPECT_EQ(nodes_[2].heard, Frames{"readable"});
    EXPECT_EQ(link(1).frame_max(), 1024 - kEnvelopeSize);
}

TEST_F(RdmaLink, ASilentPeerIsDownAfterThreePeriodsAndUpAgainWhenHeard) {
    start(2);
    pass(seconds(2));
    ASSERT_TRUE(link(1).reaches(2));
    switch_.cut.insert({address(2), address(1)});
    pass(seconds(4));
    EXPECT_FALSE(link(1).reaches(2));
    EXPECT_TRUE(link(1).states()[0].cause.starts_with("nothing heard of node 2"));
    pass(seconds(1));
    EXPECT_FALSE(link(2).reaches(1));
    EXPECT_EQ(link(2).states()[0].cause, "we hear node 1, node 1 does not hear us");
    switch_.cut.clear();
    pass(seconds(2));
    EXPECT_TRUE(link(1).reaches(2));
}

TEST_F(RdmaLink, QueriesThatNobodyAnswersEndAndLeaveNothing) {
    ASSERT_TRUE(make(config(1, 9), &keys_).link->open(now_));
    fabric(1).asks_answered = false;
    pass(seconds(60));
    EXPECT_LE(fabric(1).live_tickets.size(), 8u);
    EXPECT_GT(link(1).counters().queries, 50u);
    fabric(1).resolve_works = false;
    pass(seconds(20));
    EXPECT_EQ(fabric(1).live_tickets.size(), 0u);
    EXPECT_FALSE(link(1).unicast(2, as_bytes("nowhere")));
    EXPECT_GT(link(1).counters().no_target, 0u);
}

TEST_F(RdmaLink, TheSmallestMtuOfAllCounts) {
    for (NodeId id = 1; id <= 3; ++id) {
        make(config(id, 3), &keys_);
        fabric(id).mtu = id == 2 ? 1024 : 4096;
        ASSERT_TRUE(link(id).open(now_));
    }
    settle();
    pass(seconds(2));
    for (NodeId id = 1; id <= 3; ++id) EXPECT_EQ(link(id).frame_max(), 1024 - kOverhead) << id;
    EXPECT_FALSE(link(2).multicast(Bytes(1024 - kOverhead + 1)));
    EXPECT_EQ(link(2).counters().too_long, 1u);
    EXPECT_TRUE(link(2).multicast(Bytes(1024 - kOverhead)));
}

TEST_F(RdmaLink, APeerWithoutRoomForTheSmallestFrameDoesNotLimitTheOthers) {
    for (NodeId id = 1; id <= 2; ++id) {
        make(config(id, 2), &keys_);
        fabric(id).mtu = id == 2 ? 200 : 1024;
        ASSERT_TRUE(link(id).open(now_));
    }
    settle();
    pass(seconds(2));
    EXPECT_GT(link(1).counters().of(Drop::malformed_probe), 0u);
    EXPECT_EQ(link(1).frame_max(), 1024 - kOverhead);
}

TEST_F(RdmaLink, AnMtuTooSmallForTheCommitTokenIsRefusedAtTheStart) {
    Node& node = make(config(1, 40), &keys_);
    node.fabric->mtu = 1024;
    const Status opened = node.link->open(now_);
    ASSERT_FALSE(opened);
    EXPECT_NE(opened.error().text.find("carries 976 bytes in a datagram, a ring of 40 nodes needs 1161"), std::string::npos) << opened.error().text;
    EXPECT_EQ(node.fabric->closes, 1);
}

TEST_F(RdmaLink, WhatTheDeviceCannotDoAtTheStartIsSaid) {
    Node& node = make(config(1, 2), &keys_);
    node.fabric->open_error = "10.0.0.1 is not the address of an RDMA device";
    const Status opened = node.link->open(now_);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().text, "10.0.0.1 is not the address of an RDMA device");
}

TEST_F(RdmaLink, WhatIsOnlyMissingAtTheStartIsNamedAndAwaited) {
    Node& node = make(config(1, 2), &keys_);
    node.fabric->open_error = "no interface has the address 10.0.0.1";
    node.fabric->missing = true;
    ASSERT_TRUE(node.link->open(now_));
    EXPECT_TRUE(link(1).states()[0].closed);
    EXPECT_EQ(link(1).states()[0].cause, node.fabric->open_error);
    node.fabric->open_error.clear();
    pass(seconds(1));
    EXPECT_FALSE(link(1).states()[0].closed);
}

TEST_F(RdmaLink, ARemovedDeviceIsLetGoOfAndTakenUpAgain) {
    start(2);
    fabric(1).events.push_back({.kind = Event::Kind::device_removed});
    fabric(1).open_error = "no device";
    settle();
    EXPECT_TRUE(fabric(1).last_close_removed);
    EXPECT_FALSE(link(1).up());
    EXPECT_FALSE(link(1).multicast(as_bytes("lost")));
    pass(seconds(20));
    EXPECT_LE(fabric(1).opens, 21) << "once a period";
    fabric(1).open_error.clear();
    pass(seconds(8));
    EXPECT_TRUE(link(1).up());
    say(1, "back");
    EXPECT_EQ(nodes_[2].heard, Frames{"back"});
}

TEST_F(RdmaLink, EveryFaultOfTheDeviceReopensTheLink) {
    start(2);
    using Fault = std::function<void(FakeFabric&)>;
    const std::vector<std::pair<const char*, Fault>> faults = {
        {"a send completes with an error", [](FakeFabric& f) { f.completions.push_back({.send = true, .ok = false, .error = "local QP operation error"}); }},
        {"a receive is flushed", [](FakeFabric& f) { f.completions.push_back({.send = false, .ok = false, .error = "Work Request Flushed Error"}); }},
        {"a completion of no send", [](FakeFabric& f) { f.completions.push_back({.send = true, .ok = true, .slot = 77}); }},
        {"a slot that does not exist", [](FakeFabric& f) { f.completions.push_back({.send = true, .ok = true, .slot = 100'000}); }},
        {"a fatal error", [](FakeFabric& f) { f.conditions.push_back(Condition::broken); }},
        {"the address moved", [](FakeFabric& f) { f.events.push_back({.kind = Event::Kind::address_changed}); }},
        {"receives cannot be posted", [](FakeFabric& f) { f.repost_works = false, f.deliver(Bytes(60), 1); }},
        {"completions cannot be waited for", [](FakeFabric& f) { f.arm_works = false; }},
        {"sends are refused", [](FakeFabric& f) { f.post_result = Posted::broken; }},
        {"the queue is full", [](FakeFabric& f) { f.post_result = Posted::full; }},
        {"credentials changed", [](FakeFabric& f) { f.post_result = Posted::denied; }},
    };
    std::uint64_t reopens = 0;
    for (const auto& [what, fault] : faults) {
        fault(fabric(1));
        link(1).multicast(as_bytes("x")), link(1).flush();
        settle();
        fabric(1).post_result = Posted::ok, fabric(1).repost_works = fabric(1).arm_works = true;
        EXPECT_EQ(link(1).counters().reopens, ++reopens) << what;
        pass(seconds(8));
        EXPECT_TRUE(link(1).up()) << what;
        EXPECT_EQ(fabric(1).posted_receives, 64u) << what;
        nodes_[2].heard.clear();
        say(1, what);
        EXPECT_EQ(nodes_[2].heard, Frames{what});
    }
}

TEST_F(RdmaLink, SendsThatNeverCompleteAreBoundedAndDoNotBlock) {
    start(2);
    fabric(1).complete_sends = false;
    int taken = 0;
    for (int i = 0; i < 2000; ++i) taken += link(1).multicast(as_bytes("flood")) ? 1 : 0;
    EXPECT_LE(taken, static_cast<int>(Link::kSlots));
    EXPECT_GT(link(1).counters().no_slot, 1400u);
}

// What Totem may send at one visit has room, to each node by its own address too, although nothing has completed yet.
TEST_F(RdmaLink, TheWidestVisitOfTheTokenFansOutWithoutLoss) {
    switch_.groups = false;
    start(3);
    fabric(1).complete_sends = false;
    for (int i = 0; i < 8 * 17 + 30; ++i) ASSERT_TRUE(link(1).multicast(as_bytes("frame"))) << i;
    EXPECT_TRUE(link(1).unicast(2, as_bytes("token")));
    EXPECT_EQ(link(1).counters().no_slot, 0u);
}

TEST_F(RdmaLink, ALargeBatchIsDoneInPiecesAndNothingIsStranded) {
    start(2);
    for (int round = 0; round < 30; ++round) {
        for (int i = 0; i < 60; ++i) link(1).multicast(as_bytes(std::to_string(round * 60 + i)));
        link(1).flush();
        while (link(2).receive(now_, [&](ByteView f) { nodes_[2].heard.emplace_back(as_text(f)); })) {}
        settle();
    }
    ASSERT_EQ(nodes_[2].heard.size(), 1800u);
    for (int i = 0; i < 1800; ++i) EXPECT_EQ(nodes_[2].heard[static_cast<std::size_t>(i)], std::to_string(i));
}

TEST_F(RdmaLink, ALostCarrierStopsSendingAndItsReturnStartsIt) {
    start(2);
    pass(seconds(1));
    fabric(1).conditions.push_back(Condition::port_down);
    settle();
    EXPECT_FALSE(link(1).up());
    EXPECT_FALSE(link(1).multicast(as_bytes("x")));
    pass(seconds(1));
    EXPECT_FALSE(link(1).reaches(2));
    EXPECT_EQ(link(1).states()[0].cause, "fake0 port 1 has no carrier");
    fabric(1).conditions.push_back(Condition::port_up);
    settle();
    pass(seconds(1));
    EXPECT_EQ(fabric(1).joins, 2);
    say(1, "again");
    EXPECT_EQ(nodes_[2].heard, Frames{"again"});
    EXPECT_EQ(link(1).counters().reopens, 0u);
}

TEST_F(RdmaLink, ChangedFabricAddressesAreAskedForAgain) {
    start(3);
    pass(seconds(2));
    const std::uint64_t before = link(1).counters().queries;
    fabric(1).conditions.push_back(Condition::addresses_changed);
    settle();
    pass(seconds(1));
    EXPECT_EQ(link(1).counters().queries, before + 2);
    pass(seconds(60));
    EXPECT_EQ(fabric(1).live_handles.size(), 3u) << "the old ones go when their sends are complete";
    say(1, "on");
    EXPECT_EQ(nodes_[3].heard, Frames{"on"});
}

TEST_F(RdmaLink, AnswersThatProveNothingAreNotBelieved) {
    start(1);
    make(config(1, 2), &keys_);
    ASSERT_TRUE(link(1).open(now_));
    nodes_.erase(2);
    FakeFabric liar(switch_);
    ASSERT_TRUE(liar.open({.address = address(2), .receive_depth = 8, .send_depth = 8}));
    const auto answers = {0, 1, 2, 3};
    for (const int kind : answers) {
        pass(seconds(7));
        Event asked;
        while (liar.next(asked)) {
            Bytes answer = asked.data;
            if (kind == 1) answer[3] = 'A';                                  // the request, called an answer
            if (kind == 2) answer.clear();
            if (kind == 3) {                                                 // authentic, but of another query
                const auto old = encode(kProtocol, {.answer = true, .cluster = hash_of("c"), .from = 2, .incarnation = 5, .nonce = {9}},
                                        {.to = 1, .link = 0, .queue_pair = liar.queue_pair}, keys_.at(0));
                answer.assign(old->begin(), old->end());
            }
            liar.accept(asked.asker, answer);
        }
        settle();
        EXPECT_FALSE(link(1).unicast(2, as_bytes("x"))) << kind;
        EXPECT_LE(fabric(1).live_handles.size(), 1u) << "the group's at most";
    }
    EXPECT_GE(link(1).counters().of(Drop::bad_query), 4u);
}

}  // namespace
}  // namespace motet::transport::rdma
