// When the host names of peers are looked up again: while a link to one of them is down, ever more rarely. Pure.
#pragma once
#include <algorithm>
#include <utility>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet {

class Lookups {
public:
    using Links = std::vector<std::pair<NodeId, std::size_t>>;  // peer and link, sorted
    static constexpr Duration kFirstPause = seconds(2), kPauseMax = seconds(30);

    // `down`: the links that are down now and whose peers are given by name.
    bool due(const Links& down, Instant now) {
        if (!std::ranges::includes(down_, down)) {
            pause_ = kFirstPause;
            due_ = std::min(due_, now + pause_);
        }
        down_ = down;
        if (down.empty()) due_ = kNever;
        if (now < due_) return false;
        pause_ = std::min(pause_ * 2, kPauseMax);
        due_ = now + pause_;
        return true;
    }

    void hurry(Instant now) { due_ = now, pause_ = kFirstPause / 2; }

private:
    Links down_;
    Duration pause_ = kFirstPause;
    Instant due_ = kNever;
};

}  // namespace motet
