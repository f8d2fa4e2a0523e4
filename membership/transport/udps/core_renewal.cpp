// A machine that is restored with its memory goes on with counters that it has used already. It cannot see that by itself,
// so it begins a new session when a peer has had more from it than it has sent, and in any case when its time is over.
#include <algorithm>

#include "libs/base/log.h"
#include "membership/transport/udps/core.h"

namespace motet::transport::udps {

sealed::Receipt Core::receipt_for(const Peer& peer, std::uint8_t link) {
    if (peer.opener.session().incarnation != peer.highest_incarnation) return {.incarnation = peer.highest_incarnation};
    return {peer.highest_incarnation, peer.opener.highest(kFrames), peer.opener.highest(link),
            salt_mark(peer.opener.session())};
}

void Core::on_receipt(const Peer& peer, std::uint8_t link, ByteView bytes) {
    const auto receipt = sealed::decode_receipt(bytes);
    const std::uint64_t own = sealer_.session().incarnation;
    if (!receipt || receipt->incarnation < own) return;
    const bool ahead = receipt->frames > sealer_.counter(kFrames) || receipt->pings > sealer_.counter(link);
    if (receipt->incarnation == own && (!ahead || receipt->salt != salt_mark(sealer_.session()))) return;
    MOTET_LOG(warning,
              "udps: node %u confirms more datagrams than this node has sent: was this machine restored from a snapshot? "
              "This node goes on under new keys",
              peer.id);
    renew(receipt->incarnation);
}

void Core::on_wall_clock(Instant now, Duration wall) {
    now_ = now;
    if (lifetime_.on_wall_clock(now, wall)) {
        MOTET_LOG(info, "udps: the clock has been set; this node goes on under new keys");
        doubt_windows();  // receipts for the session that ends here will not be looked at
    }
    end_session_in_time();
}

void Core::end_session_in_time() {
    if (now_ < lifetime_.end()) return;
    sealer_.renew(lifetime_.next(sealer_.session(), now_));
}

// After a restore they are as old as our counters were.
void Core::doubt_windows() {
    for (const auto& peer : peers_) {
        peer->stale = true;
        peer->answered = {};
        peer->nonce_at = {};
        ask_soon(*peer);
    }
}

// Not the successor, under which the peers' windows would stay ahead of our counters.
void Core::renew(std::uint64_t above) {
    auto news = static_cast<std::uint64_t>(now_.ns);
    for (const auto& peer : peers_)
        for (std::size_t stream = 0; stream < sealed::kStreams; ++stream) news = news * 31 + peer->opener.highest(stream);
    doubt_windows();
    const sealed::Nonce salt = sealed::fresh_salt(news);
    // Two restores of one snapshot are told apart at the first look, too.
    const std::uint64_t step = 1 + (std::uint64_t{salt[0]} << 8 | salt[1]);
    sealer_.renew({.node = config_.self, .incarnation = above + step, .salt = salt});
    lifetime_.begin(sealer_.session(), now_);
}

}  // namespace motet::transport::udps
