#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {
namespace {

template <class T>
void put(std::span<std::uint8_t> out, std::size_t offset, T value) {
    store_at(out, offset, big_endian(value));
}

}  // namespace

std::array<std::uint8_t, kPingSize> encode(const Ping& ping) {
    std::array<std::uint8_t, kPingSize> out{};
    out[0] = ping.answer ? 1 : 0;
    out[1] = ping.link;
    put(out, 2, ping.size);
    put(out, 4, ping.number);
    return out;
}

std::optional<Ping> decode_ping(ByteView payload) {
    Reader in(payload, kSwapBigEndian);
    const std::uint8_t answer = in.u8();
    Ping ping{.answer = answer == 1, .link = in.u8()};
    ping.size = in.u16();
    ping.number = in.u32();
    if (!in.ok() || answer > 1 || ping.link >= kLinksMax) return std::nullopt;
    return ping;
}

std::array<std::uint8_t, kPartSize> encode(const Part& part) {
    std::array<std::uint8_t, kPartSize> out{};
    put(out, 0, part.total);
    put(out, 4, part.index);
    put(out, 6, part.piece);
    return out;
}

std::optional<Part> decode_part(ByteView payload) {
    Reader in(payload, kSwapBigEndian);
    Part part{.total = in.u32()};
    part.index = in.u16();
    part.piece = in.u16();
    if (!in.ok() || part.total > kFrameMax || part.piece == 0 || part.offset() >= part.total) return std::nullopt;
    const std::size_t rest = part.total - part.offset();
    if (in.remaining() != std::min<std::size_t>(rest, part.piece)) return std::nullopt;
    return part;
}

}  // namespace motet::transport::udps
