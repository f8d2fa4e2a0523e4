// libknet measures the largest packet that reaches a peer, and waits long for each answer: on a path that drops large
// packets without a word, for hours. Meanwhile it sends packets of the last size it knew. Here it is decided when it
// has to start anew, and when it is told a small size instead.
#pragma once
#include <cstddef>
#include <cstdint>

#include "libs/base/time.h"

namespace motet::transport::knet {

class PathSearch {
public:
    // Bytes of an IP packet: what every path of IPv6 takes, which passes nearly all tunnels, and what every path of IPv4
    // takes.
    static constexpr std::uint32_t kSmall = 1280, kSmallest = 576;
    static constexpr unsigned kRestarts = 2;  // of a measurement, before its answers count as dropped for their size

    struct Step {
        bool restart = false;  // the measurement that is going on
        bool changed = false;  // limit() has
    };
    struct Look {
        bool cut_off = false;  // a peer answers pings, and its path is not measured
        bool stalled = false;  // frames are sent again and again in vain
        bool narrow = false;   // some link is known not to take packets of kSmall bytes
        std::size_t links = 0;
        Duration round_trips{};      // the sum of those of all links
        std::size_t unmeasured = 0;  // links
    };
    Step on_time(const Look& look, Instant now);

    // 0: libknet measures.
    std::uint32_t limit() const { return limit_; }
    bool awaits_measurement() const { return waiting_since_ != kNever; }

private:
    Step lower(bool narrow, Instant now);

    std::uint32_t limit_ = 0;
    unsigned restarts_ = 0;
    std::size_t unmeasured_ = 0;  // at the last restart
    Instant waiting_since_ = kNever, lowered_{};
    Duration lasts_{};  // of the limit; then libknet may try again
};

}  // namespace motet::transport::knet
