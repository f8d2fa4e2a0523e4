// Congestion control among Motet nodes: how many bytes a visit of the token may send, and in frames of which size.
//
// The token travels behind the frames of a visit, so every rotation empties all queues, and its time is that of an empty
// rotation plus what the line needs for the bytes. The window is what fits into a target time, as in a timed-token ring
// (FDDI). Like BBR, it goes by the highest recent delivery rate and the lowest recent delay, so a late process is not taken
// for a slow line. Like TCP Reno, it doubles at first, and after an overflowing queue it is cut and grows slowly. Scattered
// losses only shorten the frames.
#pragma once
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet::totem {

class Congestion {
public:
    // Bytes of all members in one rotation. The most is half of what the sockets are asked to hold.
    static constexpr std::size_t kLeast = 1400, kMost = std::size_t{4} << 20;
    static constexpr std::uint32_t kFramesMax = 1024;  // of one visit

    explicit Congestion(std::size_t members = 1);
    // Another ring has other paths. The size of frames stays.
    void reset(std::size_t members);

    // Frames of the present rotation. `again`: somebody has missed it.
    void sent(std::size_t bytes, bool again, Instant now);
    void received(NodeId from, std::size_t bytes, bool again, Instant now);

    // The token has come. `away`: for how long it was gone, unless it may have rested or was sent twice.
    void begin_visit(Instant now, std::optional<Duration> away, Duration token);

    // Bytes that this visit may send, and what is left of them.
    std::size_t budget() const { return budget_; }
    std::size_t room() const { return room(budget_); }
    std::size_t room(std::size_t budget) const { return budget - std::min(own_, budget); }
    // Of the present rotation.
    std::size_t bytes() const { return bytes_; }
    std::size_t own_bytes() const { return own_; }
    // The time of an empty rotation.
    Duration base() const { return std::ranges::min(empty_.values); }
    // Each frame leaves this node so many times from now on, where it has left once.
    void spread(std::size_t copies);
    // A lost packet costs its whole frame, and a frame that has its number cannot be cut anew.
    std::size_t frame_max(std::size_t packet) const;

private:
    // The last N values; a slot without one has `none`.
    template <class T, std::size_t N>
    struct Recent {
        explicit Recent(T none) { values.fill(none); }
        void add(T value) { values[next++ % N] = value; }
        std::array<T, N> values;
        std::size_t next = 0;
    };

    void count(std::size_t bytes, bool again, Instant now);
    bool overflowed() const;
    void fit(Duration took, Duration token);

    std::size_t window_, threshold_ = kMost, budget_;  // up to the threshold the window doubles
    unsigned recovering_ = 0;                          // rotations that still repeat what the last cut was for
    Recent<Duration, 8> empty_{seconds(3600)};         // times of rotations that carried next to nothing
    Recent<std::size_t, 4> fitting_{0};                // windows that full rotations suggest
    std::uint64_t since_loss_ = 0;                     // bytes

    // Of the present rotation.
    std::size_t bytes_ = 0, own_ = 0, repeated_bytes_ = 0;
    std::uint32_t repeated_ = 0, senders_ = 0;  // the latter without this node
    NodeId last_sender_ = 0;
    Instant first_frame_{};
};

}  // namespace motet::totem
