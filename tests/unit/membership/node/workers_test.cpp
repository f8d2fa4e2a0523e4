// The limits for late workers, on a node that is alone and on virtual time. The simulator has the cases with other nodes.
#include "membership/node/workers.h"

#include <gtest/gtest.h>

#include <deque>

namespace motet::node {
namespace {

constexpr std::uint32_t kThirdParty = 33;

struct ScriptedWorker final : Worker {
    Instant done_at;       // It finishes no step sooner.
    Duration reads_every;  // Before that it reads so often; zero: never.
    Instant activated_at, now;
    bool waits_for_client = false, dlm = false;

    std::uint64_t cursor() const override { return reads_every == Duration{} ? 0 : now.ns / reads_every.ns; }
    bool has_read_all() const override { return waits_for_client; }
    bool activated() const override { return now < done_at || now >= activated_at; }
    wire::Fencers fencers() override { return {.dlm = dlm}; }
    void sync_started() override {}
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId>, std::span<const NodeId>) override {}
    void process(std::uint32_t, sync::Round) override {}
    void activate(std::uint32_t, sync::Round) override {}
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId, bool) override {}
    void message(NodeId, ByteView, bool, bool) override {}
};

// Each worker has the number of its service. T is below the least limit of 6 s.
struct LateWorkers : testing::Test, Transport, Workers::Host {
    static Config lone_node() {
        Config config;
        config.totem.self = 1;
        config.totem.nodes = {1};
        config.totem.token = config.totem.consensus = seconds(1);
        config.further = service_set(kThirdParty);
        config.device_sync_timeout = seconds(30);
        return config;
    }
    static Instant at(double s) { return Instant{} + milliseconds(static_cast<std::int64_t>(s * 1000)); }

    void multicast(ByteView) override {}
    void unicast(NodeId, ByteView frame) override { loop_back(frame); }
    void loop_back(ByteView frame) override { frames.emplace_back(frame.begin(), frame.end()); }
    bool store_ring_sequence(std::uint64_t) override { return true; }
    void give_up(LinkId link, const char*) override { given_up[link.worker] = static_cast<double>(now.ns) / 1e9; }
    void release(std::uint32_t) override {}

    ScriptedWorker& add(std::uint32_t service, double done_at) {
        scripted[service].done_at = at(done_at);
        workers.add({service, 1}, service_set(service), scripted[service], now);
        return scripted[service];
    }
    void run_until(double end) {
        if (!node.started()) node.start(now);
        for (; now < at(end); now = now + milliseconds(2)) {
            for (const Bytes& frame : std::exchange(frames, {})) node.on_frame(frame, now);
            node.on_time(now);
            for (auto& [service, worker] : scripted) {
                worker.now = now;
                const Node::Awaited step = node.awaited();
                if (step.service == service && now >= worker.done_at) node.sync_done(service, step.round, now);
                if (confirms && given_up.contains(service)) workers.remove({service, 1}, now);
            }
            workers.advance(now);
        }
    }

    Node node{lone_node(), 0, *this};
    Workers workers{node, *this};
    std::map<std::uint32_t, ScriptedWorker> scripted;
    std::map<std::uint32_t, double> given_up;
    std::deque<Bytes> frames;
    Instant now;
    bool confirms = true;
};

TEST_F(LateWorkers, ShareOneLimit) {
    add(sync::kCmap, 5);
    add(sync::kCpg, 100);
    add(sync::kVotequorum, 100);
    run_until(6.5);
    EXPECT_FALSE(given_up.contains(sync::kCmap));
    EXPECT_NEAR(given_up[sync::kCpg], 6.2, 0.2);
    EXPECT_TRUE(node.sync().complete());
}

TEST_F(LateWorkers, GetNoMoreTimeFromANewRing) {
    add(sync::kCpg, 100);
    run_until(4);
    EXPECT_TRUE(workers.is_late(sync::kCpg));
    node.resynchronise(now);
    run_until(7);
    EXPECT_NEAR(given_up[sync::kCpg], 6.2, 0.2);
}

TEST_F(LateWorkers, HaveTheWholeLimitInTheNextSynchronisation) {
    ScriptedWorker& cpg = add(sync::kCpg, 5);
    run_until(6);
    cpg.done_at = at(11);
    node.resynchronise(now);
    run_until(12);
    EXPECT_TRUE(given_up.empty() && node.sync().complete());
}

TEST_F(LateWorkers, TakeNothingFromOneThatProgresses) {
    add(sync::kCmap, 100);
    add(sync::kCpg, 100).reads_every = milliseconds(900);
    run_until(70);
    EXPECT_NEAR(given_up[sync::kCpg], 66.2, 0.3);
}

TEST_F(LateWorkers, AreNotBlamedForADeviceOrForDlm) {
    add(sync::kCmap, 5.5);
    ScriptedWorker& cpg = add(sync::kCpg, 0);
    cpg.dlm = true;
    cpg.activated_at = at(7.5);
    add(sync::kVotequorum, 80).waits_for_client = true;
    run_until(81);
    EXPECT_TRUE(given_up.empty() && node.sync().complete());
}

TEST_F(LateWorkers, OfThirdPartiesNeedNoConfirmation) {
    confirms = false;
    add(kThirdParty, 100);
    run_until(7.5);
    EXPECT_TRUE(node.sync().complete());
}

TEST_F(LateWorkers, IncludeOneWhoseLinkCannotBeMapped) {
    workers.add_unusable({sync::kCpg, 1}, service_set(sync::kCpg), now);
    EXPECT_TRUE(given_up.contains(sync::kCpg));
    run_until(20);
    EXPECT_FALSE(node.sync().complete());
    EXPECT_EQ(workers.blocking(), 0U) << "a node that is alone holds nobody up";
    workers.remove({sync::kCpg, 1}, now);
    run_until(21);
    EXPECT_TRUE(node.sync().complete());
}

}  // namespace
}  // namespace motet::node
