// When the token leaves before the frame of its visit.
#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

constexpr std::size_t kOnePacket = 1400;

struct WaitingClients {
    Net net;
    std::size_t size = 64;
    Guarantee guarantee = Guarantee::agreed;

    explicit WaitingClients(std::vector<NodeId> nodes = {1, 2, 3}, std::uint32_t miss_count = 0)
        : net({.nodes = std::move(nodes), .tune = [miss_count](Config& config) {
                   config.quick_rest = true;
                   config.quick_requests = miss_count == 0;
                   if (miss_count != 0) config.miss_count_const = miss_count;
                   config.netmtu = 60000;
               }}) {
        for (Node* each : net.alive()) each->core.limit_frames(SIZE_MAX, kOnePacket);
    }

    // Each sender submits a message as soon as it has delivered its last one.
    void run(const std::vector<NodeId>& senders, Duration time = 20_ms) {
        if (net.node(1).configurations.empty()) net.start_all(), net.run_for(3_s);
        std::map<NodeId, std::string> last;
        for (const Instant end = net.now + time; net.now < end; net.run_for(10_us))
            for (const NodeId id : senders) {
                const std::vector<Delivery>& got = net.node(id).delivered;
                if (last.contains(id) && std::ranges::find(got, Delivery{id, last[id]}) == got.end()) continue;
                ASSERT_TRUE(net.node(id).submit(last[id] = numbered(id, sent++, size), guarantee));
            }
    }

    // Frames of node 1 that a token of its own has counted before they left.
    int overtaken() {
        int count = 0;
        std::uint32_t counted = 0;
        for (const Bytes& frame : net.node(1).frames_sent) {
            const wire::FrameType type = wire::decode_header(frame)->type;
            if (type == wire::FrameType::orf_token) counted = wire::decode_token(frame)->seq;
            if (type == wire::FrameType::mcast && wire::decode_mcast(frame)->seq == counted) ++count;
        }
        return count;
    }

    std::uint64_t requests() {
        std::uint64_t all = 0;
        for (Node* each : net.alive()) all += each->core.counters().retransmit_requests;
        return all;
    }

    void expect_all_delivered() {
        EXPECT_TRUE(net.run_until_delivered(static_cast<std::size_t>(sent), 1_s));
        net.expect_equal_order();
    }

    int sent = 0;
};

TEST(TokenFirst, WhereSeveralSendAndNobodyAsksForTheFrameBehindIt) {
    WaitingClients clients;
    clients.run({1, 2, 3});
    EXPECT_GT(clients.overtaken(), clients.sent / 4);
    clients.expect_all_delivered();
    EXPECT_EQ(clients.requests(), 0U);
}

TEST(TokenFirst, AFrameThatIsLostBehindItIsSentAgain) {
    WaitingClients clients;
    clients.run({1, 2, 3});
    clients.net.loss = 0.2;
    clients.run({1, 2, 3});
    clients.expect_all_delivered();
    EXPECT_GT(clients.requests(), 0U);
}

TEST(TokenFirst, NotForALoneSenderALongFrameOrASafeMessage) {
    WaitingClients lone, large, safe;
    large.size = kOnePacket;
    safe.guarantee = Guarantee::safe;
    lone.run({1});
    large.run({1, 2, 3});
    safe.run({1, 2, 3});
    for (WaitingClients* each : {&lone, &large, &safe}) {
        EXPECT_GT(each->sent, 20);
        EXPECT_EQ(each->overtaken(), 0);
    }
}

TEST(TokenFirst, NotBesideCorosyncOrWhereTheFirstMissIsAskedFor) {
    WaitingClients mixed, impatient({1, 2, 3}, 1);
    for (Node* each : mixed.net.alive()) each->corosync_like = true;
    for (WaitingClients* each : {&mixed, &impatient}) {
        each->run({1, 2, 3});
        EXPECT_GT(each->sent, 20);
        EXPECT_EQ(each->overtaken(), 0);
    }
}

// Each of two nodes gets the other's frames behind its own, and must not take itself for the only sender.
TEST(TokenFirst, TwoNodesStillAgreeOnWhereItRests) {
    for (const NodeId other : {1, 2})
        for (Duration pause; pause < 2_ms; pause = pause + 50_us) {
            WaitingClients clients({1, 2});
            clients.run({1, 2}, 5_ms);
            clients.run({3 - other}, pause);
            clients.run({other}, 10_us);
            EXPECT_TRUE(clients.net.run_until_delivered(static_cast<std::size_t>(clients.sent), 1500_us)) << pause.ns;
        }
}

}  // namespace
}  // namespace motet::totem::test
