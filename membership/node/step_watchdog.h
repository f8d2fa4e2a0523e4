// A worker that lives but does not finish its step of a synchronisation would hold up every node for ever. Pure.
#pragma once
#include <algorithm>
#include <utility>

#include "membership/node/node.h"

namespace motet {

class StepWatchdog {
public:
    // `cursor`: how far the worker has read. `lease`: token + consensus. `device`: what the step may take on top of the
    // limits.
    bool is_overdue(node::Node::Awaited step, std::uint64_t cursor, Duration lease, Duration device, Instant now) {
        if (step != step_) *this = {};
        const Duration passed = std::exchange(step_, step) == step ? std::min(now - looked_at_, kCountedMax) : Duration{};
        looked_at_ = now;
        total_ = total_ + passed;
        idle_ = cursor == std::exchange(cursor_, cursor) ? idle_ + passed : Duration{};
        return idle_ > std::max(kIdleMax, lease) + device || total_ > std::max(kTotalMax, lease) + device;
    }

private:
    // With nothing read, and altogether. The first is long enough for the supervisor to replace a worker that hangs, which
    // keeps its clients.
    static constexpr Duration kIdleMax = seconds(6), kTotalMax = seconds(60);
    // Between two looks: if this process was stopped, the worker may have been too.
    static constexpr Duration kCountedMax = milliseconds(500);

    node::Node::Awaited step_;
    Instant looked_at_;
    Duration total_, idle_;
    std::uint64_t cursor_ = 0;
};

}  // namespace motet
