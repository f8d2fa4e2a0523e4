// Many datagrams for one destination in one system call (UDP_SEGMENT), and in one read (UDP_GRO). On the wire they are as
// ever.
#pragma once
#include <sys/socket.h>

#include <cstdint>
#include <span>

#include "libs/base/bytes.h"
#include "libs/net/address.h"
#include "membership/transport/transport.h"

namespace motet::transport {

// Datagrams that lie behind each other, all of `segment` bytes but for a smaller last one.
struct Run {
    static constexpr std::size_t kSegmentsMax = 64, kBytesMax = 65000;  // as the kernel has it
    ByteView bytes;
    std::uint32_t segment = 0;
    const Address* to = nullptr;
    int failed = 0;  // set by send(): errno, 0 if all have left

    // Whether so many bytes of such datagrams can take one more.
    static bool takes(std::size_t bytes, std::size_t segment, std::size_t next) {
        return bytes % segment == 0 && next <= segment && bytes / segment < kSegmentsMax && bytes + next <= kBytesMax;
    }
};

// For one socket. What cannot be sent is lost.
class RunSender {
public:
    void send(int socket, std::span<Run> runs, Counters& counters);

private:
    std::size_t send_some(int socket, std::span<Run> runs, Counters& counters);

    std::uint32_t segment_max_ = UINT32_MAX;  // larger ones leave one by one: the device has refused to make them
};

// The size of each datagram in what one read has brought.
std::size_t segment_of(mmsghdr& received);

}  // namespace motet::transport
