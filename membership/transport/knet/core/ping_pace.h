// How often libknet pings the only link to a node. While heartbeats show that the link works, most pings are saved. At the
// first sign of loss they come back, and libknet's time-out counts as if the last heartbeat had been a ping.
#pragma once
#include <algorithm>
#include <cstdint>
#include <utility>

#include "libs/base/time.h"

namespace motet::transport::knet {

struct PingTimers {
    Duration interval;
    Duration grace = {};  // is added to libknet's time-out, which knows only of pings
    bool operator==(const PingTimers&) const = default;
};

class PingPace {
public:
    static constexpr std::int64_t kSparse = 4;  // times the configured interval

    struct Look {
        Duration interval, timeout;  // as configured
        Instant answered;            // the last heartbeat; zero if some were lost lately, or may have taken another link
        std::uint64_t pongs = 0;
    };

    // About four times a second.
    PingTimers on_look(const Look& look, Instant now) {
        if (std::exchange(pongs_, look.pongs) != look.pongs) ponged_ = now;
        const Duration sparse = look.interval * kSparse;
        const bool works = look.answered != Instant{} && now - look.answered < look.timeout - kReaction &&
                           now - ponged_ < sparse + kReaction;
        works_since_ = works ? std::min(works_since_, now) : kNever;
        if (!works || now - works_since_ < look.timeout * kCalm)
            return {look.interval, std::max(vouched_ - ponged_, Duration{})};
        vouched_ = look.answered;
        return {sparse, sparse - look.interval};
    }

    // The last heartbeat that has stood for an answered ping.
    Instant vouched() const { return vouched_; }

private:
    // The next look and libknet's next ping both come within this time: before a silence is reported, a ping has been
    // tried.
    static constexpr Duration kReaction = milliseconds(500);
    // So many time-outs without a fault come first, as each change of the timers interrupts the measurement of paths.
    static constexpr std::int64_t kCalm = 3;

    Instant works_since_ = kNever, ponged_, vouched_;
    std::uint64_t pongs_ = 0;
};

}  // namespace motet::transport::knet
