// Which address a host name stands for on one link, when the name has another one than the last that carried. Pure.
//
// A name server may be ahead of the network, or wrong. So while the link is down both addresses are used in turn.
#pragma once
#include <array>
#include <string>

#include "libs/base/time.h"

namespace motet {

class AddressChoice {
public:
    // The first lookup comes before the first turn. A turn is long enough for a link to come up.
    static constexpr Duration kFirstTurnAfter = milliseconds(2250), kTurn = seconds(3);
    // Each change makes the transport set its links anew, which a node that is off for days is not worth.
    static constexpr Duration kSlowAfter = seconds(300), kSlowTurn = seconds(15);

    struct Look {
        std::string in_use, named;  // the second is from the last lookup; empty: there was none
        bool carries = false;
        bool needed = false;  // a member's place depends on the link, so nothing is to be tried
        Instant down_since;   // the turns are counted from then
    };
    // Several times a second. Returns the address to ask for now, or nothing.
    std::string on_look(const Look& look, Instant now);
    // Empty: none has carried, so that there is nothing to lose.
    const std::string& carried() const { return carried_; }
    bool has_two() const { return !carried_.empty() && !other_.empty() && other_ != carried_; }

private:
    // Both ends lose a link at the same time, and so take the same turns. If they do not, this pattern still has both
    // values in common with each shift of itself.
    static constexpr std::array kTriesName{true, false, true, true, true, false, false};
    static constexpr Duration kFirstRepeat = milliseconds(500);

    std::string in_use_, carried_, other_, wanted_;
    bool carries_ = false;
    Instant undisturbed_until_;  // the address of a reload has its turn at once
    // The supervisor drops a request while it is busy, and refuses an address that the machine lacks.
    Instant repeat_at_;
    Duration repeat_after_;
};

}  // namespace motet
