// What proves a rollback, and what a node does then.
#include <gtest/gtest.h>

#include <deque>

#include "membership/node/node.h"

namespace motet::node {
namespace {

// Node 1 of a pair with a witness. The test is its quorum worker and its network.
class Rollback : public testing::Test, public Transport, public Service {
protected:
    Rollback() {
        node_.attach(service_set(sync::kQuorum), this);
        node_.start(now_);
        run();
    }
    static Config pair() {
        Config config;
        config.totem.self = 1;
        config.totem.nodes = {1, 2};
        config.witness = "w";
        return config;
    }
    void run() {
        for (int i = 0; i < 2000; ++i) {
            node_.on_time(now_ = now_ + milliseconds(1));
            for (const Bytes& frame : std::exchange(frames_, {})) node_.on_frame(frame, now_);
        }
    }
    void peer_answers(wire::Heartbeat::Probe probe, std::uint64_t highest) {
        wire::Heartbeat answer;
        answer.header.nodeid = 2;
        answer.answer = true;
        answer.session = 7;
        answer.probe = probe;
        answer.highest_probe = highest;
        Bytes frame;
        wire::encode_heartbeat(answer, frame);
        node_.on_frame(frame, now_);
    }
    void witness_answers(std::uint64_t highest, std::uint64_t signature) {
        witness::Answer answer;
        answer.echo = request_.sent;
        answer.highest = highest;
        answer.signature = signature;
        node_.on_witness(witness::encode(answer), now_);
    }

    void multicast(ByteView) override {}
    void unicast(NodeId to, ByteView frame) override {
        if (to == 1) return loop_back(frame);
        if (const auto beat = wire::decode_heartbeat(frame)) probe_ = beat->probe;
    }
    void loop_back(ByteView frame) override { frames_.emplace_back(frame.begin(), frame.end()); }
    bool store_ring_sequence(std::uint64_t) override { return true; }
    void to_witness(ByteView request) override { request_ = witness::decode_request(request).value_or(request_); }
    std::uint64_t sign(std::uint64_t, std::uint64_t number) override { return ~number; }
    void lease_table(const wire::LeaseTable& table) override { table_ = table; }
    void sync_started() override {}
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId>, std::span<const NodeId>) override {}
    void process(std::uint32_t, sync::Round) override {}
    void activate(std::uint32_t, sync::Round) override {}
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId, bool) override {}
    void message(NodeId, ByteView, bool, bool) override {}

    Instant now_ = Instant{} + seconds(10);
    std::deque<Bytes> frames_;
    wire::Heartbeat::Probe probe_;
    witness::Request request_;
    wire::LeaseTable table_;
    Node node_{pair(), 0, *this};
};

TEST_F(Rollback, TheNewSessionWaitsForTheWorkerAndInheritsAllLeases) {
    const wire::Heartbeat::Probe old = probe_;
    peer_answers(old, old.number);
    EXPECT_FALSE(node_.rolled_back());
    peer_answers(old, old.number + 1);
    run();
    EXPECT_TRUE(table_.ringless && table_.entries.empty());
    EXPECT_EQ(probe_.session, old.session);
    EXPECT_EQ(request_.sent.session, old.session);

    node_.on_quorum_state({.epoch = table_.epoch}, now_);
    EXPECT_GT(node_.leases().granted_until(2), now_ + node_.config().timeout());
    run();
    EXPECT_NE(probe_.session, old.session);
    EXPECT_EQ(request_.sent.session, probe_.session);
    peer_answers(old, UINT64_MAX);
    EXPECT_FALSE(node_.rolled_back());
}

TEST_F(Rollback, AWitnessCannotMakeTheProofUp) {
    witness_answers(request_.number, request_.signature);
    witness_answers(request_.number + 1, request_.signature);
    EXPECT_FALSE(node_.rolled_back());
    witness_answers(request_.number + 1, sign(0, request_.number + 1));
    EXPECT_TRUE(node_.rolled_back());
}

}  // namespace
}  // namespace motet::node
