#include "membership/trial/probe.h"

#include <algorithm>

namespace motet::trial {
namespace {

constexpr std::uint32_t kMagic = 0x4D544C54;

}  // namespace

std::array<std::uint8_t, kProbeSize> encode(const Probe& probe) {
    std::array<std::uint8_t, kProbeSize> out{};
    std::size_t at = 0;
    const auto put = [&](std::uint64_t value, std::size_t bytes) {
        while (bytes-- > 0) out.at(at++) = static_cast<std::uint8_t>(value >> (8 * bytes));
    };
    put(kMagic, 4);
    put(probe.answer ? 1 : 0, 1);
    put(probe.link, 1);
    put(0, 2);
    put(probe.from, 4);
    put(probe.to, 4);
    put(probe.trial, 8);
    put(probe.nonce, 8);
    put(probe.number, 4);
    put(probe.size, 4);
    return out;
}

std::optional<Probe> decode_probe(ByteView datagram) {
    Reader in(datagram, kSwapBigEndian);
    const std::uint32_t magic = in.u32();
    Probe probe;
    probe.answer = in.u8() != 0;
    probe.link = in.u8();
    in.skip(2);
    probe.from = in.u32();
    probe.to = in.u32();
    probe.trial = in.u64();
    probe.nonce = in.u64();
    probe.number = in.u32();
    probe.size = in.u32();
    const bool whole = probe.answer || probe.size == 0 || probe.size == datagram.size();
    return in.ok() && magic == kMagic && whole ? std::optional(probe) : std::nullopt;
}

}  // namespace motet::trial
