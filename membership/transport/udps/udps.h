// Totem over sealed UDP, for rings of Motet nodes: every frame is encrypted and authenticated once, with AES-256-GCM, and
// sent to all; up to eight links to each peer, with failover; datagrams as large as every path carries. No threads: a timer
// among the descriptors wakes the process when a ping or a greeting is due.
#pragma once
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "libs/base/result.h"
#include "membership/transport/key.h"
#include "membership/transport/transport.h"
#include "membership/transport/udps/core.h"

namespace motet::transport {

struct UdpsConfig {
    struct Node {
        NodeId id = 0;
        std::array<std::string, udps::kLinksMax> addresses;  // numeric, by link; empty: not on this link
    };
    struct Link {
        std::uint16_t port = 5405;  // of both ends
        std::uint8_t priority = 1, pong_count = 2;
        Duration ping_interval = milliseconds(750), ping_timeout = milliseconds(1500);
    };
    NodeId self = 0;
    std::string cluster_name;
    std::vector<Node> nodes;  // this node included
    std::array<Link, udps::kLinksMax> links;
    udps::Mode mode = udps::Mode::passive;
    std::uint32_t mtu = 0;              // of IP packets, bytes; 0: as measured
    std::uint32_t mtu_interval_s = 30;  // how often a larger one is looked for
    std::uint8_t dscp = 0;
    bool block_unlisted = true;
    bool beside_knet = false;
    std::string state_dir;  // where the last incarnation is kept
};

// Opens sockets and takes this session's incarnation; needs the file system. Errors name what failed and the remedy. What
// could not be had but is not needed is appended to `missing`.
Result<std::unique_ptr<Transport>> open_udps(const UdpsConfig& config, const Key& key, std::vector<std::string>& missing);

}  // namespace motet::transport
