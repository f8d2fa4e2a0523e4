// Whether a child hangs: it shows no progress although it has used its processor time for it, or although it sleeps. One
// that only waits for a processor or for a page does not hang. Decided from a look a second; what follows is the caller's.
#pragma once
#include <cstdint>

#include "libs/base/time.h"

namespace motet::supervisor {

class Stall {
public:
    struct Look {
        std::uint64_t progress = 0;  // anything that changes as it goes on
        bool has_work = true;        // without any it may rest
        Duration used{};             // processor time since its start
        bool held_up = false;        // the machine makes it wait at this moment, or it runs
    };
    // Less than this between two looks is sleep.
    static constexpr Duration kAwake = milliseconds(10);

    // True: for `limit` of its own processor time, or of sleep, there was no progress.
    bool look(Instant now, const Look& l, Duration limit) {
        if (!known_ || l.progress != last_.progress || !l.has_work) {
            known_ = true;
            since_ = asleep_since_ = now;
            used_before_ = l.used;
            last_ = l;
            return false;
        }
        if (l.held_up || l.used - last_.used >= kAwake) asleep_since_ = now;
        last_ = l;
        return l.used - used_before_ >= limit || now - asleep_since_ >= limit;
    }
    // Another process, or one that was stopped together with us.
    void begin_anew() { known_ = false; }
    Duration lasting(Instant now) const { return now - since_; }

private:
    bool known_ = false;
    Look last_;
    Instant since_{}, asleep_since_{};
    Duration used_before_{};
};

}  // namespace motet::supervisor
