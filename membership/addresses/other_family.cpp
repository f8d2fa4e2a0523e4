#include "membership/addresses/other_family.h"

#include <algorithm>

#include "libs/config/link_table.h"
#include "libs/net/address.h"

namespace motet {
namespace {

constexpr int kBatch = 512;  // datagrams at one look; more than the socket holds

UniqueFd listen_at(const std::string& text, std::uint16_t port) {
    const Result<transport::Address> address = transport::parse_address(text, port);
    UniqueFd socket(address ? ::socket(address->family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1);
    return socket && ::bind(socket.get(), address->get(), address->length) == 0 ? std::move(socket) : UniqueFd();
}

}  // namespace

bool FamilyChoice::moves(const Seen& seen, Instant now) {
    const Duration remembered = std::max(kTurn, seen.ping_interval * 2);
    std::erase_if(heard_,
                  [&](const auto& peer) { return now - peer.second > remembered || seen.here.contains(peer.first); });
    const bool outnumbered = heard_.size() >= seen.here.size() && !(seen.quorate && seen.here.size() > 1);
    outnumbered_since_ = outnumbered ? std::min(outnumbered_since_, now) : kNever;
    if (!outnumbered || (asked_ != Instant{} && now - asked_ < kTurn)) return false;
    const int turns = (seen.quorate ? 2 : 0) + (*seen.here.begin() < heard_.begin()->first ? 1 : 0);
    if (heard_.size() == seen.here.size() && now - outnumbered_since_ < kTurn * turns) return false;
    asked_ = now;
    return true;
}

bool OtherFamily::look(const config::TotemSettings& settings, std::size_t link, const std::set<NodeId>& here, bool quorate,
                       Instant now) {
    Listener& listener = listeners_.at(link);
    const auto may_be_there = [&](const config::NodeSettings& node) {
        return !here.contains(node.id) && !node.in_other_family(link).empty();
    };
    const std::string own = std::ranges::any_of(settings.nodes, may_be_there) ? settings.self().in_other_family(link) : "";
    if (own != listener.address) listener = {UniqueFd(), own, {}};
    if (own.empty()) return false;
    if (!listener.socket) listener.socket = listen_at(own, config::LinkTable::of(settings).ports.at(link));
    std::set<std::string> senders;
    for (int i = 0; i < kBatch && listener.socket; ++i) {
        transport::Address from;
        from.length = sizeof from.storage;
        if (::recvfrom(listener.socket.get(), nullptr, 0, 0, from.get(), &from.length) < 0) break;
        senders.insert(from.text());
    }
    for (const config::NodeSettings& node : settings.nodes)
        if (senders.contains(node.in_other_family(link))) listener.choice.on_heard(node.id, now);
    return listener.choice.moves({here, quorate, settings.knet.links[link].ping_interval}, now);
}

}  // namespace motet
