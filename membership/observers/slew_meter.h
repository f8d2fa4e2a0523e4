// How much faster than the machine's counter the system's clock is made to run for good. That is by how much the counter is
// wrong, and with it the length of each lease. Pure.
#pragma once
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "libs/base/time.h"

namespace motet {

class SlewMeter {
public:
    // What quorum::binding() allows for.
    static constexpr std::int64_t kMarginPpm = 2000;

    // Two readings of the same moment.
    void on_clocks(Instant steered, Instant raw) {
        const Duration passed = raw - raw_;
        if (passed < kWindow) return;
        const std::int64_t ppm = raw_ == Instant{} ? 0 : (steered - steered_ - passed).ns / passed.ms();
        steered_ = steered, raw_ = raw;
        const std::int64_t before = std::exchange(last_ppm_, ppm);
        const bool goes_on = std::abs(ppm) > kMarginPpm && std::abs(before) > kMarginPpm && (ppm > 0) == (before > 0);
        if (!goes_on) since_ = raw;
    }
    // Parts per million; 0 unless it has been beyond the margin for kLasting.
    std::int64_t lasting_ppm() const { return raw_ - since_ >= kLasting ? last_ppm_ : 0; }

private:
    // A correction of the time looks the same while it lasts. At chrony's default limit, an hour mends five minutes.
    static constexpr Duration kLasting = seconds(3600);
    // So long that a pause between the two readings hardly shows.
    static constexpr Duration kWindow = seconds(60);
    Instant steered_, raw_, since_;
    std::int64_t last_ppm_ = 0;
};

}  // namespace motet
