// Whether a ring works: every member has each message within `token`. The token tells, so it costs no frame.
//
// One message is followed at a time, the newest when the one before has arrived. On an idle ring that is one rotation.
#pragma once
#include <cstdint>
#include <optional>

#include "libs/base/time.h"
#include "libs/wire/seq.h"
#include "libs/wire/token.h"

namespace motet::detector {

class RingMonitor {
public:
    // Recovery has brought all members the messages of the ring before. If they are the same members, one of them has
    // waited too long for the token or a lease.
    void ring_begins(bool same_members, Instant now) {
        followed_.reset();
        if (same_members) late_at_ = now;
    }

    // Of a synchronised ring.
    void token_visits(const wire::Token& token, std::uint32_t stable, Duration bound, Instant now) {
        if (token.aru != token.seq) lost_at_ = now;
        if (followed_ && wire::seq_lt(stable, *followed_)) return;
        // Losses slow the senders down, and nobody can tell how long the messages in their queues have waited.
        if (token.backlog != 0 && now - lost_at_ < bound) return;
        if (is_late(bound, now)) late_at_ = now;
        followed_ = token.seq;
        since_ = now;
    }

    // Whether no message has been late for so long.
    bool has_worked(Duration period, Duration bound, Instant now) const {
        return !is_late(bound, now) && now - late_at_ >= period;
    }

private:
    bool is_late(Duration bound, Instant now) const { return now - since_ > bound; }

    std::optional<std::uint32_t> followed_;
    Instant since_, late_at_, lost_at_;
};

}  // namespace motet::detector
