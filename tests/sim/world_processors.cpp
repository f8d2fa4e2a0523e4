// Processors that nodes share or have for themselves, in a plan that has any; see world.h. A membership process waits for
// its turn, and each frame that it receives or sends keeps the processor busy. Workers cost nothing.
#include "tests/sim/world.h"

namespace motet::sim {
namespace {

// As motet-membership does it: so many frames, then the timers. Then it is the turn of the next node.
constexpr unsigned kFramesPerTurn = 64;

}  // namespace

void World::make_runnable(SimNode& n) {
    if (std::exchange(n.runnable_, true)) return;
    const std::uint32_t number = (n.id_ - 1) % static_cast<std::uint32_t>(processors_.size());
    Processor& processor = processors_[number];
    if (processor.free_at < queue_.now()) processor.free_at = queue_.now() + Duration{plan_.wake_ns};
    if (processor.runnable.empty()) queue_.at(processor.free_at, {Event::Kind::processor, number, 0, nullptr});
    processor.runnable.push_back(n.id_);
}

void World::run_processor(std::uint32_t number) {
    Processor& processor = processors_[number];
    SimNode& n = at(processor.runnable.front());
    const std::uint64_t sent_before = network_.frames();
    const bool receives = n.alive() && !n.paused_ && !n.inbox_.empty() && processor.received < kFramesPerTurn;
    if (receives) {
        ++processor.received;
        const Frame frame = std::move(n.inbox_.front());
        n.inbox_.pop_front();
        network_.receive(n.id_, frame->size());
        handle_frame(n, *frame);
    } else if (n.alive() && !n.paused_ && !n.booting() && n.node_->deadline() <= queue_.now()) {
        handle_time(n);
    }
    const std::uint64_t frames = network_.frames() - sent_before + (receives ? 1 : 0);
    const std::uint64_t cost_us = n.starved_us_ != 0 ? n.starved_us_ : plan_.has_machines() ? 0 : plan_.frame_cost_us;
    processor.free_at = network_.busy_until(n.id_) + microseconds(static_cast<std::int64_t>(frames * cost_us));
    if (!receives) {
        processor.received = 0;
        processor.runnable.pop_front();
        n.runnable_ = !n.inbox_.empty() && !n.paused_;
        if (n.runnable_) processor.runnable.push_back(n.id_);
    }
    if (!processor.runnable.empty()) queue_.at(processor.free_at, {Event::Kind::processor, number, 0, nullptr});
}

}  // namespace motet::sim
