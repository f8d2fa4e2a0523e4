// libknet drops a packet whose number it has had from that node. It forgets these numbers when the last link goes down,
// or when a new process pings before it has sent a frame. If neither happens, the new process loses up to 4096 frames.
// libknet does not say whose packets it drops, so here it is decided whether it may be those of one peer.
#pragma once
#include <algorithm>

#include "libs/base/time.h"

namespace motet::transport::knet {

class StaleNumbers {
public:
    // The peer's heartbeats get lost. Corosync sends none.
    void trouble(Instant now) { suspected_until_ = std::max(suspected_until_, now + kSuspected); }
    // For so long that Corosync would have taken the link down. A new process sends only once its own link is up.
    void silent(Instant now) {
        suspected_until_ = now + kAgain;
        again_ = now;
    }
    void link_down() { suspected_until_ = {}; }
    // True: the link is to be set up anew.
    bool on_duplicates(Instant now) {
        if (now >= suspected_until_ || now < again_) return false;
        again_ = now + kAgain;
        return true;
    }

private:
    // A new link is in trouble for a moment. On a network that duplicates packets, that must not renew it again.
    static constexpr Duration kSuspected = seconds(3), kAgain = seconds(15);
    Instant suspected_until_, again_;
};

}  // namespace motet::transport::knet
