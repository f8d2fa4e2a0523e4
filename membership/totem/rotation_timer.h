// How long a node waits for the token before it has it sent again: the retransmission timer of RFC 6298, with Karn's rule.
// It only ever causes repeats. The times after which a node is given up follow no measurement.
#pragma once
#include <algorithm>
#include <optional>

#include "libs/base/time.h"

namespace motet::totem {

class RotationTimer {
public:
    // `returns`: the token will not rest before it is back.
    void left(Instant now, bool returns) {
        left_ = now;
        measures_ = returns;
    }
    void may_rest() { measures_ = false; }
    // Which copy comes back is not known, so this rotation is not measured, and the longer wait stays until one is.
    void repeated() {
        measures_ = false;
        longer_ = std::min(longer_ + timeout() / 2, kLongest);
    }

    // For how long it was gone, if that says something about the line.
    std::optional<Duration> returned(Instant now) {
        if (!measures_) return std::nullopt;
        measures_ = false;
        const Duration away = now - left_;
        if (mean_ == Duration{}) mean_ = away;
        deviation_ = deviation_ + (std::max(away - mean_, mean_ - away) - deviation_) / 4;
        mean_ = mean_ + (away - mean_) / 8;
        longer_ = {};
        return away;
    }

    Duration timeout() const { return mean_ + std::max({deviation_ * 4, mean_ / 2, kSlack}) + longer_; }

private:
    static constexpr Duration kSlack =
        milliseconds(4);  // what a process may wait for a processor without anything being wrong
    static constexpr Duration kLongest = seconds(60);

    Instant left_{};
    bool measures_ = false;
    Duration mean_{}, deviation_{}, longer_{};
};

}  // namespace motet::totem
