// The network of udps: one UDP socket per link, bound to the node's own address there. A burst leaves as one segmented send
// (UDP_SEGMENT) and may arrive as one read (UDP_GRO). Datagrams are never cut by the kernel: which size a path takes is
// measured.
#pragma once
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "libs/net/address.h"
#include "membership/transport/common/segments.h"
#include "membership/transport/udps/network.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {

struct SocketsConfig {
    struct Node {
        NodeId id = 0;
        std::array<std::string, kLinksMax> addresses;  // numeric; empty: not on this link
    };
    Node self;
    std::vector<Node> peers;                       // in the core's order
    std::array<std::uint16_t, kLinksMax> ports{};  // of both ends
    std::uint8_t dscp = 0;
    bool only_listed = true;  // the kernel drops what comes from other addresses
};

class Sockets final : public Network {
public:
    Sockets();
    ~Sockets() override;
    Sockets(const Sockets&) = delete;
    Sockets& operator=(const Sockets&) = delete;

    // Also while it runs: sockets whose address and port stay are kept. After an error everything is as it was. `missing`:
    // what could not be had, but is not needed.
    Status open(const SocketsConfig& config, std::vector<std::string>* missing);

    void send(ByteView arena, std::span<Burst> bursts) override;
    Received receive(const std::function<void(const Arrived&)>& handler) override;

    std::vector<int> descriptors() const;
    const Counters& counters() const { return counters_; }
    std::uint64_t dropped_in_kernel() const;

private:
    struct Link {
        int fd = -1;
        Address own;
        std::vector<Address> peers;  // by place; length 0: not on this link
        std::uint32_t last = 0;      // who sent last
        RunSender sender;
    };
    Received receive_from(std::uint8_t link, const std::function<void(const Arrived&)>& handler);
    std::uint32_t place_of(Link& link, const sockaddr_storage& from, socklen_t length) const;

    std::array<Link, kLinksMax> links_;
    std::uint8_t busiest_ = 0;
    std::vector<std::uint8_t> receive_;
    std::vector<int> guarded_;
    std::vector<Run> runs_;
    Counters counters_;
};

}  // namespace motet::transport::udps
