// How much faster than the machine's raw clock the clock of the leases runs, as while chrony corrects the time. Pure.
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
        // A jump shows in one window, and a pause between the two readings in two, with opposite signs.
        const std::int64_t before = std::exchange(last_ppm_, ppm);
        const bool lasts = std::abs(ppm) > kMarginPpm && std::abs(before) > kMarginPpm && (ppm > 0) == (before > 0);
        lasting_ppm_ = lasts ? ppm : 0;
    }
    // Parts per million; 0 unless it has been beyond the margin for two windows.
    std::int64_t lasting_ppm() const { return lasting_ppm_; }

private:
    static constexpr Duration kWindow = seconds(4);
    Instant steered_, raw_;
    std::int64_t last_ppm_ = 0, lasting_ppm_ = 0;
};

}  // namespace motet
