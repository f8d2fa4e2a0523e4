#include "membership/totem/congestion.h"

#include "libs/base/assert.h"
#include "libs/wire/token.h"

namespace motet::totem {
namespace {

// The frames of a rotation may take four times as long as an empty one, which uses four fifths of the line; at least this
// long, so that a fast line is not paced by the scheduler; and at most an eighth of `token`.
constexpr Duration kLoadedLeast = milliseconds(20);
// And this long for each other sender. Otherwise many senders would get one packet each, and a frame that short costs a
// receiver twice as much for each byte.
constexpr Duration kLoadedPerSender = milliseconds(8);
constexpr std::size_t kPacket = 1500;
// The first window, in bytes that leave the sender: each frame goes to every other member.
constexpr std::size_t kFirst = std::size_t{32} << 10;
// A window this small overflows no queue: what it loses is noise.
constexpr std::size_t kHarmless = 16 * kPacket;
// A frame is asked for at the second visit that misses it, and comes in the rotation after that.
constexpr unsigned kRecoveryRotations = 3;
// A frame has at most this part of what has passed since the last loss, so about as few frames are lost.
constexpr std::uint64_t kFramesPerLoss = 64;

}  // namespace

Congestion::Congestion(std::size_t members)
    : window_(std::max(kFirst / (std::max<std::size_t>(members, 2) - 1), kLeast)), budget_(window_) {}

void Congestion::reset(std::size_t members) {
    const std::uint64_t since_loss = since_loss_;
    *this = Congestion(members);
    since_loss_ = since_loss;
}

void Congestion::spread(std::size_t copies) {
    window_ = std::max(window_ / copies, kLeast);
    budget_ = std::max(budget_ / copies, kLeast);
    fitting_ = decltype(fitting_){0};
}

void Congestion::count(std::size_t bytes, bool again, Instant now) {
    if (bytes_ == 0) first_frame_ = now;
    bytes_ += bytes;
    since_loss_ = again ? 0 : since_loss_ + bytes;
    if (!again) return;
    ++repeated_;
    repeated_bytes_ += bytes;
}

void Congestion::sent(std::size_t bytes, bool again, Instant now) {
    count(bytes, again, now);
    own_ += bytes;
}

void Congestion::received(NodeId from, std::size_t bytes, bool again, Instant now) {
    count(bytes, again, now);
    if (again || from == last_sender_) return;
    last_sender_ = from;
    ++senders_;
}

// A fifth was lost, or more frames than a token can ask for.
bool Congestion::overflowed() const {
    return window_ > kHarmless && bytes_ > kHarmless &&
           (repeated_bytes_ * 5 > bytes_ || repeated_ >= wire::kRetransmitItemsMax);
}

void Congestion::fit(Duration took, Duration token) {
    const Duration empty = std::min(base(), took);
    const Duration target = empty + std::min(std::max({empty * 4, kLoadedLeast, kLoadedPerSender * senders_}), token / 8);
    // The ring is in danger: the faster rotations before this one no longer count.
    if (took > token / 4) fitting_ = decltype(fitting_){0};
    const double fits = static_cast<double>(bytes_) * static_cast<double>(target.ns) /
                        static_cast<double>(std::max<std::int64_t>(took.ns, 1));
    fitting_.add(static_cast<std::size_t>(std::min(fits, double{kMost})));
    // Many senders carry more than a small window, as each may send one packet.
    const std::size_t doubled = 2 * std::max(window_, std::min(bytes_, kLeast * senders_));
    const std::size_t grown = window_ < threshold_ ? std::min(doubled, threshold_) : window_ + kPacket + window_ / 64;
    window_ = std::clamp(std::ranges::max(fitting_.values), kLeast, recovering_ > 0 ? window_ : grown);
}

void Congestion::begin_visit(Instant now, std::optional<Duration> away, Duration token) {
    // If the path gets longer, the window shrinks until rotations count as empty, and the base follows.
    if (away && (bytes_ <= 2 * kPacket * (senders_ + 1) || *away < base())) empty_.add(*away);

    const Duration busy = bytes_ == 0 ? Duration{} : now - first_frame_;
    if (recovering_ > 0) --recovering_;
    if (recovering_ == 0 && overflowed()) {
        window_ = threshold_ = std::max(window_ / 10 * 7, kHarmless);
        recovering_ = kRecoveryRotations + 1;
    } else if (away && (own_ >= budget_ / 2 || bytes_ >= window_ / 2)) {  // half used is in use, as in RFC 7661
        fit(std::max(*away, busy), token);
    } else if (room() == 0 && busy > token / 4) {
        fit(busy, token);
    }
    MOTET_ASSERT(window_ >= kLeast && window_ <= kMost);

    // What the others have left, and no less than an equal share.
    const std::size_t others = std::min(bytes_ - own_, window_);
    budget_ = std::max({window_ - others, window_ / (senders_ + 1), kLeast});
    bytes_ = own_ = repeated_bytes_ = repeated_ = senders_ = last_sender_ = 0;
}

std::size_t Congestion::frame_max(std::size_t packet) const {
    const std::uint64_t longest = since_loss_ / kFramesPerLoss;
    return longest < 4 * packet ? packet : static_cast<std::size_t>(std::min<std::uint64_t>(longest, kMost));
}

}  // namespace motet::totem
