#include "membership/totem/pieces.h"

#include <algorithm>
#include <utility>

#include "libs/wire/seq.h"

namespace motet::totem {
namespace {

constexpr RingId kPieceTag{0x4D504331, 0};  // no ring has the sequence 0

std::size_t grains(std::size_t bytes) { return (bytes + Piece::kGrain - 1) / Piece::kGrain; }

}  // namespace

void encode_piece(const Piece& piece, Bytes& out) {
    wire::encode_header({.type = wire::FrameType::hold_cancel, .nodeid = piece.sender}, out);
    Writer to(out);
    wire::write_ring_id(to, kPieceTag);
    wire::write_ring_id(to, piece.ring);
    to.u32(piece.seq);
    to.u32(piece.total);
    to.u32(piece.offset);
    out.insert(out.end(), piece.bytes.begin(), piece.bytes.end());
}

std::optional<Piece> decode_piece(ByteView frame) {
    if (frame.size() <= Piece::kFront) return std::nullopt;
    auto [header, in, why] = wire::open_frame(frame, wire::FrameType::hold_cancel);
    if (why != wire::Malformed::none || wire::read_ring_id(in) != kPieceTag) return std::nullopt;
    Piece piece;
    piece.sender = header.nodeid;
    piece.ring = wire::read_ring_id(in);
    piece.seq = in.u32();
    piece.total = in.u32();
    piece.offset = in.u32();
    piece.bytes = frame.subspan(Piece::kFront);
    const std::size_t end = piece.offset + piece.bytes.size();
    if (piece.total > wire::kFrameMax || end > piece.total) return std::nullopt;
    if (piece.offset % Piece::kGrain != 0 || (end % Piece::kGrain != 0 && end != piece.total)) return std::nullopt;
    return piece;
}

std::optional<Bytes> Pieces::add(const Piece& piece) {
    if (std::exchange(ring_, piece.ring) != piece.ring) frames_.clear();
    auto at = std::ranges::find_if(frames_, [&](const Partial& each) { return !wire::seq_lt(each.seq, piece.seq); });
    if (at == frames_.end() && frames_.size() == kFramesMax) return std::nullopt;
    if (at == frames_.end() || at->seq != piece.seq) {
        at = frames_.insert(at, {piece.seq, Bytes(piece.total), std::vector<bool>(grains(piece.total))});
        if (frames_.size() > kFramesMax) frames_.pop_back();
    }
    if (at->bytes.size() != piece.total) return std::nullopt;
    std::ranges::copy(piece.bytes, at->bytes.begin() + piece.offset);
    for (std::size_t i = 0; i < grains(piece.bytes.size()); ++i) at->got[piece.offset / Piece::kGrain + i] = true;
    if (std::find(at->got.begin(), at->got.end(), false) != at->got.end()) return std::nullopt;
    Bytes whole = std::move(at->bytes);
    frames_.erase(at);
    return whole;
}

void Pieces::forget(std::uint32_t seq) {
    std::erase_if(frames_, [seq](const Partial& each) { return each.seq == seq; });
}

}  // namespace motet::totem
