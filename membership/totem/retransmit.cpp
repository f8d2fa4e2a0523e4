// Repair of losses: frames that somebody misses, and among Motet nodes the token and the hold cancel.
#include <algorithm>

#include "libs/wire/hold_cancel.h"
#include "membership/totem/core.h"

namespace motet::totem {

// Requests wait some visits because on many networks the token overtakes the frames it counts; one rotation is enough for that.
std::uint32_t Core::miss_count() const {
    return repairs() && config_.quick_requests ? 2 : config_.miss_count_const;
}

std::uint32_t Core::answer_requests(wire::Token& token, SortQueue& store, std::uint32_t allowed) {
    std::uint32_t sent = 0;
    for (std::size_t i = 0; i < token.retransmit.size() && sent < allowed && byte_room() > 0;) {
        const wire::RetransmitItem& item = token.retransmit[i];
        const Frame* frame = item.ring == ring_ ? store.find(item.seq) : nullptr;
        if (frame == nullptr || !store.answers(item.seq)) {
            ++i;  // another member may have it
            continue;
        }
        congestion_.sent(frame->size, true, now_);
        repeat(*frame, store.answered(item.seq));
        token.retransmit.erase(i);
        ++sent;
    }
    return sent;
}

// The first repeat is whole, since most losses are rare. So is every fourth, for members that know no pieces.
// A queue that is too short drops the end of each burst, so each repeat begins with another piece.
void Core::repeat(const Frame& frame, std::uint32_t repeats) {
    const std::size_t room = Piece::room(packet_);
    if (!among_motet_ || room == 0 || frame.size <= packet_ || repeats % 4 == 1) return out_->multicast_to(memb_now(), frame.bytes());
    Piece piece{.sender = config_.self, .ring = ring_, .seq = frame.seq, .total = frame.size, .offset = 0, .bytes = {}};
    constexpr std::uint32_t kGoldenSection = 0x9E3779B9;    // of 2^32: its multiples spread evenly
    const std::size_t count = (frame.size + room - 1) / room, first = std::uint64_t{repeats * kGoldenSection} * count >> 32;
    for (std::size_t i = 0; i < count; ++i) {
        piece.offset = static_cast<std::uint32_t>((first + i) % count * room);
        piece.bytes = frame.bytes().subspan(piece.offset, std::min<std::size_t>(room, frame.size - piece.offset));
        scratch_.clear();
        encode_piece(piece, scratch_);
        out_->multicast_to(memb_now(), scratch_);
    }
}

void Core::on_piece(const Piece& piece) {
    if (!listed(piece.sender)) return;
    const SortQueue& store = state_ == State::recovery ? recovery_ : regular_;
    if (piece.ring != ring_ || !store.covers(piece.seq)) return;
    if (piece.offset == 0) congestion_.received(piece.sender, piece.total, true, now_);
    if (store.find(piece.seq) != nullptr) return;
    if (const std::optional<Bytes> whole = pieces_.add(piece)) on_mcast(*whole);
}

std::uint32_t Core::request_missing(wire::Token& token, SortQueue& store) {
    std::uint32_t added = 0;
    const auto asked_for = [&](std::uint32_t seq) {
        return std::any_of(token.retransmit.begin(), token.retransmit.end(),
                           [seq](const wire::RetransmitItem& item) { return item.seq == seq; });
    };
    if (!wire::seq_lt(my_aru_, token.seq)) return 0;
    for (std::uint32_t seq = my_aru_ + 1; seq != token.seq + 1; ++seq) {
        if (token.retransmit.full() || !store.covers(seq)) break;
        if (store.find(seq) != nullptr) continue;
        if (store.count_miss(seq) < miss_count() || asked_for(seq)) continue;
        token.retransmit.push({ring_, seq});
        ++added;
    }
    return added;
}

bool Core::needs_token() const { return unconfirmed_ || !normal_queue_.empty() || my_aru_ != high_seq_ || safe_pending(); }

void Core::token_left() {
    rotation_timer_.left(now_, unconfirmed_ || !rest_.is_idle());
    await_token();
}

// A node that needs nothing of a token that may rest sets no timer, so an idle ring stays idle.
void Core::await_token() {
    if (repairs() && (!rest_.is_idle() || needs_token())) restart(Timer::repair, std::min(rotation_timer_.timeout(), config_.token_retransmit));
}

// Nobody knows on which hop it was lost, or whether a cancel was. So all are asked.
void Core::token_overdue() {
    if (!repairs() || rest_.is_here()) return;
    if (needs_token()) return send_hold_cancel(true);
    doubt_over();
}

void Core::send_hold_cancel(bool overdue) {
    wire::HoldCancel cancel;
    cancel.header.nodeid = config_.self;
    cancel.header.encapsulated = overdue ? wire::kOverdue : 0;
    cancel.ring = ring_;
    scratch_.clear();
    wire::encode_hold_cancel(cancel, scratch_);
    ++counters_.token_hold_cancels;
    multicast_and_loop_back(scratch_);
    await_token();
}

void Core::repeat_token(Instant now, Output& out) {
    begin(now, out);
    if (!repairs() || rest_.is_here()) return;
    rotation_timer_.may_rest();
    ++counters_.tokens_retransmitted;
    send_kept_token();
    if (needs_token()) send_hold_cancel(true);
}

}  // namespace motet::totem
