// libknet measures the largest packet that reaches a peer, and waits long for each answer: on a path that drops large
// packets without a word, for hours. Meanwhile it sends packets of the last size it knew. Here it is decided when it
// has to start anew, and when it is told a small size instead.
//
// Each link that comes up also makes it fall back to its smallest packets, and measure all paths from the beginning. Where
// many nodes return over links that have all taken large packets before, it is told a medium size until links have stopped
// coming up. That is a bet that no path has become narrow meanwhile, and for a few nodes it would save too little.
#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>

#include "libs/base/time.h"

namespace motet::transport::knet {

class PathSearch {
public:
    // Bytes of an IP packet: what every path of IPv6 takes, which passes nearly all tunnels, and what every path of IPv4
    // takes.
    static constexpr std::uint32_t kSmall = 1280, kSmallest = 576;
    // No real path has this size, so the result of a measurement can be told from it.
    static constexpr std::uint32_t kInterim = kSmall - 16;
    static constexpr unsigned kRestarts = 2;  // of a measurement, before its answers count as dropped for their size
    static constexpr std::size_t kManyPeers = 4;
    static constexpr Duration kMeasurement = seconds(1);  // libknet looks five times a second; a sound path takes no time

    struct Step {
        bool restart = false;  // the measurement that is going on
        bool changed = false;  // limit() has
    };
    struct Look {
        bool cut_off = false;  // a peer answers pings, and its path is not measured
        bool stalled = false;  // frames are sent again and again in vain
        bool narrow = false;   // some link is known not to take packets of kSmall bytes
        std::size_t links = 0;
        Duration round_trips{};    // the sum of those of all links
        std::size_t size = 0;      // of libknet's IP packets now
        std::size_t returned = 0;  // peers to which a link has come up within kMeasurement
        bool untried = false;      // a link is up that has never taken more than kInterim
    };
    Step on_time(const Look& look, Instant now);

    // 0: libknet measures.
    std::uint32_t limit() const { return limit_ == 0 && interim_ ? kInterim : limit_; }
    // The limit is for a path that loses packets.
    bool blames_path() const { return limit_ != 0; }
    // Whether packets of this size show that no measurement has ended since links came up.
    bool is_interim(std::size_t size) const { return size == interim_size_; }

private:
    bool follow_links(const Look& look);
    Step lower(bool narrow, Instant now);

    std::uint32_t limit_ = 0;
    unsigned restarts_ = 0;
    Instant waiting_since_ = kNever, lowered_{};
    Duration lasts_{};   // of the limit; then libknet may try again
    bool wide_ = false;  // the last measurement has found more than kInterim
    bool interim_ = false;
    std::optional<std::size_t> interim_size_;  // what the cipher's blocks make of kInterim
};

}  // namespace motet::transport::knet
