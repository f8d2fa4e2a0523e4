#include "membership/transport/knet/core/path_search.h"

#include <algorithm>
#include <utility>

namespace motet::transport::knet {
namespace {

constexpr Duration kMeasurement = seconds(1);  // libknet looks five times a second; a sound path is then measured at once
constexpr Duration kPerLink = milliseconds(100);  // it measures one link after the other
constexpr std::int64_t kProbesMax = 16;           // for one link, each of which waits for the answer to the one before
// The path may have been mended, or was only losing packets. Each further limit lasts twice as long.
constexpr Duration kLastsFirst = seconds(60), kLastsMost = seconds(3600);

}  // namespace

PathSearch::Step PathSearch::on_time(const Look& look, Instant now) {
    if (look.stalled && now - lowered_ > kMeasurement * 2) return lower(look.narrow, now);
    if (limit_ != 0) {
        if (now - lowered_ < lasts_) return {};
        limit_ = 0;
        return {.changed = true};
    }
    if (!look.cut_off) {
        waiting_since_ = kNever;
        restarts_ = 0;
        return {};
    }
    waiting_since_ = std::min(waiting_since_, now);
    const Duration all_links = kPerLink * static_cast<std::int64_t>(look.links) + look.round_trips * kProbesMax;
    if (now - waiting_since_ < std::max(kMeasurement, all_links)) return {};
    waiting_since_ = now;
    // libknet may measure only one link for each restart.
    if (look.unmeasured < std::exchange(unmeasured_, look.unmeasured)) restarts_ = 0;
    return ++restarts_ > kRestarts ? lower(look.narrow, now) : Step{.restart = true};
}

PathSearch::Step PathSearch::lower(bool narrow, Instant now) {
    if (limit_ == 0) lasts_ = std::clamp(lasts_ * 2, kLastsFirst, kLastsMost);
    lowered_ = now;
    waiting_since_ = kNever;
    restarts_ = 0;
    if (limit_ == kSmallest) return {};
    limit_ = limit_ == 0 && !narrow ? kSmall : kSmallest;
    return {.changed = true};
}

}  // namespace motet::transport::knet
