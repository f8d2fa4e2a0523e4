// A message that is lost for good, and a ring that comes to nothing for some of its members: behind the hole all of them
// deliver the same.
#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

const std::string kBehind = "behind the hole";

bool is_mcast(ByteView frame) { return wire::decode_header(frame)->type == wire::FrameType::mcast; }

// Node 4 dies with a message that nobody else has; behind it stands one of node 1.
class Complete : public testing::Test {
protected:
    void lose_a_message() {
        net.start_all();
        ASSERT_TRUE(net.run_until_formed({1, 2, 3, 4, 5}));
        net.run_for(200_ms);
        net.drop = [](NodeId from, NodeId, ByteView frame) { return from == 4 && is_mcast(frame); };
        for (const NodeId sender : {4U, 1U}) {
            const std::uint64_t before = net.node(sender).core.counters().mcast_sent;
            ASSERT_TRUE(net.node(sender).submit(sender == 4 ? "lost" : kBehind, Guarantee::safe));
            ASSERT_TRUE(net.run_until([&] { return net.node(sender).core.counters().mcast_sent > before; }));
        }
        net.run_for(20_ms);
        net.kill(4);
    }

    Net net{{.nodes = {1, 2, 3, 4, 5}}};
    int lists = 0;
};

TEST_F(Complete, WhoIsCutOffJustBeforeARingDeliversWhatIsDeliveredThere) {
    lose_a_message();
    ASSERT_TRUE(net.run_until([&] { return net.node(1).core.members().size() == 4; }, 20_s));
    ASSERT_EQ(net.node(1).texts(), std::vector<std::string>{kBehind});
    ASSERT_EQ(net.node(2).core.state(), State::recovery);
    net.side = {{1, 1}, {2, 2}, {3, 3}, {5, 5}};
    for (const NodeId alone : {2U, 3U, 5U}) {
        ASSERT_TRUE(net.run_until_formed({alone}, 20_s));
        EXPECT_EQ(net.node(alone).texts(), std::vector<std::string>{kBehind}) << "node " << alone;
    }
}

// Node 3 has not got so far, and learns in the next ring that node 1 counts as well.
TEST_F(Complete, WhoGoesOnWithItDeliversTheSame) {
    lose_a_message();
    net.drop = [](NodeId, NodeId to, ByteView frame) { return to == 3 && is_mcast(frame); };
    ASSERT_TRUE(net.run_until([&] { return net.node(2).core.state() == State::recovery; }, 20_s));
    net.run_for(20_ms);
    net.drop = nullptr;
    net.side = {{1, 1}};
    ASSERT_TRUE(net.run_until_formed({2, 3, 5}, 20_s));
    for (const NodeId node : {2U, 3U, 5U})
        EXPECT_EQ(net.node(node).texts(), std::vector<std::string>{kBehind}) << "node " << node;
}

// Node 3 is Corosync: it drops the lists of the others and tells none.
TEST_F(Complete, BesideAnOlderReleaseNobodyHearsMoreThanIt) {
    lose_a_message();
    net.drop = [this](NodeId from, NodeId to, ByteView frame) {
        if (from == 1 && net.node(1).core.members().size() == 4) return true;
        if (!is_mcast(frame) || (from != 3 && to != 3)) return false;
        const auto carrier = wire::decode_mcast(frame);
        const auto list = wire::decode_mcast(carrier->body);
        if (!carrier->encapsulated() || !list || list->ring.seq >> 63U == 0) return false;
        Bytes copy(frame.begin(), frame.end());
        wire::patch_mcast_ring(std::span(copy).subspan(wire::kMcastHeaderSize), {});
        net.send(from, to, copy);
        ++lists;
        return true;
    };
    ASSERT_TRUE(net.run_until([&] { return net.node(1).core.members().size() == 4; }, 20_s));
    net.side = {{1, 1}};
    ASSERT_TRUE(net.run_until_formed({2, 3, 5}, 20_s));
    EXPECT_GT(lists, 0);
    for (const NodeId node : {2U, 3U, 5U}) EXPECT_TRUE(net.node(node).delivered.empty()) << "node " << node;
}

// Of those who do not come along and never got so far, nobody knows whether something is missing: behind the hole they are
// not heard.
TEST_F(Complete, OthersAreNotHeardBehindAHole) {
    lose_a_message();
    net.side = {{1, 1}};
    ASSERT_TRUE(net.run_until_formed({2, 3, 5}, 20_s));
    for (const NodeId node : {2U, 3U, 5U}) EXPECT_TRUE(net.node(node).delivered.empty()) << "node " << node;
}

}  // namespace
}  // namespace motet::totem::test
