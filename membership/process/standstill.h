// Notices that the token has been repeated and still does not come, so that the transport can try its other links. An
// idle ring repeats no token, and so costs nothing here. Pure.
#pragma once
#include <algorithm>
#include <utility>

#include "membership/totem/totem.h"

namespace motet {

class Standstill {
public:
    // After each step of Totem. It is true a few times in a row, as a change of links takes effect a moment later, and
    // an error shows only after a send.
    bool due(const totem::Counters& totem, Instant now) {
        const bool repeated = std::exchange(repeats_, totem.tokens_retransmitted) != totem.tokens_retransmitted;
        const std::uint64_t received = totem.tokens_received + totem.mcast_received;
        if (std::exchange(received_, received) != received) {
            due_ = kNever;
            left_ = kTimes;
        } else if (repeated && left_ == kTimes) {
            // On a full link the token waits behind the messages, and their copies would swamp a slower one.
            const Duration in_vain = std::max(kStep, totem.token_timeout * 2);
            due_ = std::min(due_, std::max(now + in_vain, totem.token_received_at + kAway));
        }
        if (now < due_) return false;
        due_ = --left_ != 0 ? now + kStep : kNever;
        return true;
    }
    Instant deadline() const { return due_; }

private:
    // A busy machine keeps the token for less, and single losses are repaired sooner.
    static constexpr Duration kAway = milliseconds(100), kStep = milliseconds(30);
    static constexpr unsigned kTimes = 6;

    std::uint64_t received_ = 0, repeats_ = 0;
    unsigned left_ = kTimes;
    Instant due_ = kNever;
};

}  // namespace motet
