// The settings of the transport knet.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/base/time.h"
#include "libs/config/keys.h"
#include "membership/transport/key_holder.h"

namespace motet::transport {

inline constexpr std::size_t kKnetLinksMax = 8;

struct KnetLink {
    std::uint16_t port = 5405;  // of both ends
    std::uint8_t priority = 1;
    Duration ping_interval = milliseconds(750), ping_timeout = milliseconds(1500);
    std::uint32_t ping_precision = "totem.interface.knet_ping_precision"_key.by_default();
    bool operator==(const KnetLink&) const = default;
};

struct KnetNode {
    NodeId id = 0;
    std::array<std::string, kKnetLinksMax> addresses;  // numeric, by link; empty: not on this link
    bool operator==(const KnetNode&) const = default;
};

struct KnetConfig {
    enum class Mode : std::uint8_t { passive, active, rr };
    NodeId self = 0;
    std::vector<KnetNode> nodes;  // this node included
    std::array<KnetLink, kKnetLinksMax> links;
    Mode mode = Mode::passive;
    Crypto crypto;
    bool block_unlisted = true;
    bool beside_udps = false;
    std::uint8_t dscp = 0;  // mark of all packets; 0: none
    std::uint32_t pmtud_interval_s = "totem.knet_pmtud_interval"_key.by_default(), mtu = 0;
    std::string compression_model = "none";
    std::uint32_t compression_threshold = 0;
    std::int32_t compression_level = 0;
    // Runs what starts threads so that they have no privileges. Empty: libknet's threads keep those of the process.
    std::function<Status(const std::function<void()>& start)> start_threads;

    // In all that a reload can change, but for the encryption.
    bool same_links(const KnetConfig& other) const {
        const auto of = [](const KnetConfig& c) {
            return std::tie(c.nodes, c.links, c.mode, c.block_unlisted, c.dscp, c.pmtud_interval_s, c.mtu);
        };
        return of(*this) == of(other);
    }
    // Null: not in the list.
    const KnetNode* find(NodeId id) const {
        for (const KnetNode& node : nodes)
            if (node.id == id) return &node;
        return nullptr;
    }
    // libknet's link outlasts every change but one of these.
    struct Ends {
        std::string own, peer;
        std::uint16_t port = 0;
        bool operator==(const Ends&) const = default;
    };
    // None: there is no such link.
    std::optional<Ends> ends(NodeId id, std::uint8_t n) const {
        const KnetNode *own = find(self), *peer = find(id);
        if (own == nullptr || peer == nullptr || own->addresses[n].empty() || peer->addresses[n].empty())
            return std::nullopt;
        return Ends{own->addresses[n], peer->addresses[n], links[n].port};
    }
    // Whether it is the only link to this listed node, and stays in use while it is reported as down.
    bool keeps_link(NodeId id) const {
        return std::ranges::count_if(find(id)->addresses, [](const std::string& address) { return !address.empty(); }) == 1;
    }
};

}  // namespace motet::transport
