// What the links of all simulated workers have in common, and a worker that has nothing to say in a synchronisation.
#pragma once
#include <deque>
#include <functional>

#include "membership/node/workers.h"
#include "tests/sim/keys.h"

namespace motet::sim {

class LinkedWorker : public node::Worker {
public:
    struct Link {
        std::uint64_t incarnation = 0;
        bool inherited = false, overflown = false;
    } link;

    const char* broken() const override { return link.overflown ? "its deliveries overflow" : nullptr; }
    bool inherited() const override { return link.inherited; }
};

// It stands for sam and for a service of a third party. With the core of reloads behind it, it stands for confdb.
class PlainWorker final : public LinkedWorker {
public:
    explicit PlainWorker(Keys* reloads) : reloads_(reloads) {}

    void work() {
        for (; !inputs_.empty(); inputs_.pop_front(), ++cursor_) inputs_.front()();
    }
    void submit_to(node::Node& node, Instant now) {
        for (const node::Node::Awaited step : std::exchange(done_, {})) node.sync_done(step.service, step.round, now);
    }
    RingId synchronised() const { return synchronised_; }

    std::uint64_t cursor() const override { return cursor_; }
    bool has_read_all() const override { return inputs_.empty(); }

    void sync_started() override {
        to_reloads([](Keys& keys) { keys.sync_started(); });
    }
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId> members,
              std::span<const NodeId> continuing) override {
        to_reloads(
            [all = std::vector(members.begin(), members.end()),
             along = std::vector(continuing.begin(), continuing.end())](Keys& keys) { keys.synchronise(all, along); });
    }
    void process(std::uint32_t service, sync::Round round) override {
        inputs_.emplace_back([=, this] { done_.push_back({service, round}); });
    }
    void activate(std::uint32_t, sync::Round) override {}
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId ring, bool all_motet) override {
        inputs_.emplace_back([=, this] { synchronised_ = ring; });
        to_reloads([=](Keys& keys) { keys.complete(ring, all_motet); });
    }
    void message(NodeId from, ByteView body, bool foreign_order, bool) override {
        to_reloads(
            [=, copy = Bytes(body.begin(), body.end())](Keys& keys) { keys.message(from, copy, foreign_order, false); });
    }

private:
    template <class Call>
    void to_reloads(Call call) {
        inputs_.emplace_back([this, call = std::move(call)] {
            if (reloads_ != nullptr) call(*reloads_);
        });
    }

    Keys* reloads_;
    std::deque<std::function<void()>> inputs_;
    std::vector<node::Node::Awaited> done_;
    std::uint64_t cursor_ = 0;
    RingId synchronised_;
};

}  // namespace motet::sim
