// A token bucket: `burst` things at once, and one more for each `interval` that passes. Pure.
#pragma once
#include <algorithm>

#include "libs/base/time.h"

namespace motet {

class Budget {
public:
    constexpr Budget(std::int64_t burst, Duration interval) : burst_(burst), interval_(interval) {}

    bool take(Instant now) {
        const Instant next = std::max(refilled_at_, now) + interval_;
        if (next - now > interval_ * burst_) return false;
        refilled_at_ = next;
        return true;
    }

private:
    std::int64_t burst_;
    Duration interval_;
    Instant refilled_at_;
};

}  // namespace motet
