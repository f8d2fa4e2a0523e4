// What the core of udps needs of a network: datagrams out in bursts, datagrams in with their sender's place. sockets.cpp
// does it with UDP sockets; tests with a network of their own.
#pragma once
#include <cstdint>
#include <functional>
#include <span>

#include "libs/base/bytes.h"
#include "membership/transport/transport.h"

namespace motet::transport::udps {

// Datagrams of equal size, but for a smaller last one, that lie behind each other; for one peer over one link.
struct Burst {
    std::uint32_t offset = 0, length = 0, segment = 0;  // segment: of each datagram
    std::uint32_t peer = 0;                             // its place in the configuration's list
    std::uint8_t link = 0;
    int failed = 0;  // set by send(): errno, 0 if it has left
};

struct Arrived {
    static constexpr std::uint32_t kStranger = UINT32_MAX;  // another address than that of any peer on this link
    std::uint32_t peer = kStranger;
    std::uint8_t link = 0;
    std::span<std::uint8_t> bytes;  // may be changed
};

class Network {
public:
    virtual ~Network() = default;
    virtual void send(ByteView arena, std::span<Burst> bursts) = 0;
    // A bounded batch.
    virtual Received receive(const std::function<void(const Arrived&)>& handler) = 0;
};

}  // namespace motet::transport::udps
