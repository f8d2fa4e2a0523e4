#include "membership/totem/relay.h"

#include <algorithm>
#include <utility>

namespace motet::totem {
namespace {

// Fewer frames in a rotation hardly fill a carrier, and copies reach the last member sooner.
constexpr std::uint32_t kCrowd = 6;
// The token shows one lost packet for three or four visits. So it takes two losses in short order, or one that lasts.
constexpr unsigned kLossyVisits = 6, kCleanVisitsForOne = 4;
// A trial costs most of one rotation. The first comes when the window has had some time to grow.
constexpr unsigned kFirstTrial = 5, kTrialEvery = 64, kLostTrials = 2;
constexpr double kClearlyFaster = 1.5;
constexpr std::size_t kFloodLeast = std::size_t{16} << 10;  // bytes in a rotation
// A trial can be shorter than the noise in the time of an empty rotation.
constexpr Duration kLoadedLeast = microseconds(200);
constexpr Duration kPauseFirst = seconds(2), kPauseMost = seconds(64);

}  // namespace

bool Relay::loses(bool lossy) {
    if (!lossy)
        losses_ -= std::min(losses_, 1U);
    else if (since_use_ < kLossyVisits)
        losses_ += kCleanVisitsForOne;
    return losses_ >= kLossyVisits * kCleanVisitsForOne;
}

// A member with a slow processor or uplink has to pass on all that one node floods, where it would only have received it.
// Nothing shows that but a rotation with copies, of as many bytes on this node's line.
bool Relay::is_slower(const Rotation& rotation) {
    const bool tried = std::exchange(trial_bytes_, 0) != 0;
    const double rate = rotation.loaded ? static_cast<double>(rotation.own_bytes) /
                                              static_cast<double>(std::max(*rotation.loaded, kLoadedLeast).ns)
                                        : 0;
    if (tried) {
        lost_trials_ = rate > relayed_rate_ * kClearlyFaster ? lost_trials_ + 1 : 0;
        if (lost_trials_ == 0) relayed_rate_ = 0;
        return lost_trials_ == kLostTrials;
    }
    if (since_use_ != 0 || rate == 0 || rotation.own_bytes < std::max(kFloodLeast, rotation.bytes / 2)) return false;
    relayed_rate_ = std::max(relayed_rate_, rate);
    if (++flooded_ % kTrialEvery == kFirstTrial || lost_trials_ != 0) trial_bytes_ = rotation.own_bytes / (members_ - 1);
    return false;
}

bool Relay::begin_visit(const Rotation& rotation, Instant now) {
    crowded_ = rotation.frames_of_others >= kCrowd;
    const bool harms = loses(rotation.lossy) || is_slower(rotation);
    since_use_ = std::min(since_use_ + 1, kLossyVisits);
    if (!harms) return false;
    const bool again = paused_until_ != Instant{} && now - paused_until_ < kPauseMost;
    const Duration pause = again ? std::min(pause_ * 2, kPauseMost) : kPauseFirst;
    *this = Relay(members_);
    pause_ = pause;
    paused_until_ = now + pause;
    return true;
}

bool Relay::takes(std::size_t packets, When when, Instant now) {
    const bool busy = when != When::busy ? members_ > 2 : members_ >= kMembersLeast && (crowded_ || packets > kBulkPackets);
    if (when == When::copies_get_lost) trial_bytes_ = 0;
    if (!busy || gives_way(now) || trial_bytes_ != 0) return false;
    since_use_ = 0;
    return true;
}

}  // namespace motet::totem
