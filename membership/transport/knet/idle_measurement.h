// Notices that libknet has stopped in the middle of measuring its paths. Pure.
//
// When a link comes up, libknet cuts frames to the smallest packets until it has measured all links again. If a change of
// any link interrupts that, it goes on only after knet_pmtud_interval. Until then each frame takes three times the packets.
#pragma once
#include <cstdint>
#include <utility>

#include "libs/base/time.h"

namespace motet::transport {

class IdleMeasurement {
public:
    // On a path that takes only the smallest packets, a measurement that has ended looks the same.
    static constexpr unsigned kRestarts = 2;
    static constexpr Duration kIdle = seconds(1);

    // `unfinished`: the smallest packets are in use. `probes`: sent on all links. True: begin the measurement again.
    bool on_look(bool unfinished, std::uint64_t probes, Instant now) {
        if (!unfinished) restarts_ = 0;
        if (std::exchange(probes_, probes) != probes || !unfinished) active_at_ = now;
        if (now - active_at_ < kIdle || restarts_ == kRestarts) return false;
        ++restarts_;
        active_at_ = now;
        return true;
    }

private:
    std::uint64_t probes_ = 0;
    Instant active_at_;
    unsigned restarts_ = 0;
};

}  // namespace motet::transport
