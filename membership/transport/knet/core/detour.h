// libknet stays with a link for as long as some of its pings are answered, so a link that loses half of its packets would
// make a node look faulty whose other links are sound. While the heartbeats of a peer get lost, and for some time after,
// its frames therefore go over all links. Here it is decided for how long.
#pragma once
#include <algorithm>

#include "libs/base/time.h"

namespace motet::transport::knet {

class Detour {
public:
    // A peer that has only paused is soon back on its link. A link that stays bad is tried ever more rarely.
    static constexpr Duration kFirst = seconds(2), kLongest = seconds(512), kSoon = seconds(30);

    // Heartbeats get lost. True: again, and soon after the last detour, so the link is to blame. The last one proves
    // nothing if it was for a stop or a start of the peer, whose present process first answered at `session_since`.
    bool doubt(Instant now, Instant session_since) {
        const bool begins = !taken(now), again = begins && until_ != Instant{} && now - until_ < kSoon;
        const bool blames = again && began_ > session_since + kFirst;
        if (begins) {
            began_ = now;
            lasts_ = again ? std::min(lasts_ * 4, kLongest) : kFirst;
        }
        until_ = now + lasts_;
        return blames;
    }
    bool taken(Instant now) const { return now < until_; }
    Duration lasts() const { return lasts_; }

private:
    Instant began_, until_;
    Duration lasts_;
};

}  // namespace motet::transport::knet
