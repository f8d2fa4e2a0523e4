#include "membership/addresses/addresses.h"

#include <algorithm>

#include "libs/base/log.h"
#include "libs/control/control.h"
#include "libs/net/address.h"

namespace motet {
namespace {

bool machine_has(const std::string& text) {
    const Result<transport::Address> address = transport::parse_address(text, 0);
    const UniqueFd socket(address ? ::socket(address->family(), SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1);
    return socket && ::bind(socket.get(), address->get(), address->length) == 0;
}

}  // namespace

// This node's own address on a link carries if that of any peer does.
std::set<Addresses::Link> Addresses::carrying(const node::MemberLog& members) const {
    const NodeId self = settings_.self().id;
    std::set<Link> up;
    for (const transport::LinkState& link : transport_.links())
        if (link.connected && !link.one_way) up.insert({{link.peer, link.link}, {self, link.link}});
    for (const config::NodeSettings& node : settings_.nodes)  // of a transport that does not watch links
        if (transport_.links().empty() && node.id != self && members.joined(node.id)) up.insert({{node.id, 0}, {self, 0}});
    return up;
}

// A member that no link reaches keeps its addresses, since the outage may end at any moment. `moved`: there is a sign that
// a machine has really changed its address. Then they are kept only for as long as Patience needs.
bool Addresses::is_needed(NodeId node, const std::set<Link>& up, bool moved, Instant now) const {
    return std::ranges::any_of(node_.heartbeats().peers(), [&](const auto& each) {
        const auto& [id, peer] = each;
        if (!peer.member || (id != node && node != settings_.self().id)) return false;
        return std::ranges::count(up, id, &Link::first) == 0 &&
               !(moved && peer.link.troubled_since() < now - settings_.token);
    });
}

// Another link reaches a peer that this one does not.
bool Addresses::leaves_behind(std::size_t link, const std::set<Link>& up) const {
    return std::ranges::any_of(up, [&](const Link& other) { return !up.contains({other.first, link}); });
}

// Returns the requests for other addresses on this link, and adds the names that are down on it.
Bytes Addresses::choose(std::size_t link, const std::set<Link>& up, Lookups::Links& down, Instant now) {
    const config::NodeSettings& self = settings_.self();
    const Named& own = named_[{self.id, link}];
    const bool may_move = own.choice.has_two(), has_old = may_move && machine_has(own.choice.carried());
    // A minority that has met in a new network would stay there, and never meet the others in the old one.
    const bool unproved =
        has_old && own.choice.carried() != self.addresses[link] && (!node_.leases().quorate() || leaves_behind(link, up));
    // Over udp and rdma only a start can change the own address.
    const bool can_move = settings_.nodes.size() > 1 && settings_.transport != config::Transport::udp &&
                          settings_.transport != config::Transport::rdma;
    Bytes body;
    Writer out(body);
    for (const config::NodeSettings& node : settings_.nodes) {
        if (!node.by_name(link) || (node.id == self.id && !can_move)) continue;
        Named& named = named_[{node.id, link}];
        const bool carries = up.contains({node.id, link}) && !unproved;
        named.down_since = carries ? kNever : std::min(named.down_since, now);
        if (!carries) down.emplace_back(node.id, link);
        // The socket's filter counts what comes from an address that is not listed.
        const bool moved =
            !carries && ((may_move && !has_old) || (named.choice.has_two() && transport_.rejected().in_kernel > refused_));
        const bool needed = !carries && !unproved && is_needed(node.id, up, moved, now);
        // The new address has a whole turn as soon as it may have one, and at the first sign of a move. Nodes that take
        // turns with their own addresses cause such signs themselves, and must stay in step.
        if (const bool had_moved = std::exchange(named.moved, moved); needed || (moved && !had_moved && !has_old))
            named.down_since = std::max(named.down_since, now - AddressChoice::kFirstTurnAfter);
        // All addresses of a link change together with the own one.
        const std::string address =
            named.choice.on_look({node.addresses[link], link < node.found.size() ? node.found[link] : "", carries, needed,
                                  own.down_since != kNever ? own.down_since : named.down_since},
                                 now);
        if (address.empty()) continue;
        out.u32(node.id);
        out.u8(static_cast<std::uint8_t>(link | config::kToAddress));
        out.u8(static_cast<std::uint8_t>(address.size()));
        out.bytes(as_bytes(address));
    }
    return body;
}

// A peer that does not answer may have moved, and its name with it. Where none answers, it may be this node that has.
void Addresses::follow_names(const node::MemberLog& members, WitnessContact::Lookup witness, Instant now) {
    std::erase_if(named_, [this](const auto& each) {
        const auto node = std::ranges::find(settings_.nodes, each.first.first, &config::NodeSettings::id);
        return node == settings_.nodes.end() || !node->by_name(each.first.second);
    });
    Lookups::Links down;
    Bytes body;
    Writer out(body);
    if (std::ranges::any_of(settings_.nodes, &config::NodeSettings::named)) {
        const std::set<Link> up = carrying(members);
        for (std::size_t link = 0; link < settings_.self().addresses.size(); ++link) out.bytes(choose(link, up, down, now));
        if (std::exchange(links_down_, down.size()) < down.size()) refused_ = transport_.rejected().in_kernel;
    }
    if (witness != WitnessContact::Lookup::no) down.emplace_back(0, 0);
    if (witness == WitnessContact::Lookup::now) lookups_.hurry(now);
    std::ranges::sort(down);
    // A change of addresses goes alone, so that it waits for no name server.
    if (body.empty() && lookups_.due(down, now)) {
        for (const Link& link : down) {
            const bool has_carried = named_.contains(link) && !named_.at(link).choice.carried().empty();
            out.u32(link.first);
            out.u8(static_cast<std::uint8_t>(link.second | (has_carried ? config::kOnlyNote : 0)));
        }
    }
    if (!body.empty()) control::send(control::kChildFd, control::header_of(control::Type::look_up), body);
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
