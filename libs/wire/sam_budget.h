// How many restarts of an application are free, and what further ones cost. The sam worker applies it and tells it to the
// application's parent, which goes on with it while the worker is away.
#pragma once
#include <algorithm>
#include <cstdint>

#include "libs/base/time.h"
#include "libs/config/keys.h"

namespace motet::wire::sam_client {

// A bucket that leaks `burst` in a `window`. Each restart adds one to its level; what is beyond `burst` costs time, twice
// as much each.
struct Budget {
    std::uint32_t burst = "sam.restart_burst"_key.by_default();  // restarts without delay within the window
    std::uint32_t most = "sam.restarts_max"_key.by_default();    // beyond this many an application is given up; 0: never
    Duration window = seconds("sam.restart_window"_key.by_default());  // in which `burst` are forgotten
    Duration delay_first = milliseconds(100);                          // of the first one beyond
    Duration delay_max = "sam.restart_delay_max"_key.by_default();

    double leaked(double level, Duration since) const {
        const double windows = static_cast<double>(since.ns) / static_cast<double>(std::max<std::int64_t>(1, window.ns));
        return std::max(0.0, level - windows * burst);
    }
    Duration delay(double level) const {
        const double beyond = level - burst;
        if (beyond <= 0) return {};
        const int doublings = static_cast<int>(std::min(beyond, 40.0) + 0.999) - 1;
        return milliseconds(std::min(delay_first.ms() << std::clamp(doublings, 0, 30), delay_max.ms()));
    }
    bool spent(double level) const { return most != 0 && level > most; }
};
static_assert(sizeof(Budget) == 32);

}  // namespace motet::wire::sam_client
