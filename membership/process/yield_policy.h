// Whether to let others run before frames leave: on a node that sends alone nobody else waits, and the worker and the
// client that a delivery is for may want this very processor. They need it for some microseconds. Who else wants it keeps
// it for milliseconds, which frames must not wait for. Real-time, this process gives way only to others that are.
#pragma once
#include <algorithm>

#include "libs/base/time.h"

namespace motet {

class YieldPolicy {
public:
    bool worthwhile(Instant now) const { return now >= again_; }
    // From when to when others had the processor. Where that was long, it is tried again so late that it costs next to
    // nothing.
    void took(Instant from, Instant to) {
        if (const Duration time = to - from; time > kShort) again_ = to + std::min(time * kRarely, kAgainAtLast);
    }

private:
    static constexpr Duration kShort = microseconds(500);
    static constexpr std::int64_t kRarely = 500;
    static constexpr Duration kAgainAtLast = seconds(60);
    Instant again_{};
};

}  // namespace motet
