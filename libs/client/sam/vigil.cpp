#include "libs/client/sam/vigil.h"

#include <algorithm>

namespace motet::client::sam {

bool Vigil::hangs(Instant beat, Instant now, bool starved) {
    beat = std::min(beat, now);   // written by another process: a time to come would blind us
    if (beat > beat_ || due_ == Instant{}) {
        beat_ = beat;
        due_ = beat + step_ * 2;
        looks_ = excuses_ = 0;
    }
    if (now < due_) return false;
    if (now - due_ > kLate && excuses_ < kExcusesMax) {
        ++excuses_;
        looks_ = 0;
    }
    due_ = now + step_;
    ++looks_;
    return looks_ >= kLooks && (!starved || step_ * (looks_ - kLooks) >= kStarvedMax);
}

}  // namespace motet::client::sam
