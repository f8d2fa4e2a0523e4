// The datagrams of a trial of links, without their authentication. Pure.
//
// Big-endian:  0 "MTLT"   4 answer (0 or 1)   5 link   6 two zero bytes   8 from   12 to   16 trial   24 nonce
// 32 number   36 size. The tag follows, and then zeros up to the size of a large probe.
#pragma once
#include <array>
#include <cstdint>
#include <optional>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"

namespace motet::trial {

struct Probe {
    bool answer = false;
    std::uint8_t link = 0;
    NodeId from = 0, to = 0;
    std::uint64_t trial = 0;  // the same on all nodes that take part
    // An answer repeats the rest.
    std::uint64_t nonce = 0;  // of the node that asks, so that no recorded answer counts
    std::uint32_t number = 0;
    std::uint32_t size = 0;  // of the whole datagram that asks; 0: as small as it can be
    friend bool operator==(const Probe&, const Probe&) = default;
};

inline constexpr std::size_t kProbeSize = 40;
std::array<std::uint8_t, kProbeSize> encode(const Probe& probe);
std::optional<Probe> decode_probe(ByteView datagram);

}  // namespace motet::trial
