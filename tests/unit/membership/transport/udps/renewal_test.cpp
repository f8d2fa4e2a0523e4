// Restored snapshots, restarts and forgeries, on virtual time.
#include <gtest/gtest.h>

#include "tests/unit/membership/transport/udps/fake_network.h"

namespace motet::transport::udps {
namespace {

class Renewal : public testing::Test {
protected:
    struct Node {
        std::unique_ptr<FakeNetwork> network;
        std::unique_ptr<Core> core;
        std::size_t frames = 0;
    };

    Node make(NodeId id, std::uint64_t incarnation) {
        CoreConfig c;
        c.self = id;
        c.cluster_name = "c";
        std::vector<NodeId> peers;
        for (NodeId peer = 1; peer <= count; ++peer) {
            if (peer == id) continue;
            c.peers.push_back({peer, 1});
            peers.push_back(peer);
        }
        c.links[0].path.most = 1472;
        Node node{std::make_unique<FakeNetwork>(wires, id, peers), nullptr};
        const Session session{
            .node = id, .incarnation = incarnation, .salt = {static_cast<std::uint8_t>(incarnation >> 20)}};
        node.core = std::make_unique<Core>(c, keys, session, *node.network);
        node.core->start(now);
        return node;
    }
    static std::uint64_t run(std::uint64_t number) { return number << 20; }
    void start_all() {
        for (NodeId id = 1; id <= count; ++id) nodes[id] = make(id, run(1));
    }
    void pass(Duration time, bool load = false) {
        for (const Instant end = now + time; now < end;) {
            now = now + milliseconds(5);
            for (auto& [id, node] : nodes) {
                if (load) node.core->multicast(Bytes(100, static_cast<std::uint8_t>(wires.chance() | 128)));
                const auto count_frame = [&frames = node.frames](ByteView) { ++frames; };
                while (node.core->receive(now, count_frame) == Received::more) {
                }
                node.core->flush(now);
            }
        }
    }
    bool carries(NodeId from, NodeId to) {
        const std::size_t before = nodes[to].frames;
        nodes[from].core->multicast(Bytes(100, 200));
        pass(milliseconds(10));
        return nodes[to].frames == before + 1;
    }
    // An authentic datagram in the name of a node's present session.
    void speak_for(NodeId from, NodeId to, std::size_t stream, std::uint64_t counter) {
        Sealer sealer(keys, nodes[from].core->session(), counter);
        const auto pong = encode(Ping{.answer = true});
        const ByteView plain = pong;
        Bytes datagram(plain.size() + sealed::kOverhead);
        ASSERT_TRUE(sealer.seal(stream, stream == kFrames ? sealed::Class::unicast : sealed::Class::probe, to,
                                std::span(&plain, 1), datagram));
        wires.inboxes[to].push_back({from, to, 0, datagram});
    }
    // The peers have had what the node has yet to send, as after a restore.
    void put_back(NodeId id, std::initializer_list<std::size_t> streams) {
        for (NodeId peer = 1; peer <= count; ++peer)
            for (const std::size_t stream : streams)
                if (peer != id) speak_for(id, peer, stream, 5'000'000);
    }
    // Small pings as an older release sends them: without a receipt.
    void strip_receipts_to(NodeId id) {
        for (Datagram& d : wires.inboxes[id]) {
            const auto envelope = sealed::decode(kProtocol, d.bytes);
            if (!envelope || d.bytes.size() != sealed::kOverhead + kPingSize + sealed::Receipt::kSize) continue;
            Opener opener(keys);
            opener.learn(nodes[d.from].core->session());
            Opener::Refused why{};
            const auto payload = opener.open(0, *envelope, d.bytes, why);
            ASSERT_TRUE(payload);
            const ByteView ping = payload->first(kPingSize);
            Bytes shorter(sealed::kOverhead + kPingSize);
            Sealer(keys, opener.session(), envelope->counter - 1).seal(0, envelope->kind, id, std::span(&ping, 1), shorter);
            d.bytes = shorter;
        }
    }
    Session session(NodeId id) { return nodes[id].core->session(); }

    NodeId count = 3;
    sealed::Keyring keys{std::move(*sealed::Secret::make(kProtocol, as_bytes("key"), "c"))};
    Wires wires;
    std::map<NodeId, Node> nodes;
    Instant now = Instant{} + seconds(100);
};

TEST_F(Renewal, NodesThatStartOneByOneAndOutagesChangeNoSession) {
    for (NodeId id = 1; id <= count; ++id) {
        nodes[id] = make(id, run(1));
        pass(seconds(2), true);
    }
    for (const Duration outage : {milliseconds(500), seconds(2), seconds(10)}) {
        pass(seconds(6), true);
        wires.loss_permille = 1000;
        pass(outage, true);
        wires.loss_permille = 0;
    }
    pass(seconds(6));
    for (NodeId id = 1; id <= count; ++id) EXPECT_EQ(session(id).incarnation, run(1)) << id;
}

TEST_F(Renewal, ARestoredNodeIsBackWithinAPingUnderNewKeys) {
    start_all();
    pass(seconds(1), true);
    for (const std::size_t stream : {kFrames, std::size_t{0}}) {
        const Session before = session(3);
        put_back(3, {stream});
        pass(milliseconds(850));
        EXPECT_NE(session(3).salt, before.salt);
        EXPECT_GT(session(3).incarnation, before.incarnation);
        EXPECT_TRUE(carries(3, 1) && carries(3, 2) && carries(1, 3));
    }
    const Session last = session(3);
    pass(seconds(20));
    EXPECT_EQ(session(3), last);
    EXPECT_EQ(session(1).incarnation, run(1));
}

TEST_F(Renewal, AlsoAmongPeersThatSendNoReceipts) {
    start_all();
    pass(seconds(6));
    put_back(3, {kFrames, 0});
    const Instant restored = now;
    while (session(3).incarnation == run(1) && now - restored < seconds(10)) {
        // Node 3 takes its turn last, so it must find the pings stripped.
        Node third = std::move(nodes.extract(3).mapped());
        pass(milliseconds(5));
        nodes[3] = std::move(third);
        strip_receipts_to(3);
        nodes[3].core->receive(now, [](ByteView) {});
    }
    EXPECT_GT(now - restored, seconds(1)) << "no receipt has told it";
    EXPECT_LT(now - restored, seconds(5));
    pass(milliseconds(100));
    EXPECT_TRUE(carries(3, 1));
}

TEST_F(Renewal, AlsoWhenItHadBeenRestartedSince) {
    start_all();
    pass(seconds(1), true);
    Node saved = std::exchange(nodes[3], make(3, run(2)));
    pass(seconds(1), true);
    nodes[3] = std::move(saved);
    pass(seconds(1));
    EXPECT_GT(session(3).incarnation, run(2));
    EXPECT_TRUE(carries(3, 1) && carries(1, 3));
}

TEST_F(Renewal, AlsoWhenAllItsPeersHaveBeenRestartedAndThenThereIsPeace) {
    for (count = 2; count <= 3; ++count) {
        start_all();
        pass(seconds(6), true);
        for (NodeId id = 2; id <= count; ++id) nodes[id] = make(id, run(2));
        pass(milliseconds(200), true);
        const Session renewed = session(1);
        EXPECT_GT(renewed.incarnation, run(1));
        pass(seconds(20));
        EXPECT_EQ(session(1), renewed);
        EXPECT_EQ(session(2).incarnation, run(2));
        EXPECT_TRUE(carries(1, 2) && carries(2, 1));
        nodes.clear();
        wires.inboxes.clear();
    }
}

TEST_F(Renewal, OldFramesDoNotPassAfterTheReceiversRestart) {
    start_all();
    wires.record = true;
    pass(milliseconds(500), true);
    wires.record = false;
    pass(milliseconds(20));
    nodes[2] = make(2, run(2));
    pass(milliseconds(50));
    ASSERT_TRUE(nodes[2].core->knows(1));
    for (const Datagram& d : wires.recorded)
        if (d.to == 2) wires.inboxes[2].push_back(d);
    pass(milliseconds(50));
    EXPECT_EQ(nodes[2].frames, 0u);
    EXPECT_TRUE(carries(1, 2));
}

TEST_F(Renewal, ForgedGreetingsDoNotKeepARestartedPeerOut) {
    start_all();
    pass(milliseconds(100));
    Bytes forged(sealed::kGreetingSize, 0);
    std::copy_n("MTUA", 4, forged.begin());
    forged[4] = 1;
    forged[5] = keys.at(0)->id();
    forged[19] = 3;
    nodes[3] = make(3, run(2));
    for (int i = 0; i < 6; ++i) {
        wires.inboxes[1].insert(wires.inboxes[1].begin(), 250, {3, 1, 0, forged});
        pass(milliseconds(5));
    }
    EXPECT_TRUE(carries(3, 1) && carries(1, 3));
}

}  // namespace
}  // namespace motet::transport::udps
