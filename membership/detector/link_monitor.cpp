#include "membership/detector/link_monitor.h"

#include <algorithm>
#include <bit>

#include "libs/base/assert.h"

namespace motet::detector {

std::uint64_t LinkMonitor::probe(Instant now) {
    sent_at_ = now;
    troubled_since_ = std::min(troubled_since_, now);
    unusable_since_ = std::min(unusable_since_, now);
    score_ = std::min(score_ + kPerProbe, kScoreMax);
    if (score_ >= kScoreSuspect) good_ = false;
    if ((sent_ - answered_) * kPerProbe >= kScoreSuspect) streak_ = 0;
    return ++sent_;
}

void LinkMonitor::answered(std::uint64_t number) {
    MOTET_ASSERT(awaits(number));
    streak_ = number == answered_ + 1 ? std::min(streak_ + 1, kCleanStreak) : 1;
    window_ = (number - answered_ < kWindow ? window_ << (number - answered_) : 0) | 1;
    answered_ = number;
    count_answer();
}

void LinkMonitor::answered_late(std::uint64_t number) {
    const std::uint64_t age = answered_ - number;
    if (number == 0 || number > answered_ || age >= kWindow || (window_ >> age & 1) != 0) return;
    window_ |= std::uint64_t{1} << age;
    if (streak_ == age) streak_ = std::min(static_cast<std::uint32_t>(std::countr_one(window_)), kCleanStreak);
    count_answer();
}

void LinkMonitor::count_answer() {
    ++answers_;
    score_ = std::max(score_ - kPerAnswer, 0);
    if (score_ == 0 || streak_ == kCleanStreak) {
        score_ = 0;
        good_ = true;
        troubled_since_ = kNever;
    }
    if (usable()) unusable_since_ = kNever;
}

}  // namespace motet::detector
