// How long the workers of one node may hold up the synchronisation of all nodes. Pure.
//
// One value lives from the beginning of a synchronisation until one has completed, however many rings that takes.
#pragma once
#include <algorithm>

#include "membership/node/node.h"

namespace motet::node {

class SyncLimit {
public:
    // Workers that read nothing share this time, or T if that is more. It is long enough for the supervisor to replace
    // those that hang, which keeps their clients.
    static constexpr Duration kIdleMax = seconds(6);
    // A worker that reads has this time, or T, for each step.
    static constexpr Duration kStepMax = seconds(60);
    // When others have used the shared time up, a worker is still given this long to show that it runs.
    static constexpr Duration kTurn = seconds(1);

    struct Look {
        Node::Awaited step;
        Duration passed{};      // since the last look, as far as the worker is to blame for it
        bool moved = false;     // The worker has read something since, or rightly waits for a client.
        Duration unread_for{};  // It has had deliveries and has read none for so long, also before its step.
        Duration excused{};     // It may seem idle for so long.
        Duration longer{};      // The step may take so much longer altogether.
    };

    bool is_overdue(const Look& look, Duration timeout) {
        if (look.step != step_.which) {
            used_ = used_ + step_.longest_idle;
            step_ = {.which = look.step};
        } else {
            step_.total = step_.total + look.passed;
            step_.idle = look.moved ? Duration{} : step_.idle + look.passed;
            step_.progressed |= look.moved;
        }
        const Duration idle = step_.idle - look.excused, limit = std::max(kIdleMax, timeout);
        step_.longest_idle = std::max(step_.longest_idle, idle);
        const bool shares = !step_.progressed && std::max(step_.idle, look.unread_for) > look.excused + kTurn;
        return (shares ? used_ + idle : idle) > limit || step_.total > std::max(kStepMax, timeout) + look.longer;
    }

private:
    struct Step {
        Node::Awaited which;
        Duration total{}, idle{}, longest_idle{};
        bool progressed = false;
    };

    Step step_;
    Duration used_;  // by earlier steps
};

}  // namespace motet::node
