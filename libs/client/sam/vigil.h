// Whether a parent hangs, as its standby sees it: from the times the parent writes into the memory they share. Needs no node, so
// that a hung parent is noticed while the sam worker is dead, too. Pure.
//
// Silence alone proves nothing: both may have been stopped or frozen together. It has to last through several looks that the
// standby takes on time.
#pragma once
#include "libs/base/time.h"

namespace motet::client::sam {

class Vigil {
public:
    // A parent that only waits for a processor or for its pages has this long beyond the limit.
    static constexpr Duration kStarvedMax = seconds(20);

    explicit Vigil(Duration limit) : step_(limit / (kLooks + 1)) {}

    // `beat`: when the parent was alive last. True: it has been silent for the limit while we ran. `starved`: the kernel says that
    // it wants to run.
    bool hangs(Instant beat, Instant now, bool starved = false);
    Instant deadline() const { return due_; }

private:
    static constexpr int kLooks = 4;                       // the first after two steps, in which a beat is due
    static constexpr Duration kLate = milliseconds(100);   // we ourselves did not run: the looks begin anew,
    static constexpr int kExcusesMax = 8;                  // but not for ever

    Duration step_;
    Instant beat_{}, due_{};
    int looks_ = 0, excuses_ = 0;
};

}  // namespace motet::client::sam
