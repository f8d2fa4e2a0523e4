// What holds between any two calls of the core, as long as frames come from members that keep to the protocol.
#include <algorithm>

#include "membership/totem/core.h"

namespace motet::totem {

const char* Core::broken_invariant() const {
    if (!started_) return nullptr;
    const bool has_token = state_ == State::operational || state_ == State::recovery;
    if (!has_token && rest_.state() != TokenRest::State::rotates) return "a token rests without a ring";
    if (rest_.is_here() && !timers_.running(Timer::hold)) return "nothing ends the hold of the token";
    if (state_ != State::gather && !timers_.running(Timer::token)) return "a lost token would not be noticed";
    if (state_ == State::gather && !timers_.running(Timer::join)) return "joins would not be repeated";
    if (!std::ranges::is_sorted(memb_)) return "the members are not in order";
    if (has_token && !contains(memb_now(), config_.self)) return "the node is no member of its ring";
    if (has_token && !contains(memb_now(), next_)) return "the token would go to a stranger";
    if (has_token && wire::seq_lt(high_seq_, my_aru_)) return "more is received than was numbered";
    if (state_ != State::operational) return carrier_.empty() ? nullptr : "a carrier outlives its ring";
    if (wire::seq_lt(my_aru_, high_delivered_)) return "a frame behind a gap is delivered";
    if (wire::seq_lt(my_aru_, stable_)) return "a frame is stable that this node lacks";
    return nullptr;
}

}  // namespace motet::totem
