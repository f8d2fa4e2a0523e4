// A machine that is restored with its memory goes on with counters that it has used already. It cannot see that by itself,
// so it begins a new session when a peer has had more from it than it has sent, or when no peer is left who could say so.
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
              "udps: node %u has had datagrams of this node that it has not sent yet: was this machine restored from a "
              "snapshot? It goes on under new keys",
              peer.id);
    renew(receipt->incarnation);
}

// A witness answers our pings, and its session is not new: had our counters gone back, it would drop them as replayed.
// Peers that send no receipts, or have all been restarted meanwhile, show a restore in no other way.
void Core::look_for_witness() {
    bool heard = false, up = false, witness = false;
    Duration patience{};
    for (const auto& peer : peers_)
        for (std::uint8_t n = 0; n < kLinksMax; ++n) {
            if (!peer->links[n]) continue;
            patience = std::max(patience, config_.links[n].path.timeout);
            heard |= peer->heard != Instant{} && now_ - peer->heard <= config_.links[n].path.timeout;
            if (!peer->links[n]->path.up()) continue;
            up = true;
            witness |= peer->learnt - began_ <= kYoung || now_ - peer->learnt >= kYoung;
        }
    if (up || !heard) unanswered_since_ = now_;
    if (witness || now_ - began_ < kYoung || (!up && now_ - unanswered_since_ <= patience)) return;
    MOTET_LOG(info, "udps: %s; this node goes on under new keys",
              up ? "all peers that answer have new sessions" : "peers are heard, but none answers");
    renew(sealer_.session().incarnation);
}

void Core::renew(std::uint64_t above) {
    auto news = static_cast<std::uint64_t>(now_.ns);
    for (const auto& peer : peers_) {
        for (std::size_t stream = 0; stream < sealed::kStreams; ++stream) news = news * 31 + peer->opener.highest(stream);
        // Our windows may be as old as our counters were.
        peer->stale = true;
        peer->answered = {};
        peer->nonce_at = {};
        ask_soon(*peer);
    }
    const sealed::Nonce salt = sealed::fresh_salt(news);
    // Two restores of one snapshot are told apart at the first look, too.
    const std::uint64_t step = 1 + (std::uint64_t{salt[0]} << 8 | salt[1]);
    sealer_.renew({.node = config_.self, .incarnation = above + step, .salt = salt});
    began_ = unanswered_since_ = now_;
}

}  // namespace motet::transport::udps
