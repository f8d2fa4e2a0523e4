// libknet drops a packet whose number it has had from that node. It forgets these numbers when the last link goes down,
// or when a new process pings before it has sent a frame. If neither happens, the new process loses up to 4096 frames.
// libknet does not say whose packets it drops, so here it is decided whether it does so with those of one peer.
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

    // The peer's heartbeats get lost, and its present process first answered at `session_since`. Corosync sends none.
    void trouble(Instant now, Instant session_since) {
        suspected_until_ = std::max(suspected_until_, now + kSuspected);
        if (session_since > forgotten_at_ + kGreetedWithin) restarted_until_ = session_since + kAfterRestart;
    }
    // For so long that Corosync would have taken the link down. A new process sends only once its own link is up.
    void silent(Instant now) { suspected_until_ = now + kAfterRestart; }
    void unreachable(Instant now) {
        suspected_until_ = restarted_until_ = {};
        forgotten_at_ = now;
    }
    // Two looks at a link, between which libknet has reached the peer. A packet gives no frame of its own if it is a part
    // of a long one, but then it is mostly full. As a lossy link may bring just the last parts, a share of such packets
    // counts only after a restart.
    void on_look(const Counts& before, const Counts& after, Instant now) {
        const std::uint64_t packets = after.packets - before.packets, frames = after.frames - before.frames;
        dropped_ |= now < suspected_until_ && (frames == 0 || now < restarted_until_) &&
                    packets >= frames + kDroppedLeast && (packets - frames) * kFullPacketLeast > after.bytes - before.bytes;
        // Where frames go over all links, a slow one brings nothing but late copies.
        taken_ |= packets != 0 && packets <= frames;
    }
    // After the looks at all links. True: they are to be set up anew.
    bool take_verdict() {
        const bool taken = std::exchange(taken_, false);
        return std::exchange(dropped_, false) && !taken;
    }

private:
    static constexpr Duration kSuspected = seconds(3), kAfterRestart = seconds(15);
    // A process that first answers so soon after the link has come up has no predecessor among the numbers.
    static constexpr Duration kGreetedWithin = milliseconds(500);
    // The counters are not read at one moment, and networks duplicate a packet now and then.
    static constexpr std::uint64_t kDroppedLeast = 4;
    // Bytes that libknet counts for a packet of 576, with the longest hash.
    static constexpr std::uint64_t kFullPacketLeast = 400;

    Instant suspected_until_, restarted_until_, forgotten_at_;
    bool dropped_ = false, taken_ = false;
};

}  // namespace motet::transport::knet
