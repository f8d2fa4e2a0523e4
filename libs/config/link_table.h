// The addresses and ports of all links of a configuration: what a reload has to try before it takes a link away. Pure.
#pragma once
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "libs/base/bytes.h"
#include "libs/config/totem_settings.h"

namespace motet::config {

struct LinkTable {
    // By link: numeric, or a host name that does not resolve. Empty: the node is not on this link.
    using Addresses = std::array<std::string, kLinksMax>;
    static constexpr std::size_t kAddressMax = 255;  // bytes; a longer name is cut
    static constexpr std::size_t kEncodedMax = 64 + kNodesMax * (sizeof(NodeId) + kLinksMax * (1 + kAddressMax));

    std::map<NodeId, Addresses> nodes;
    std::array<std::uint16_t, kLinksMax> ports{};
    std::uint32_t fixed_packet = 0;  // bytes of the IP packets that are sent whatever the path carries; 0: it is measured

    static LinkTable of(const TotemSettings& settings);
    // Empty if the node is not listed.
    std::string address(NodeId node, std::size_t link) const;
    // Whether a node that stays in the list has lost an address, or has another one.
    bool loses_link_in(const LinkTable& next) const;

    std::string encoded() const;
    static std::optional<LinkTable> decode(Reader& in);
    friend bool operator==(const LinkTable&, const LinkTable&) = default;
};

}  // namespace motet::config
