// One client link as the server keeps it. Private to libs/ipc/server*.cpp.
#pragma once
#include <optional>
#include <set>
#include <utility>

#include "libs/ipc/server.h"

namespace motet::ipc {

struct Server::Client {
    Connection conn;
    std::uint32_t slot = 0;
    ring::Segment own, peer;
    std::optional<ring::Producer> events;
    std::optional<ring::Consumer> requests;
    std::optional<Backlog> backlog;

    // In which of the server's lists it stands.
    bool active = false, touched = false, lagging = false, closing = false, penalised = false;

    bool hung_up = false;           // the process is gone; what it left in its ring is still served
    std::uint64_t serve_until = 0;  // position where that ends, come what may
    bool space_wanted = false;      // a token will tell of room in the event ring
    bool put_off = false;           // its ring may have room for its backlog, and then no token will tell
    bool warned = false;            // the soft backlog limit was logged
    unsigned empty_rounds = 0;
    ring::CutReason close_reason = ring::CutReason::none;

    // Keys only grow: `in_ring` is at most `last`. `has` stays as it was adopted; `repeating` has to come past it before anything is given.
    EventKey last;      // event for this client, wherever it went
    EventKey in_ring;   // the last one in the ring
    EventKey has;       // the last one that a predecessor had given to it
    EventKey repeating; // the last one that was caused again while the successor goes through old inputs
    bool adopted_used = false;

    bool armed = false;               // and no request was taken since
    unsigned tokens_owed = 0;         // announcements of requests that were taken before the token was seen
    std::uint64_t tail_at_token = 0;  // the client's event cursor when it last sent a token
    unsigned idle_tokens = 0;         // wake-ups in this window that we did not ask for and that brought nothing
    Instant idle_window{};
    Instant penalty_until = kNever;

    std::size_t mailbox_backed = 0;   // bytes of it that have their memory
    bool replied = false;             // it may keep a reply that is true until the next raise_epochs()
    std::uint64_t requests_taken = 0, replies = 0, events_given = 0, lags = 0;

    // Changes whenever it takes an event. A client that does not count its events is seen to move by its cursor.
    std::uint64_t progress() const {
        return peer.page()->tail.load(std::memory_order_relaxed) + peer.page()->events_taken.load(std::memory_order_relaxed);
    }
    std::uint64_t lag_progress = 0;  // when it was last seen to move
    Instant lag_moved{};
    bool reads = false;              // as watch_laggards() has judged last
    Instant lag_seen = kNever;       // when it first found this backlog
    bool stands_still = false;       // for longer than any reader may pause
    std::size_t local_excess = 0;    // bytes that this node's senders have added to the backlog, beyond their share
    Instant overrun_since = kNever;  // by those
    Instant slow_since = kNever;
    std::set<std::uint32_t> fed_by;   // limited users, since its backlog was last empty

    // When room is short, the greatest goes. One long message can put a good reader further behind than many that hang.
    std::pair<bool, std::size_t> blame(const Limits& limits) const {
        return {stands_still || backlog->bytes() > limits.paced(), backlog->bytes()};
    }
};

}  // namespace motet::ipc
