#include "membership/totem/token_rest.h"

#include <algorithm>

namespace motet::totem {

bool TokenRest::count(const Visit& visit, const Config& config) {
    if (is_news(visit.seq)) {
        unchanged_ = 0;
        nobody_holds_ = false;
        sole_for_ = std::min(sole_for_ + 1, kSoleHolds);
    } else {
        ++unchanged_;
    }
    passes_ = unchanged_ > 0 && visit.now - last_visit_ < config.hold / 2 ? passes_ + 1 : 0;
    last_visit_ = visit.now;
    last_seq_ = visit.seq;

    // Alone there is nobody to wait for, only the visit that a cancelled hold begins with.
    const std::uint32_t usual = config.seqno_unchanged_const;
    const std::uint32_t most = std::min(usual, visit.quick ? kQuickRest : visit.alone ? 1 : usual);
    const bool holds = visit.quick ? visit.sent_last : visit.representative;
    const bool has_sole = visit.quick && (sole_ == config.self) == holds;
    // The others idle one visit sooner: the token passes them for the last time before the holder keeps it.
    const bool idles = (holds ? unchanged_ > most : unchanged_ >= most) || (has_sole && sole_for_ >= kSoleHolds);
    idles ? idle() : wake();

    nobody_holds_ = nobody_holds_ || (visit.quick && passes_ > most + 2);
    is_holder_ = holds || (nobody_holds_ && visit.representative);
    return !holds && !idles && visit.quick &&
           (unchanged_ + kIdleDoubt >= most || (has_sole && sole_for_ + kSoleDoubt >= kSoleHolds));
}

// Safe messages need rotations, from whomever they are.
void TokenRest::note_sender(NodeId from, bool safe) {
    if (from != sole_ || safe) sole_for_ = 0;
    sole_ = from;
}

void TokenRest::note_losses(bool any) { keeps_for_ = any ? kSoleKeeps / 2 : std::min(keeps_for_ * 2, kSoleKeepsMost); }

void TokenRest::hold(Instant until) {
    state_ = is_idle() ? State::rests_here : State::leaves;
    holds_until_ = until;
    keeps_until_ = {};
}

bool TokenRest::keep(Instant now, std::size_t bytes) {
    if (!was_kept()) {
        keeps_until_ = std::min(now + keeps_for_, holds_until_);
        kept_bytes_ = 0;
    }
    kept_bytes_ += bytes;
    if (now >= keeps_until_ || kept_bytes_ > kSoleKeepsBytes) return false;
    idle();
    return true;
}

void TokenRest::on_new_ring(std::uint32_t seq) {
    state_ = State::rotates;
    unchanged_ = sole_for_ = 0;
    nobody_holds_ = false;
    last_seq_ = seq;
}

}  // namespace motet::totem
