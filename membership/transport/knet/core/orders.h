// What the core of knet's links is told of libknet, and what it wants libknet to do.
#pragma once
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "libs/base/log.h"
#include "membership/transport/knet/core/config.h"
#include "membership/transport/transport.h"

namespace motet::transport::knet {

struct LinkId {
    NodeId peer = 0;
    std::uint8_t link = 0;
    auto operator<=>(const LinkId&) const = default;
};

// One link, as libknet has it. The counters begin anew with the link.
struct Sample {
    static constexpr std::size_t kData = 0, kPing = 1, kPong = 2, kProbe = 3;

    LinkId id;
    bool enabled = false, connected = false;
    bool reachable = false;  // libknet sends frames to the peer, and takes the peer's
    std::uint32_t mtu = 0, overhead = 0;
    std::uint32_t latency_us = 0, latency_min_us = 0, latency_max_us = 0, latency_samples = 0;
    std::uint32_t up_count = 0, down_count = 0;
    std::array<LinkState::Kind, 4> kinds{};
    std::uint32_t frames = 0;  // that libknet has made of the peer's packets, on all links and since its start
};

// What libknet tells only in its log, since the start.
struct Noted {
    struct OfAddress {
        std::uint64_t unauthenticated = 0;
        int send_errno = 0;
    };
    static constexpr std::size_t kOthersMax = 8;

    Rejected rejected;
    std::map<std::string, OfAddress> peers;  // by the addresses of the links
    std::uint64_t unlisted = 0;              // packets that did not authenticate, from other addresses
    std::string last_stranger;
    std::vector<std::string> others;  // lines since the last look that were not understood
};

struct SetPings {
    LinkId id;
    Duration interval, timeout;
    std::uint32_t precision = 0;
};
struct SetRoute {
    NodeId peer = 0;
    KnetConfig::Mode mode = KnetConfig::Mode::passive;
    std::map<std::uint8_t, std::uint8_t> priorities;  // by link
};
// Takes the link away and makes it again, as configured.
struct RenewLink {
    LinkId id;
};
// Switches all links to a node off or on. They stay up meanwhile. Once libknet has noticed that none is on, it has
// forgotten the numbers of that node's packets.
struct SwitchLinks {
    NodeId peer = 0;
    bool on = false;
};
// It also has all paths measured again, unless a measurement is going on.
struct LimitPackets {
    std::uint32_t bytes = 0;  // of an IP packet; 0: as measured
};
// Ends the measurement of a path that is going on. The next one begins by itself.
struct EndMeasurement {};
struct Log {
    log::Level level;
    std::string text;
};
using Order = std::variant<SetPings, SetRoute, RenewLink, SwitchLinks, LimitPackets, EndMeasurement, Log>;

}  // namespace motet::transport::knet
