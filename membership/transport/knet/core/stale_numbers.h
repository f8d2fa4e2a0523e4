// libknet drops a packet whose number it has had from that node. It forgets these numbers when no link to the node is in
// use, or when a new process pings before it has sent a frame. If neither happens, the new process loses some of its first
// 4096 frames, at any time until it has sent them. Here it is decided when libknet has to forget the numbers of one peer.
#pragma once
#include <algorithm>
#include <cstdint>
#include <utility>

#include "libs/base/time.h"

namespace motet::transport::knet {

class StaleNumbers {
public:
    // What has come over one link, and the frames that libknet has made of the peer's packets on all links.
    struct Counts {
        std::uint64_t packets = 0, bytes = 0;
        std::uint32_t frames = 0;  // It wraps.
    };

    // The peer's present process first answered at `session_since`. Nobody can tell whether libknet has seen its first
    // ping.
    bool has_predecessor(Instant session_since) const {
        return first_frame_at_ != kNever && session_since > first_frame_at_ + kGreetedWithin;
    }

    // The new process stays unknown if it is Corosync, or if libknet drops its heartbeats too. libknet does not say whose
    // packets it drops, so that is read from the counters, after heartbeats have been lost or the peer has been silent.
    void trouble(Instant now) { suspected_until_ = std::max(suspected_until_, now + kSuspected); }
    // For so long that Corosync would have taken the link down. A new process sends only once its own link is up.
    void silent(Instant now) { suspected_until_ = now + kAfterSilence; }
    // Two looks at a link, between which libknet has reached the peer. A packet gives no frame of its own if it is a part
    // of a long one, but then it is mostly full.
    void on_look(const Counts& before, const Counts& after, Instant now) {
        const std::uint64_t packets = after.packets - before.packets, frames = after.frames - before.frames;
        if (frames != 0) first_frame_at_ = std::min(first_frame_at_, now);
        dropped_ |= now < suspected_until_ && frames == 0 && packets >= kDroppedLeast &&
                    packets * kFullPacketLeast > after.bytes - before.bytes;
    }
    // After the looks at all links.
    bool take_dropped() { return std::exchange(dropped_, false); }

private:
    static constexpr Duration kSuspected = seconds(3), kAfterSilence = seconds(15);
    // A process that first answers so soon after the first frame has sent that frame itself.
    static constexpr Duration kGreetedWithin = milliseconds(500);
    // The counters are not read at one moment, and networks duplicate a packet now and then.
    static constexpr std::uint64_t kDroppedLeast = 4;
    // Bytes that libknet counts for a packet of 576, with the longest hash.
    static constexpr std::uint64_t kFullPacketLeast = 400;

    Instant suspected_until_, first_frame_at_ = kNever;
    bool dropped_ = false;
};

}  // namespace motet::transport::knet
