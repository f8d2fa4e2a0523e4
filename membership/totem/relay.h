// Whether this node sends its frames to the next member only, which passes them on, or a copy to each member. Pure.
// Decision 016 gives the rules and their reasons.
#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>

#include "libs/base/time.h"

namespace motet::totem {

class Relay {
public:
    static constexpr std::size_t kMembersLeast = 4;
    // A node with more packets to send is busy by itself.
    static constexpr std::size_t kBulkPackets = 4;

    // What has happened since the token's last visit.
    struct Rotation {
        bool lossy = false;                  // Some member lacks a relayed frame.
        std::uint32_t frames_of_others = 0;  // that were numbered
        std::size_t own_bytes = 0, bytes = 0;
        std::optional<Duration> loaded;  // how much longer than an empty one it took, if that is known
    };

    explicit Relay(std::size_t members = 1) : members_(members) {}

    // True: the relay gives way from now on.
    bool begin_visit(const Rotation& rotation, Instant now);
    bool gives_way(Instant now) const { return now < paused_until_; }
    // The last two hold also in a small or quiet ring. Where copies get lost, no trial is made with them.
    enum class When : std::uint8_t { busy, always, copies_get_lost };
    // Whether the frames of this visit are relayed.
    bool takes(std::size_t packets, When when, Instant now);
    // The most bytes that this visit may send.
    std::size_t bytes_max() const { return trial_bytes_ != 0 ? trial_bytes_ : SIZE_MAX; }

private:
    bool loses(bool lossy);
    bool is_slower(const Rotation& rotation);

    std::size_t members_;
    bool crowded_ = false;
    unsigned since_use_ = UINT16_MAX;  // visits since own frames were relayed
    unsigned losses_ = 0;
    // While this node sends most of the bytes.
    unsigned flooded_ = 0, lost_trials_ = 0;  // rotations; trials in a row in which copies were faster
    double relayed_rate_ = 0;                 // the highest since the last trial, in bytes for each nanosecond
    std::size_t trial_bytes_ = 0;             // not 0: this visit sends so many as copies
    Instant paused_until_;
    Duration pause_;
};

}  // namespace motet::totem
