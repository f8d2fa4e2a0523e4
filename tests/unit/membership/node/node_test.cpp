// A single node with a service: which step of a synchronisation is waited for, and what happens when the service goes.
#include "membership/node/node.h"

#include <gtest/gtest.h>

#include <deque>

#include "libs/wire/join.h"
#include "libs/wire/service.h"

namespace motet::node {
namespace {

constexpr std::uint32_t kService = 2;

struct World final : Transport {
    std::deque<Bytes> frames;
    void multicast(ByteView) override {}
    void unicast(NodeId to, ByteView frame) override { if (to == 1) frames.emplace_back(frame.begin(), frame.end()); }
    void loop_back(ByteView frame) override { frames.emplace_back(frame.begin(), frame.end()); }
    bool store_ring_sequence(std::uint64_t) override { return disk_works; }
    bool disk_works = true;
};

struct Silent final : Service {
    sync::Round told = 0;
    bool completed = false;
    int completions = 0, started = 0;
    std::vector<std::uint32_t> processed;
    wire::LeaseTable table;
    void sync_started() override { ++started; }
    void lease_table(const wire::LeaseTable& leases) override { table = leases; }
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId>, std::span<const NodeId>) override {}
    void process(std::uint32_t service, sync::Round round) override {
        told = round;
        processed.push_back(service);
    }
    void activate(std::uint32_t, sync::Round) override {}
    bool slow = false;
    bool activated() const override { return !slow; }
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId, bool) override {
        completed = true;
        ++completions;
    }
    std::vector<bool> of_predecessors;   // of its messages
    std::vector<std::size_t> sizes;
    std::vector<std::uint64_t> positions;
    bool room = true;
    void message(NodeId, ByteView body, bool, bool of_predecessor) override {
        of_predecessors.push_back(of_predecessor);
        sizes.push_back(body.size());
    }
    void own_next(std::uint64_t position) override { positions.push_back(position); }
    bool has_room(std::size_t) override { return room; }
};

Config config() {
    Config c;
    c.totem.self = 1;
    c.totem.nodes = {1};
    return c;
}

struct Alone {
    World world;
    Node node;
    Silent service;
    Instant now{seconds(10).ns};

    explicit Alone(ServiceSet services = service_set(kService), const Config& c = config()) : node(c, 0, world) {
        node.attach(services, &service);
        node.start(now);
    }
    // Until nothing but time can change anything, then time; `done` ends it.
    template <class Done>
    bool run_until(Done done) {
        for (int i = 0; i < 20'000 && !done(); ++i) {
            if (!world.frames.empty()) {
                const Bytes frame = std::move(world.frames.front());
                world.frames.pop_front();
                node.on_frame(frame, now);
            } else {
                now = std::max(now, node.deadline());
                node.on_time(now);
            }
        }
        return done();
    }
};

TEST(Node, AwaitsAServiceUntilItIsDone) {
    Alone a;
    ASSERT_TRUE(a.run_until([&] { return a.service.told != 0; }));
    EXPECT_EQ(a.node.awaited(), (Node::Awaited{kService, a.service.told}));
    a.node.sync_done(kService, a.service.told + 1, a.now);  // of no round it was told
    EXPECT_EQ(a.node.awaited().service, kService);
    a.node.sync_done(kService, a.service.told, a.now);
    EXPECT_EQ(a.node.awaited().service, Node::kNobody);
    EXPECT_TRUE(a.run_until([&] { return a.service.completed; }));
}

TEST(Node, TheStepOfQuorumWaitsUntilTheGroupsAreTold) {
    Alone a;
    a.service.slow = true;
    ASSERT_TRUE(a.run_until([&] { return a.service.told != 0; }));
    a.node.sync_done(kService, a.service.told, a.now);
    EXPECT_FALSE(a.run_until([&] { return a.service.completed; }));
    EXPECT_EQ(a.node.awaited().service, kService);
    a.service.slow = false;
    EXPECT_LE(a.node.deadline(), a.now);
    EXPECT_TRUE(a.run_until([&] { return a.service.completed; }));
}

// Plays the quorum worker's part until `done`.
template <class Done>
bool serve_quorum_until(Alone& a, Done done) {
    return a.run_until([&] {
        if (a.node.awaited().service != Node::kNobody) a.node.sync_done(sync::kQuorum, a.service.told, a.now);
        a.node.on_quorum_state({.epoch = a.service.table.epoch}, a.now);
        return done();
    });
}

TEST(Node, ASynchronisationEndsOnlyWhenTheQuorumWorkerHasConfirmedItsCount) {
    Alone a(service_set(sync::kQuorum));
    ASSERT_TRUE(serve_quorum_until(a, [&] { return a.service.told != 0; }));
    a.node.sync_done(sync::kQuorum, a.service.told, a.now);
    const Instant later = a.now + seconds(2);
    ASSERT_TRUE(a.run_until([&] { return a.now >= later; }));
    EXPECT_FALSE(a.service.completed);
    EXPECT_EQ(a.node.awaited().service, sync::kQuorum) << "a worker that never does is replaced";
    EXPECT_TRUE(serve_quorum_until(a, [&] { return a.service.completed; }));
}

TEST(Node, QuorumIsWithdrawnWhenTheRingIsLeftAndNoOtherCanBeEntered) {
    Config two = config();
    two.totem.nodes = {1, 2};
    Alone a(service_set(sync::kQuorum), two);
    ASSERT_TRUE(serve_quorum_until(a, [&] { return a.node.sync().complete(); }));
    ASSERT_FALSE(a.service.table.ringless);
    a.world.disk_works = false;
    wire::Join join;   // another node starts, and is not heard again
    join.header.nodeid = join.system_from = 2;
    join.proc_list.push(2);
    Bytes frame;
    wire::encode_join(join, frame);
    a.node.on_frame(frame, a.now);
    EXPECT_TRUE(a.run_until([&] { return a.service.table.ringless; }));
    EXPECT_TRUE(a.service.table.entries.empty());
    a.world.disk_works = true;
    EXPECT_TRUE(serve_quorum_until(a, [&] { return a.service.completions == 2; }));
    EXPECT_FALSE(a.service.table.ringless);
}

TEST(Node, ASynchronisationGoesOnWithoutAServiceThatIsGone) {
    Alone a;
    ASSERT_TRUE(a.run_until([&] { return a.service.told != 0; }));
    a.node.detach(&a.service);
    EXPECT_EQ(a.node.awaited().service, Node::kNobody);
    a.node.on_time(a.now);
    EXPECT_TRUE(a.run_until([&] { return a.node.sync().complete(); }));
    EXPECT_FALSE(a.service.completed);
}

TEST(Node, OneWhoServesTwoIdsTakesAStepForEachAndHearsTheEndOnce) {
    Alone a(service_set(2) | service_set(5));
    for (const std::uint32_t id : {2u, 5u}) {
        ASSERT_TRUE(a.run_until([&] { return a.node.awaited().service == id; })) << id;
        a.node.sync_done(id, a.service.told, a.now);
    }
    EXPECT_TRUE(a.run_until([&] { return a.node.sync().complete(); }));
    EXPECT_EQ(a.service.processed, (std::vector<std::uint32_t>{2, 5}));
    EXPECT_EQ(a.service.completions, 1);
    EXPECT_EQ(a.service.started, 1);
}

TEST(Node, OneWithoutServicesHearsWhenClientsMustWaitAndMayGoOn) {
    Alone a(0);
    EXPECT_TRUE(a.run_until([&] { return a.node.sync().complete(); }));
    EXPECT_TRUE(a.service.processed.empty());
    EXPECT_EQ(a.service.completions, 1);
    EXPECT_EQ(a.service.started, 1);
}

TEST(Node, WhatAPredecessorHasSubmittedIsToldApart) {
    Alone a;
    ASSERT_TRUE(a.run_until([&] { return a.service.told != 0; }));
    a.node.sync_done(kService, a.service.told, a.now);
    ASSERT_TRUE(a.run_until([&] { return a.service.completed; }));
    Bytes message;
    wire::encode_service_header(kService << 16, wire::kRequestHeaderSize, message);
    const auto submit = [&](const Service& by) {
        EXPECT_EQ(a.node.submit(service_set(kService), message, Guarantee::agreed, true, true, a.now, &by, 1), Submitted::taken);
    };
    submit(a.service);
    ASSERT_TRUE(a.run_until([&] { return a.service.of_predecessors.size() == 1; }));
    EXPECT_FALSE(a.service.of_predecessors[0]);
    a.service.room = false;
    submit(a.service);
    a.node.detach(&a.service);
    Silent successor;
    a.node.attach(service_set(kService), &successor);
    submit(successor);
    ASSERT_TRUE(a.run_until([&] { return successor.of_predecessors.size() == 2; }));
    EXPECT_EQ(successor.of_predecessors, (std::vector<bool>{true, false}));
}

TEST(Node, AloneItDeliversAtOnceButNeverBeforeWhatWaits) {
    Alone a;
    const auto submit = [&](std::size_t size, std::uint64_t position) {
        Bytes message;
        wire::encode_service_header(kService << 16, static_cast<std::uint32_t>(size), message);
        message.resize(size);
        EXPECT_EQ(a.node.submit(service_set(kService), message, Guarantee::safe, true, true, a.now, &a.service, position), Submitted::taken);
    };
    ASSERT_TRUE(a.run_until([&] { return a.service.told != 0; }));
    submit(100, 1);     // the synchronisation comes first
    EXPECT_TRUE(a.service.sizes.empty());
    a.node.sync_done(kService, a.service.told, a.now);
    ASSERT_TRUE(a.run_until([&] { return a.service.sizes.size() == 1; }));
    submit(200, 2);
    EXPECT_EQ(a.service.sizes.size(), 2u);
    a.service.room = false;
    submit(300, 3);
    EXPECT_EQ(a.service.sizes.size(), 2u);
    a.service.room = true;
    submit(400, 4);
    EXPECT_EQ(a.service.sizes.size(), 2u);
    ASSERT_TRUE(a.run_until([&] { return a.service.sizes.size() == 4; }));
    submit(500, 5);
    EXPECT_EQ(a.service.sizes, (std::vector<std::size_t>{100, 200, 300, 400, 500}));
    EXPECT_EQ(a.service.positions, (std::vector<std::uint64_t>{1, 2, 3, 4, 5}));
    EXPECT_EQ(a.node.totem().counters().messages_delivered, a.node.totem().counters().messages_submitted);
}

TEST(Node, AMessageOfAnothersServiceIsRefused) {
    Alone a(service_set(3) | service_set(5));
    Bytes message;
    wire::encode_service_header(5u << 16, wire::kRequestHeaderSize, message);
    EXPECT_EQ(a.node.submit(service_set(3) | service_set(5), message, Guarantee::agreed, true, true, a.now), Submitted::taken);
    EXPECT_EQ(a.node.submit(service_set(2), message, Guarantee::agreed, true, true, a.now), Submitted::refused);
    EXPECT_EQ(a.node.submit_sync(service_set(2), 1, message, a.now), Submitted::refused);
    EXPECT_EQ(a.node.submit(0, message, Guarantee::agreed, true, true, a.now), Submitted::refused);
    wire::encode_service_header(2u << 16 | 200u << 22, wire::kRequestHeaderSize, message);
    EXPECT_EQ(a.node.submit(~ServiceSet{0}, ByteView(message).last(wire::kRequestHeaderSize), Guarantee::agreed, true, true, a.now), Submitted::refused);
}

}  // namespace
}  // namespace motet::node
