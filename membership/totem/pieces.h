// Long frames that are repeated in pieces of one packet each. A frame of 40 packets arrives whole once in 700 tries where
// 15 % are lost; the pieces of all tries add up, from whichever member they come.
//
// Like a heartbeat, a piece is a hold cancel of a ring that cannot exist, which Corosync drops. Behind
// that: the frame's ring, its number, its size and the piece's offset in it, and then the bytes.
#pragma once
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/wire/header.h"

namespace motet::totem {

struct Piece {
    // Members may have packets of different sizes, so pieces begin and end at multiples of this, or at the frame's end.
    static constexpr std::size_t kGrain = 64;
    static constexpr std::size_t kFront = wire::kHeaderSize + 2 * wire::kRingIdSize + 3 * sizeof(std::uint32_t);
    // Bytes of the frame in a piece that fits into such a packet.
    static constexpr std::size_t room(std::size_t packet) {
        return packet < kFront ? 0 : (packet - kFront) / kGrain * kGrain;
    }

    NodeId sender = 0;
    RingId ring;
    std::uint32_t seq = 0, total = 0, offset = 0;
    ByteView bytes;
};

// Appends.
void encode_piece(const Piece& piece, Bytes& out);
// Nothing: it is another frame, or its numbers do not fit each other.
std::optional<Piece> decode_piece(ByteView frame);

// The frames of one ring of which some pieces have come.
class Pieces {
public:
    // More than a token can ask for. Beyond it the highest number gives way, so that the lowest gets finished.
    static constexpr std::size_t kFramesMax = 32;

    // The whole frame, if this was its last missing piece.
    std::optional<Bytes> add(const Piece& piece);
    void forget(std::uint32_t seq);

private:
    struct Partial {
        std::uint32_t seq = 0;
        Bytes bytes;
        std::vector<bool> got;  // for each grain
    };
    RingId ring_;
    std::vector<Partial> frames_;  // in the order of their numbers
};

}  // namespace motet::totem
