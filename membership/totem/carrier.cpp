#include "membership/totem/carrier.h"

#include "libs/base/assert.h"

namespace motet::totem {
namespace {

constexpr RingId kCarrierTag{0x4D524C31, 0};  // no ring has the sequence 0

}  // namespace

std::optional<Carrier> decode_carrier(ByteView frame) {
    if (frame.size() <= Carrier::kFront) return std::nullopt;
    auto [header, in, why] = wire::open_frame(frame, wire::FrameType::hold_cancel);
    if (why != wire::Malformed::none || wire::read_ring_id(in) != kCarrierTag) return std::nullopt;
    Carrier carrier;
    carrier.sender = header.nodeid;
    const bool token_follows = in.u8() != 0;
    if (const std::uint32_t token_seq = in.u32(); token_follows) carrier.token_seq = token_seq;
    while (in.remaining() != 0) {
        const std::size_t size = in.u16();
        carrier.frames.push_back(in.bytes(size));
        if (!in.ok() || size < wire::kMcastHeaderSize) return std::nullopt;
    }
    return carrier;
}

void CarrierWriter::add(ByteView frame) {
    MOTET_ASSERT(frame.size() <= room(wire::kFrameMax));
    Writer out(bytes_);
    out.u16(static_cast<std::uint16_t>(frame.size()));
    out.bytes(frame);
}

ByteView CarrierWriter::finish(NodeId sender, std::optional<std::uint32_t> token_seq) {
    front_.clear();
    wire::encode_header({.type = wire::FrameType::hold_cancel, .nodeid = sender}, front_);
    Writer out(front_);
    wire::write_ring_id(out, kCarrierTag);
    out.u8(token_seq ? 1 : 0);
    out.u32(token_seq.value_or(0));
    std::ranges::copy(front_, bytes_.begin());
    return bytes_;
}

}  // namespace motet::totem
