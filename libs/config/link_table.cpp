#include "libs/config/link_table.h"

#include <arpa/inet.h>

#include "libs/config/address.h"

namespace motet::config {
namespace {

// An IPv6 address can be written in many ways, and another spelling is no other link.
std::string normal_form(const std::string& text) {
    const std::optional<Address> address = parse_address(text);
    std::array<char, INET6_ADDRSTRLEN> written{};
    if (address && address->ipv6 && inet_ntop(AF_INET6, address->bytes.data(), written.data(), written.size()) != nullptr)
        return written.data();
    return text.substr(0, LinkTable::kAddressMax);
}

}  // namespace

LinkTable LinkTable::of(const TotemSettings& settings) {
    const bool several = settings.transport == Transport::knet || settings.transport == Transport::udps;
    const std::size_t links = several ? kLinksMax : settings.transport == Transport::rdma ? kRdmaLinksMax : 1;
    LinkTable table;
    for (const NodeSettings& node : settings.nodes) {
        Addresses& addresses = table.nodes[node.id];
        for (std::size_t link = 0; link < std::min(links, node.addresses.size()); ++link)
            addresses.at(link) = normal_form(node.addresses[link]);
    }
    for (std::size_t link = 0; link < links; ++link)
        table.ports.at(link) = several ? settings.knet.links[link].port : settings.link0.port;
    if (settings.transport == Transport::knet) table.fixed_packet = settings.knet.mtu;
    if (!several) table.fixed_packet = settings.netmtu;
    return table;
}

std::string LinkTable::address(NodeId node, std::size_t link) const {
    const auto found = nodes.find(node);
    return found == nodes.end() ? std::string() : found->second.at(link);
}

bool LinkTable::loses_link_in(const LinkTable& next) const {
    for (const auto& [node, addresses] : nodes)
        for (std::size_t link = 0; link < kLinksMax && next.nodes.contains(node); ++link)
            if (parse_address(addresses.at(link)) && addresses.at(link) != next.address(node, link)) return true;
    return false;
}

std::string LinkTable::encoded() const {
    Bytes bytes;
    Writer out(bytes);
    for (const std::uint16_t port : ports) out.u16(port);
    out.u32(fixed_packet);
    out.u32(static_cast<std::uint32_t>(nodes.size()));
    for (const auto& [node, addresses] : nodes) {
        out.u32(node);
        for (const std::string& address : addresses) {
            out.u8(static_cast<std::uint8_t>(address.size()));
            out.bytes(as_bytes(address));
        }
    }
    return std::string(as_text(bytes));
}

std::optional<LinkTable> LinkTable::decode(Reader& in) {
    LinkTable table;
    for (std::uint16_t& port : table.ports) port = in.u16();
    table.fixed_packet = in.u32();
    const std::uint32_t count = in.u32();
    if (count > kNodesMax) return std::nullopt;
    for (std::uint32_t i = 0; i < count && in.ok(); ++i)
        for (std::string& address : table.nodes[in.u32()]) address = as_text(in.bytes(in.u8()));
    return in.ok() ? std::optional(std::move(table)) : std::nullopt;
}

}  // namespace motet::config
