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
    void pass(Duration time, bool load = false, Duration step = milliseconds(5)) {
        for (const Instant end = now + time; now < end;) {
            now = now + step;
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
    // Of all nodes: datagrams that were refused, and links that went down.
    std::uint64_t mishaps() {
        std::uint64_t all = 0;
        for (auto& [id, node] : nodes) {
            for (unsigned why = 0; why < static_cast<unsigned>(Drop::count_); ++why)
                all += node.core->dropped(static_cast<Drop>(why));
            node.core->each_link([&](const Core::LinkView& link) { all += link.path.downs(); });
        }
        return all;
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
        pass(seconds(2), true);
        wires.loss_permille = 1000;
        pass(outage, true);
        wires.loss_permille = 0;
    }
    pass(seconds(2));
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

// The salts of this fixture give all first sessions the same age: all end at one instant.
TEST_F(Renewal, ThirtyTwoSessionsEndByAgeAndNothingIsLost) {
    count = 32;
    start_all();
    pass(milliseconds(100));
    pass(sealed::Lifetime::kShortest - milliseconds(600), false, milliseconds(50));
    const std::uint64_t before = mishaps();
    EXPECT_EQ(session(1).incarnation, run(1));
    wires.reorder = true;
    pass(seconds(1), true, milliseconds(20));
    pass(milliseconds(10));
    for (auto& [id, node] : nodes) {
        EXPECT_GT(session(id).incarnation, run(1)) << id;
        EXPECT_EQ(node.frames, 50U * (count - 1)) << id;
    }
    EXPECT_EQ(mishaps(), before);
}

TEST_F(Renewal, NoSessionLastsAMinuteHeardOrNot) {
    start_all();
    for (const unsigned loss : {0U, 1000U, 1000U, 1000U, 0U}) {
        const Session before = session(1);
        wires.loss_permille = loss;
        pass(sealed::Lifetime::kLongest, false, milliseconds(50));
        EXPECT_NE(session(1).salt, before.salt);
    }
    EXPECT_TRUE(carries(1, 2) && carries(2, 1)) << "who has missed a session asks";
}

TEST_F(Renewal, ASessionEndsWhenTheWallClockJumpsAndNothingIsLost) {
    start_all();
    pass(seconds(1));
    const std::uint64_t before = mishaps();
    Duration ahead = seconds(1'000'000);
    const auto ends_by = [&](Duration jump) {
        const Session old = session(1);
        ahead = ahead + jump;
        for (auto& [id, node] : nodes) node.core->on_wall_clock(now, now - Instant{} + ahead);
        const bool ended = session(1) != old;
        EXPECT_TRUE(carries(1, 2) && carries(2, 1));
        pass(seconds(1), true);
        pass(milliseconds(10));
        return ended;
    };
    EXPECT_FALSE(ends_by({}));
    EXPECT_FALSE(ends_by(milliseconds(100)));
    EXPECT_TRUE(ends_by(seconds(2)));
    EXPECT_TRUE(ends_by(seconds(-2)));
    EXPECT_FALSE(ends_by({}));
    EXPECT_EQ(mishaps(), before);
}

TEST_F(Renewal, ARestoredNodeWhoseClockIsSetIsHeardAgain) {
    start_all();
    nodes[3].core->on_wall_clock(now, seconds(1000));
    pass(seconds(1), true);
    put_back(3, {kFrames});
    nodes[3].core->on_wall_clock(now, seconds(2000));
    pass(milliseconds(850));
    EXPECT_TRUE(carries(3, 1) && carries(3, 2) && carries(1, 3));
}

// One sender and one receiver.
class Succession : public Renewal {
protected:
    Bytes sealed_under(const Session& session) {
        sealer.renew(session);
        Bytes datagram(sealed::kOverhead);
        EXPECT_TRUE(sealer.seal(kFrames, sealed::Class::multicast, 0, {}, datagram));
        return datagram;
    }
    Opener::Refused open(Bytes datagram) {
        Opener::Refused why{};
        opener.open(kFrames, sealed::decode(kProtocol, datagram).value_or(sealed::Envelope{}), datagram, why);
        return why;
    }
    Session first{.node = 1, .incarnation = 1000, .salt = {1, 2, 3}}, second = successor(first, 7);
    Sealer sealer{keys, first};
    Opener opener{keys};
};

TEST_F(Succession, TwoRunsFromOneSnapshotPartForGood) {
    sealed::Lifetime one, other;
    EXPECT_NE(one.next(first, now).salt, other.next(first, now).salt);
    const Session left = successor(successor(successor(first, 1), 2), 5);
    const Session right = successor(successor(successor(first, 2), 1), 5);
    EXPECT_EQ(left.incarnation, right.incarnation);
    EXPECT_NE(left.salt, right.salt);
}

TEST_F(Succession, TheEndedSessionIsOpenedForAMomentAndNothingTwice) {
    opener.learn(first);
    const Bytes early = sealed_under(first), overtaken = sealed_under(first), next = sealed_under(second);
    EXPECT_EQ(open(early), Opener::Refused::none);
    EXPECT_EQ(open(next), Opener::Refused::none);
    opener.on_time(now);
    EXPECT_EQ(open(overtaken), Opener::Refused::none);
    EXPECT_EQ(open(early), Opener::Refused::replayed);
    opener.on_time(now + Opener::kOverlap);
    EXPECT_EQ(open(sealed_under(first)), Opener::Refused::unknown_session);
    EXPECT_FALSE(opener.learn(first));
    EXPECT_EQ(open(next), Opener::Refused::replayed);
}

TEST_F(Succession, AForgedSuccessorChangesNothing) {
    opener.learn(first);
    Bytes forged = sealed_under(second);
    forged.back() ^= 1;
    EXPECT_EQ(open(forged), Opener::Refused::unknown_session);
    EXPECT_EQ(opener.session(), first);
    EXPECT_EQ(open(sealed_under(first)), Opener::Refused::none);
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
