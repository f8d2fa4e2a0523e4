#include "membership/addresses.h"

#include <algorithm>

#include "libs/base/log.h"
#include "libs/control/control.h"

namespace motet {

// A peer that does not answer may have moved, and its name with it.
void Addresses::follow_names(const MemberLog& members, WitnessContact::Lookup witness, Instant now) {
    Lookups::Links named, up, down;
    for (const config::NodeSettings& node : settings_.nodes)
        for (std::size_t link = 0; link < node.addresses.size() && node.id != settings_.self().id; ++link)
            if (node.by_name(link)) named.emplace_back(node.id, link);
    const std::span<const transport::LinkState> links = transport_.links();
    for (const transport::LinkState& link : links)
        if (!named.empty() && link.connected && !link.one_way) up.emplace_back(link.peer, link.link);
    for (const auto& link : named)  // of a transport that does not watch links
        if (links.empty() && members.joined(link.first)) up.push_back(link);
    // Where no peer answers it may be this node that has moved. Over udp and rdma only a start can follow that.
    const bool can_move = settings_.nodes.size() > 1 && settings_.transport != config::Transport::udp &&
                          settings_.transport != config::Transport::rdma;
    for (std::size_t link = 0; can_move && link < settings_.self().addresses.size(); ++link) {
        const auto carries = [link](const transport::LinkState& state) {
            return state.link == link && state.connected && !state.one_way;
        };
        if (settings_.self().by_name(link) &&
            (links.empty() ? node_.totem().members().size() <= 1 : std::ranges::none_of(links, carries)))
            named.emplace_back(settings_.self().id, link);
    }
    if (witness != WitnessContact::Lookup::no) named.emplace_back(0, 0);
    if (witness == WitnessContact::Lookup::now) lookups_.hurry(now);
    std::ranges::sort(named);
    std::ranges::sort(up);
    std::ranges::set_difference(named, up, std::back_inserter(down));
    if (!lookups_.due(down, now)) return;
    Bytes body;
    Writer out(body);
    for (const auto& [peer, link] : down) {
        out.u32(peer);
        out.u8(static_cast<std::uint8_t>(link));
    }
    control::send(control::kChildFd, control::header_of(control::Type::look_up), body);
}

void Addresses::follow_family(Instant now) {
    const NodeId self = settings_.self().id;
    const std::span<const transport::LinkState> links = transport_.links();
    for (std::size_t link = 0; link < config::kLinksMax; ++link) {
        std::set<NodeId> here{self};
        for (const transport::LinkState& state : link < settings_.self().others.size() ? links : links.first(0))
            if (state.link == link && state.connected) here.insert(state.peer);
        if (links.empty()) here.insert(node_.totem().members().begin(), node_.totem().members().end());
        if (!other_family_.look(settings_, link, here, node_.leases().quorate(), now)) continue;
        const bool to_ipv6 = settings_.self().in_other_family(link).find(':') != std::string::npos;
        MOTET_LOG(notice, "link %zu: the other nodes call this one over %s, so it follows them", link,
                  to_ipv6 ? "IPv6" : "IPv4");
        Bytes body;
        Writer out(body);
        out.u32(self);
        out.u8(static_cast<std::uint8_t>(link | (to_ipv6 ? config::kToIpv6 : config::kToIpv4)));
        control::send(control::kChildFd, control::header_of(control::Type::look_up), body);
    }
}

}  // namespace motet
