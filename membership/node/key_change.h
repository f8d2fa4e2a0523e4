// Finishes a change of the cluster's key that the worker of cfg does not finish, because it is late or has lost its state.
// The other nodes go on without its report, and would never hear this node again. Pure.
#pragma once
#include <algorithm>
#include <cstdint>

#include "libs/base/time.h"

namespace motet::node {

class KeyChange {
public:
    // The other nodes wait so long for a report. A ring that stands still for T must not be overtaken either.
    static constexpr Duration kWait = seconds(15);
    enum class Next : std::uint8_t { nothing, use_new_key, forget_old_key };

    void on_installed(Instant now, Duration timeout) { await(Next::use_new_key, now + std::max(kWait, timeout)); }
    // The others may wait in both of their phases before they all send with the new key.
    void on_used(Instant now, Duration timeout) { await(Next::forget_old_key, now + std::max(kWait, timeout) * 3); }
    void on_forgotten() { await(Next::nothing, kNever); }

    Next next() const { return next_; }
    // Then the next step is taken without the worker.
    Instant deadline() const { return deadline_; }

private:
    void await(Next next, Instant deadline) {
        next_ = next;
        deadline_ = deadline;
    }

    Next next_ = Next::nothing;
    Instant deadline_ = kNever;
};

}  // namespace motet::node
