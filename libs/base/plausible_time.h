// Bounds for times that a saved state holds. Within them no sum overflows, even if a duration is taken 20 times.
#pragma once
#include "libs/base/time.h"

namespace motet {

constexpr bool is_plausible(Duration time) { return time.ns >= 0 && time.ns <= std::int64_t{1} << 58; }
constexpr bool is_plausible(Instant at) { return at == kNever || (at.ns >= 0 && at.ns <= std::int64_t{1} << 61); }

}  // namespace motet
