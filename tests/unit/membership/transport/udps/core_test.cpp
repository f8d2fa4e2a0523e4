// Nodes that talk udps over a network of the test's own, on virtual time.
#include "membership/transport/udps/core.h"

#include <gtest/gtest.h>

#include "libs/wire/header.h"
#include "tests/unit/membership/transport/udps/fake_network.h"

namespace motet::transport::udps {
namespace {

sealed::Secret secret(const std::string& key) { return std::move(*sealed::Secret::make(kProtocol, as_bytes(key), "c")); }

struct Node {
    std::unique_ptr<sealed::Keyring> keys;
    std::unique_ptr<FakeNetwork> network;
    std::unique_ptr<Core> core;
    std::vector<Bytes> frames;
};

class Udps : public ::testing::Test {
protected:
    static constexpr NodeId kNodes = 3;

    void start(NodeId id, std::uint64_t incarnation = 1000, const std::string& key = "key 0") {
        CoreConfig c;
        c.self = id;
        c.cluster_name = "c";
        std::vector<NodeId> peers;
        for (NodeId peer = 1; peer <= kNodes; ++peer)
            if (peer != id) c.peers.push_back({peer, (1u << links_) - 1}), peers.push_back(peer);
        for (CoreConfig::Link& link : c.links) link.path.most = 9000;
        Node& node = nodes_[id];
        node.core.reset();
        node.keys = std::make_unique<sealed::Keyring>(secret(key));
        node.network = std::make_unique<FakeNetwork>(wires_, id, peers);
        Session session{.node = id, .incarnation = incarnation};
        sealed::fill_randomly(session.salt);
        node.core = std::make_unique<Core>(c, *node.keys, session, *node.network);
        node.core->start(now_);
    }
    void start_all() {
        for (NodeId id = 1; id <= kNodes; ++id) start(id);
        pass(milliseconds(50));
    }
    void step(Duration time = milliseconds(1)) {
        now_ = now_ + time;
        for (auto& [id, node] : nodes_) {
            if (!node.core) continue;
            std::vector<Bytes>& frames = node.frames;
            node.core->receive(now_, [&frames](ByteView frame) { frames.emplace_back(frame.begin(), frame.end()); });
            node.core->flush(now_);
        }
    }
    void pass(Duration time) {
        for (const Instant end = now_ + time; now_ < end;) step();
    }
    static Bytes frame(std::uint32_t number, std::size_t size = 100, wire::FrameType type = wire::FrameType::mcast) {
        Bytes out(size, static_cast<std::uint8_t>(number));
        out[3] = static_cast<std::uint8_t>(type);
        store_at(std::span(out), 13, number);
        return out;
    }
    std::uint64_t dropped(Drop why) {
        std::uint64_t all = 0;
        for (auto& [id, node] : nodes_) all += node.core->dropped(why);
        return all;
    }
    std::uint64_t refused() {
        return dropped(Drop::unauthenticated) + dropped(Drop::malformed) + dropped(Drop::unknown_session) +
               dropped(Drop::unknown_sender);
    }
    bool up(NodeId at, NodeId peer, std::uint8_t link) {
        bool found = false;
        nodes_[at].core->each_link(
            [&](const Core::LinkView& l) { found |= l.peer == peer && l.link == link && l.path.up(); });
        return found;
    }
    void inject(Datagram d) { wires_.inboxes[d.to].push_back(std::move(d)); }

    unsigned links_ = 1;
    Wires wires_;
    std::map<NodeId, Node> nodes_;
    Instant now_ = Instant{} + seconds(100);
};

TEST_F(Udps, CarriesFramesToAllAndToOne) {
    start_all();
    EXPECT_EQ(refused(), 0u);
    for (const std::size_t size : {13u, 100u, 1184u, 1185u, 8000u, 65536u}) {
        for (auto& [id, node] : nodes_) node.frames.clear();
        const Bytes sent = frame(7, std::max<std::size_t>(size, 17));
        nodes_[1].core->multicast(sent);
        nodes_[1].core->unicast(3, sent);
        pass(milliseconds(3));
        EXPECT_EQ(nodes_[2].frames, std::vector<Bytes>{sent}) << size;
        EXPECT_EQ(nodes_[3].frames, (std::vector<Bytes>{sent, sent})) << size;
        EXPECT_TRUE(nodes_[1].frames.empty());
    }
}

TEST_F(Udps, WhatIsSaidAtTheStartIsHeardAtOnce) {
    start(1);
    start(2);
    pass(milliseconds(500));
    start(3);
    nodes_[3].core->multicast(frame(1, 50, wire::FrameType::join));
    pass(milliseconds(5));
    for (const NodeId id : {1u, 2u}) EXPECT_EQ(nodes_[id].frames.size(), 1u) << id;
    nodes_[1].core->multicast(frame(2));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[3].frames.size(), 1u);
}

TEST_F(Udps, OnlyAMemberGetsFramesThoughNothingComesFromIt) {
    start_all();
    nodes_[1].core->multicast_to(std::array<NodeId, 2>{1, 2}, frame(1));
    wires_.cut = {{2, 1, 0}, {3, 1, 0}};
    pass(seconds(6));
    ASSERT_FALSE(up(1, 2, 0) || up(1, 3, 0));
    for (const NodeId id : {2U, 3U}) {
        nodes_[id].frames.clear();
        nodes_[1].core->unicast(id, frame(2));
    }
    pass(milliseconds(3));
    EXPECT_EQ(nodes_[2].frames, std::vector<Bytes>{frame(2)});
    EXPECT_TRUE(nodes_[3].frames.empty());
}

TEST_F(Udps, MeetsThroughHeavyLoss) {
    wires_.loss_permille = 400;
    for (NodeId id = 1; id <= kNodes; ++id) start(id);
    pass(seconds(2));
    for (NodeId a = 1; a <= kNodes; ++a)
        for (NodeId b = 1; b <= kNodes; ++b) EXPECT_EQ(nodes_[a].core->knows(b), a != b) << a << b;
}

TEST_F(Udps, ReplayedDatagramsChangeNothing) {
    wires_.record = true;
    start_all();
    for (std::uint32_t i = 0; i < 20; ++i) nodes_[1].core->multicast(frame(i, 3000));
    pass(milliseconds(5));
    ASSERT_EQ(nodes_[2].frames.size(), 20u);
    wires_.record = false;
    const std::vector<Datagram> recorded = std::move(wires_.recorded);
    for (int round = 0; round < 3; ++round)
        for (const Datagram& d : recorded) inject(d);
    pass(milliseconds(50));
    EXPECT_EQ(nodes_[2].frames.size(), 20u);
    EXPECT_GT(dropped(Drop::replayed), recorded.size());
    EXPECT_EQ(dropped(Drop::unauthenticated) + dropped(Drop::malformed), 0u);
    nodes_[2].core->multicast(frame(99));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[1].frames.size(), 1u);
}

TEST_F(Udps, ReorderedDatagramsArriveOnceEach) {
    start_all();
    wires_.reorder = true;
    for (std::uint32_t i = 0; i < 50; ++i) nodes_[1].core->multicast(frame(i, i % 3 == 0 ? 5000 : 300));
    pass(milliseconds(20));
    std::set<std::uint32_t> numbers;
    for (const Bytes& f : nodes_[3].frames) numbers.insert(Reader(ByteView(f).subspan(13)).u32());
    EXPECT_EQ(nodes_[3].frames.size(), 50u);
    EXPECT_EQ(numbers.size(), 50u);
}

TEST_F(Udps, TheKeyChangesUnderLoadWithNothingRefused) {
    start_all();
    std::uint32_t sent = 0;
    const auto load = [&] {
        for (int i = 0; i < 5; ++i) {
            for (auto& [id, node] : nodes_) node.core->multicast(frame(++sent, 2000));
            step();
        }
    };
    for (int round = 1; round <= 20; ++round) {
        const std::string key = "key " + std::to_string(round);
        for (auto& [id, node] : nodes_) {
            ASSERT_TRUE(node.core->install_key(secret(key)));
            load();
        }
        for (auto& [id, node] : nodes_) {
            ASSERT_TRUE(node.keys->use_installed());
            load();
        }
        for (auto& [id, node] : nodes_) {
            node.core->forget_key(now_);
            load();
        }
    }
    pass(milliseconds(300));
    EXPECT_EQ(refused() + dropped(Drop::replayed), 0u);
    for (auto& [id, node] : nodes_) EXPECT_EQ(node.frames.size(), sent / 3 * 2) << id;
    // Who has only an old key is nobody.
    start(3, 2000, "key 19");
    pass(milliseconds(100));
    EXPECT_FALSE(nodes_[3].core->knows(1));
    EXPECT_GT(nodes_[1].core->dropped(Drop::unauthenticated), 0u);
}

// Datagrams can overtake each other: some of the old key come when its time is over.
TEST_F(Udps, AnOldKeyOpensForAMomentMore) {
    for (const bool another : {false, true}) {
        start_all();
        wires_.record = true;
        for (std::uint32_t i = 0; i < 3; ++i) nodes_[1].core->multicast(frame(i));
        nodes_[1].core->flush(now_);
        wires_.record = false;
        std::vector<Datagram> late;
        for (const Datagram& d : std::exchange(wires_.recorded, {}))
            if (d.to == 2) late.push_back(d);
        ASSERT_GE(late.size(), 3u);
        wires_.inboxes.clear();
        for (auto& [id, node] : nodes_) ASSERT_TRUE(node.core->install_key(secret("new")));
        for (auto& [id, node] : nodes_) ASSERT_TRUE(node.keys->use_installed());
        for (auto& [id, node] : nodes_) node.core->forget_key(now_);
        EXPECT_FALSE(nodes_[2].keys->use_installed()) << "it is never sent with again";
        nodes_[2].frames.clear();
        inject(late[0]);
        pass(milliseconds(2));
        EXPECT_EQ(nodes_[2].frames.size(), 1u);
        EXPECT_EQ(refused(), 0u);
        if (another)
            ASSERT_TRUE(nodes_[2].core->install_key(secret("newer")));
        else
            pass(milliseconds(300));
        inject(late[1]);
        pass(milliseconds(2));
        EXPECT_EQ(nodes_[2].frames.size(), 1u);
        EXPECT_EQ(nodes_[2].core->dropped(Drop::unauthenticated), 1u);
        wires_.inboxes.clear();
    }
}

TEST_F(Udps, ANewSessionIsHeardAtOnceAndTheOldOneNeverAgain) {
    start_all();
    wires_.record = true;
    for (std::uint32_t i = 0; i < 10; ++i) nodes_[3].core->multicast(frame(i));
    step();
    const std::vector<Datagram> old = std::exchange(wires_.recorded, {});
    wires_.record = false;
    wires_.inboxes.clear();
    for (auto& [id, node] : nodes_) node.frames.clear();
    start(3, 1000);  // the file with its number was lost, and the clock went back: the salt still makes it another session
    pass(milliseconds(4));
    nodes_[3].core->multicast(frame(50));
    pass(milliseconds(2));
    ASSERT_EQ(nodes_[1].frames, std::vector<Bytes>{frame(50)});
    for (const Datagram& d : old) inject(d);
    pass(milliseconds(30));
    EXPECT_EQ(nodes_[1].frames.size(), 1u);
    nodes_[3].core->multicast(frame(51));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[1].frames.size(), 2u);
}

TEST_F(Udps, FindsWhatThePathsCarryAndFollowsWhenItShrinks) {
    wires_.local_mtu[0] = 8972;
    start_all();
    pass(milliseconds(300));
    EXPECT_EQ(nodes_[1].core->frame_max(), 8972 - sealed::kOverhead);
    wires_.path_mtu[0] = 1400;
    const Bytes large = frame(1, 4000);
    std::size_t heard = nodes_[2].frames.size();
    for (int i = 0; i < 1000; ++i) {
        nodes_[1].core->multicast(large);
        step();
    }
    EXPECT_EQ(nodes_[1].core->frame_max(), 8972 - sealed::kOverhead) << "long frames alone bring no probes";
    nodes_[1].core->verify_sizes(now_);
    Duration waited{};
    while (nodes_[2].frames.size() == heard && waited < seconds(5)) {
        nodes_[1].core->multicast(large);
        step();
        waited = waited + milliseconds(1);
    }
    EXPECT_LT(waited, milliseconds(500)) << "frames pass again";
    for (int i = 0; i < 3000; ++i) {
        nodes_[1].core->multicast(frame(2));
        step();
    }
    EXPECT_GE(nodes_[1].core->frame_max(), 1400 - sealed::kOverhead - 8);
    EXPECT_LE(nodes_[1].core->frame_max(), 1400 - sealed::kOverhead);
}

TEST_F(Udps, AnotherLinkTakesOverUnderLoad) {
    links_ = 2;
    start_all();
    pass(milliseconds(100));
    ASSERT_TRUE(up(1, 3, 0) && up(1, 3, 1));
    std::uint32_t number = 0;
    for (int round = 0; round < 3; ++round) {
        pass(seconds(3));
        const auto carried = wires_.carried[1];
        for (int i = 0; i < 200; ++i) nodes_[1].core->multicast(frame(++number)), step();
        EXPECT_LT(wires_.carried[1] - carried, 50u) << "the second link rests";
        for (const NodeId peer : {1u, 2u}) wires_.cut.insert({3, peer, 0}), wires_.cut.insert({peer, 3, 0});
        const std::size_t before = nodes_[3].frames.size();
        Duration silence{};
        while (nodes_[3].frames.size() == before && silence < seconds(3)) {
            nodes_[1].core->multicast(frame(++number));
            step();
            silence = silence + milliseconds(1);
        }
        EXPECT_LT(silence, milliseconds(120));
        EXPECT_TRUE(up(1, 2, 0));
        pass(seconds(3));
        EXPECT_FALSE(up(1, 3, 0));
        EXPECT_TRUE(up(1, 3, 1));
        wires_.cut.clear();
        pass(seconds(2));
        EXPECT_TRUE(up(1, 3, 0));
    }
}

TEST_F(Udps, EachKindOfRubbishIsCountedAndCausesNothing) {
    start_all();
    const auto sent = nodes_[1].core->sealed_datagrams();
    const auto count = [&](Drop why, Bytes bytes, NodeId from) {
        const auto before = nodes_[1].core->dropped(why);
        inject({from, 1, 0, std::move(bytes)});
        step();
        EXPECT_EQ(nodes_[1].core->dropped(why), before + 1) << static_cast<int>(why) << " from " << from;
    };
    const auto forged = [](NodeId from, NodeId to, std::uint64_t incarnation, std::size_t payload) {
        Bytes out(sealed::kOverhead + payload, 0x55);
        sealed::encode(kProtocol,
                       {.kind = sealed::Class::multicast,
                        .key_id = secret("key 0").id(),
                        .from = from,
                        .to = to,
                        .incarnation = incarnation,
                        .counter = 500},
                       std::span(out).first<sealed::kEnvelopeSize>());
        return out;
    };
    count(Drop::malformed, {}, 2);
    count(Drop::malformed, Bytes(1400, 1), 2);
    count(Drop::malformed, Bytes(3, 'M'), 2);
    count(Drop::unknown_sender, forged(3, 0, 1000, 100), 2);  // another's name
    count(Drop::unknown_sender, forged(9, 0, 1000, 100), 2);
    count(Drop::unknown_sender, forged(2, 0, 1000, 100), 77);  // another's address
    count(Drop::other_destination, forged(2, 3, 1000, 100), 2);
    count(Drop::unauthenticated, forged(2, 0, 1000, 100), 2);
    Bytes greeting(sealed::kGreetingSize, 0);
    std::copy_n("MTUQ", 4, greeting.begin());
    greeting[19] = 2;
    count(Drop::unauthenticated, greeting, 2);
    EXPECT_LE(nodes_[1].core->sealed_datagrams(), sent + 4) << "pings only";
    // A session that nobody has claims to be: one question, no more than one in a while.
    for (int i = 0; i < 1000; ++i) inject({2, 1, 0, forged(2, 0, 4711, 100)});
    wires_.record = true;
    pass(milliseconds(100));
    EXPECT_LT(std::count_if(wires_.recorded.begin(), wires_.recorded.end(),
                            [](const Datagram& d) { return as_text(d.bytes).starts_with("MTUQ"); }),
              10);
    for (auto& [id, node] : nodes_) EXPECT_TRUE(node.frames.empty());
    nodes_[2].core->multicast(frame(1));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[1].frames.size(), 1u);
}

TEST_F(Udps, NodesComeAndGoWhileItRuns) {
    start_all();
    CoreConfig smaller;
    smaller.self = 1;
    smaller.cluster_name = "c";
    smaller.peers = {{3, 1}};
    nodes_[1].network = std::make_unique<FakeNetwork>(wires_, 1, std::vector<NodeId>{3});
    // The network is a reference: the old one must go on until the core is told.
    auto core =
        std::make_unique<Core>(smaller, *nodes_[1].keys, Session{.node = 1, .incarnation = 2000}, *nodes_[1].network);
    nodes_[1].core = std::move(core);
    nodes_[1].core->start(now_);
    pass(milliseconds(20));
    nodes_[1].core->multicast(frame(1));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[3].frames.size(), 1u);
    EXPECT_TRUE(nodes_[2].frames.empty());
    nodes_[1].core->reconfigure(smaller, now_);
    nodes_[1].core->multicast(frame(2));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[3].frames.size(), 2u) << "known peers stay known";
}

TEST_F(Udps, ARunningNodeThatIsListedAgainHearsThisOne) {
    start_all();
    CoreConfig config;
    config.self = 1;
    config.cluster_name = "c";
    config.peers = {{2, 1}};
    nodes_[1].core->reconfigure(config, now_);
    config.peers.push_back({3, 1});
    nodes_[1].core->reconfigure(config, now_);
    pass(seconds(1));
    nodes_[1].core->multicast(frame(1));
    pass(milliseconds(2));
    EXPECT_EQ(nodes_[3].frames.size(), 1u);
    EXPECT_TRUE(up(1, 3, 0));
}

}  // namespace
}  // namespace motet::transport::udps
