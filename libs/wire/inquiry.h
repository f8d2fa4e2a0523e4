// The frame in which motet-admin asks that of another member what it knows, or answers; admin/inquiry.h has its contents.
// Like a heartbeat it is a hold cancel of a ring that cannot exist.
#pragma once
#include <optional>

#include "libs/wire/header.h"

namespace motet::wire {

inline constexpr std::size_t kInquiryMax = 1100;  // bytes of contents
inline constexpr RingId kInquiryTag{0x4D494E31, 0};

struct Inquiry {
    NodeId from = 0;
    ByteView contents;
};

// None: it is another frame. This is asked of every frame.
inline std::optional<Inquiry> decode_inquiry(ByteView frame) {
    if (frame.size() < kHeaderSize || frame[kTypeAt] != static_cast<std::uint8_t>(FrameType::hold_cancel))
        return std::nullopt;
    auto [header, in, why] = open_frame(frame, FrameType::hold_cancel);
    if (why != Malformed::none || read_ring_id(in) != kInquiryTag || !in.ok()) return std::nullopt;
    return Inquiry{header.nodeid, in.rest()};
}

// Appends.
inline void encode_inquiry(const Inquiry& inquiry, Bytes& out) {
    encode_header({.type = FrameType::hold_cancel, .nodeid = inquiry.from}, out);
    Writer writer(out);
    write_ring_id(writer, kInquiryTag);
    writer.bytes(inquiry.contents);
}

}  // namespace motet::wire
