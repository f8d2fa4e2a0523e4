// What udps says besides Totem's frames: pings with their answers, and the front of a part of a long frame. It stands,
// big-endian, inside of sealed datagrams. Pure.
#pragma once
#include <array>
#include <cstdint>
#include <optional>

#include "libs/base/bytes.h"
#include "libs/seal/protocol.h"
#include "membership/transport/sealed/session.h"

namespace motet::transport::udps {

inline constexpr sealed::Protocol kProtocol{.magic = "MTUS",
                                            .question = "MTUQ",
                                            .answer = "MTUA",
                                            .classes = 4,
                                            .key_info = "motet-udps-1",
                                            .key_id_info = "motet-udps-key-id-1",
                                            .greeting_info = "motet-udps-greeting-1"};

using sealed::Opener;
using sealed::Sealer;
using sealed::Session;

inline constexpr std::size_t kLinksMax = 8;
// The stream of frames, over whatever links they go; those of pings have their link's number.
inline constexpr std::size_t kFrames = kLinksMax;
static_assert(kFrames < sealed::kStreams);
inline constexpr std::size_t kDatagramMax = 65000;  // payload of UDP: what one segmented send may carry altogether
inline constexpr std::size_t kFrameMax = 65536;     // of Totem

// 0 answer (0 or 1)   1 link   2 size of the datagram   4 number   8 padding, or in a small ping a sealed::Receipt
struct Ping {
    bool answer = false;
    std::uint8_t link = 0;
    std::uint16_t size = 0;  // of the whole ping; an answer is short and repeats it
    std::uint32_t number = 0;
};
inline constexpr std::size_t kPingSize = 8;
std::array<std::uint8_t, kPingSize> encode(const Ping& ping);
std::optional<Ping> decode_ping(ByteView payload);

// 0 bytes of the whole frame   4 number of this part   6 bytes in every part but the last   8 the part. Counters of one
// frame's parts follow each other.
struct Part {
    std::uint32_t total = 0;
    std::uint16_t index = 0, piece = 0;
    std::size_t offset() const { return std::size_t{index} * piece; }
};
inline constexpr std::size_t kPartSize = 8;
std::array<std::uint8_t, kPartSize> encode(const Part& part);
// Nothing: its numbers do not fit each other or what follows them.
std::optional<Part> decode_part(ByteView payload);

}  // namespace motet::transport::udps
