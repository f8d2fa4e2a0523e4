// Relayed frames go from member to member in front of the token. Only the last carrier waits for it, to be filled up.
#include "membership/totem/core.h"

namespace motet::totem {
namespace {

// Each hop stores a whole frame before it passes it on, so none is very long.
constexpr std::size_t kPacketsOfAFrame = 8;
// A shorter part of a message is not worth its header.
constexpr std::size_t kBodyLeast = 128;

}  // namespace

std::size_t Core::carrier_max() const {
    const std::size_t longest = body_max_ + 2 * wire::kMcastHeaderSize;
    return packet_ != 0 ? std::clamp(packet_, std::min(kNetmtuMin, longest), longest) : longest;
}

// With the end of the rotation, and so before the window follows it.
bool Core::judge_relay(const wire::Token& token, std::optional<Duration> away) {
    if (!relays_) return false;
    // Copies get lost on a dead link between members that are no neighbours, where the relay is the cure.
    const auto was_relayed = [this](std::uint32_t seq) {
        const Frame* const frame = regular_.find(seq);
        return frame != nullptr && frame->relayed;
    };
    const bool lossy = (token.aru != token.seq && was_relayed(token.aru + 1)) ||
                       std::ranges::any_of(token.retransmit, was_relayed, &wire::RetransmitItem::seq);
    return relay_.begin_visit({.lossy = lossy,
                               .frames_of_others = token.seq - left_seq_,
                               .own_bytes = congestion_.own_bytes(),
                               .bytes = congestion_.bytes(),
                               .loaded = away.transform([this](Duration took) { return took - congestion_.base(); })},
                              now_);
}

bool Core::relays(const SendQueue& queue) {
    if (!relays_ || !repairs() || queue.empty()) return false;
    const std::size_t packets = (queue.pending() + carrier_max() - 1) / carrier_max();
    // Each copy that is lost on a bad link has to be asked for and repeated, which a saturated ring has no room for.
    if (out_->has_bad_link_but_to(next_)) return relay_.takes(packets, Relay::When::copies_get_lost, now_);
    return relay_.takes(packets, config_.relay == Config::Relay::always ? Relay::When::always : Relay::When::busy, now_);
}

// It fills the last carrier, or a new one.
std::size_t Core::relayed_body_max(const SendQueue& queue) const {
    constexpr std::size_t kAround = Carrier::kFront + Carrier::kLengthSize + wire::kMcastHeaderSize;
    const std::size_t packet = carrier_max(), room = carrier_.room(packet);
    if (queue.pending() > Relay::kBulkPackets * packet) return kPacketsOfAFrame * packet - kAround;
    return room >= wire::kMcastHeaderSize + kBodyLeast ? room - wire::kMcastHeaderSize : packet - kAround;
}

void Core::board(ByteView frame) {
    if (frame.size() > carrier_.room(carrier_max())) send_carrier(false);
    carrier_.add(frame);
}

void Core::send_carrier(bool token_follows) {
    if (carrier_.empty()) return;
    out_->unicast(next_, carrier_.finish(config_.self, token_follows ? std::optional(last_token_seq_ + 1) : std::nullopt));
    carrier_.clear();
}

// A frame that is known here has been repeated to all members, or has been passed on before.
void Core::on_carrier(const Carrier& carrier) {
    if (!listed(carrier.sender)) return;
    for (const ByteView bytes : carrier.frames) {
        const Frame* const frame = on_mcast(bytes, true);
        if (frame != nullptr && state_ == State::operational && frame->from != next_) board(frame->bytes());
    }
    // The token may have overtaken it.
    if (!carrier.token_seq || wire::seq_lte(*carrier.token_seq, last_token_seq_)) send_carrier(false);
}

}  // namespace motet::totem
