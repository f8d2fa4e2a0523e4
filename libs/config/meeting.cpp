#include "libs/config/meeting.h"

#include <algorithm>
#include <array>
#include <set>
#include <vector>

#include "libs/base/text.h"
#include "libs/config/address.h"
#include "libs/config/changes.h"
#include "libs/config/services.h"
#include "libs/config/totem_settings.h"

namespace motet::config {
namespace {

constexpr unsigned kNextPortOffset = 10;  // from a link's port to where totem.transport_next speaks udps

// The names of the keys that share_a_link() depends on.
constexpr std::array kOfLinks{"transport", "transport_next", "mcastport",     "mcastaddr",
                              "broadcast", "ip_version",     "rdma_multicast"};

// What a node speaks on one link, and on which port.
std::set<std::pair<Transport, unsigned>> ports_of(const TotemSettings& totem, std::size_t link) {
    if (totem.nodes.empty() || link >= totem.nodes[0].addresses.size() || totem.nodes[0].addresses[link].empty()) return {};
    const bool rdma = totem.transport == Transport::rdma && link < kRdmaLinksMax;
    const unsigned port = rdma ? totem.rdma.links[link].port : totem.knet.links[link].port;
    if (totem.next_udps) return {{totem.transport, port}, {Transport::udps, port + kNextPortOffset}};
    return {{totem.transport, port}};
}

// Whether the host names of a link lead to IPv6, to IPv4, or to both.
std::set<bool> families_of(const TotemSettings& totem, std::size_t link) {
    std::set<bool> found;
    for (const NodeSettings& node : totem.nodes)
        if (const auto address = node.by_name(link) ? parse_address(node.addresses[link]) : std::nullopt)
            found.insert(address->ipv6);
    return found;
}

// Of two nodes with the same transport.
bool hear_multicasts(const TotemSettings& one, const TotemSettings& other, std::size_t link) {
    if (one.transport == Transport::udp)
        return one.link0.broadcast == other.link0.broadcast &&
               (one.link0.broadcast || one.link0.group == other.link0.group);
    if (one.transport != Transport::rdma || link >= kRdmaLinksMax) return true;
    // Only with `yes` does a node not send to each of those that miss its multicasts.
    using enum RdmaSettings::Multicast;
    const std::set modes{one.rdma.multicast, other.rdma.multicast};
    return !modes.contains(yes) || (!modes.contains(no) && one.rdma.links[link].group == other.rdma.links[link].group);
}

bool share_a_link(const TotemSettings& one, const TotemSettings& other, std::uint8_t down) {
    for (std::size_t link = 0; link < kLinksMax; ++link) {
        if ((down >> link & 1U) != 0) continue;
        if (one.ip_version != other.ip_version && families_of(one, link) != families_of(other, link)) continue;
        const auto theirs = ports_of(other, link);
        const auto is_theirs = [&theirs](const auto& port) { return theirs.contains(port); };
        if (std::ranges::any_of(ports_of(one, link), is_theirs) && hear_multicasts(one, other, link)) return true;
    }
    return false;
}

// With two ids a service would work in two halves that know nothing of each other. Two services with one id would read
// each other's messages.
bool services_match(const Snapshot& one, const Snapshot& other) {
    const auto ours = foreign_services(one), theirs = foreign_services(other);
    if (!ours || !theirs) return true;  // such a file is refused for its own fault
    for (const ForeignService& a : *ours)
        for (const ForeignService& b : *theirs)
            if (a.id == b.id ? a.name != b.name && a.program != b.program : a.name == b.name) return false;
    return true;
}

}  // namespace

bool dlm_takes_tcp(const Snapshot& snapshot) { return snapshot.get_or("totem.rrp_mode", "none") == "none"; }

std::string keys_that_part(const Snapshot& one, const Snapshot& other, std::uint8_t down) {
    std::vector<std::string> keys;
    // The name goes into the keys of udps and rdma and into the group of udp. A witness, a quorum device and DLM take
    // nodes with two names for two clusters.
    for (const char* key : {"totem.cluster_name", "quorum.provider"})
        if (one.get_or(key, "") != other.get_or(key, "")) keys.emplace_back(key);
    if (dlm_takes_tcp(one) != dlm_takes_tcp(other)) keys.emplace_back("totem.rrp_mode");
    if (!services_match(one, other)) keys.emplace_back("services.id");
    const TotemSettings ours = derive(one), theirs = derive(other);
    // In a corosync.conf the default cipher of rdma follows from it.
    if (ours.transport == Transport::rdma && theirs.transport == Transport::rdma && ours.encrypted != theirs.encrypted)
        keys.emplace_back("allow_unencrypted");
    if (!share_a_link(ours, theirs, down)) {
        for (const Change& change : changes(one, other))
            if (const Key* known = find_key(change.key); known != nullptr && std::ranges::contains(kOfLinks, known->name))
                keys.push_back(change.key);
        if (keys.empty()) keys.emplace_back("nodelist");  // they have different links
    }
    return joined(keys);
}

std::string keys_that_part_at_restart(const Snapshot& running, const Snapshot& merged, std::uint8_t down) {
    if (waiting_for_restart(merged).empty()) return {};
    const Snapshot before = as_written(running), after = as_written(merged);
    // If no link would be left even before the restart, the trial of links says so.
    if (!keys_that_part(merged, merged, down).empty()) down = 0;
    const bool as_before = !keys_that_part(running, before, down).empty() && keys_that_part(before, after).empty();
    return as_before ? "" : keys_that_part(merged, after, down);
}

}  // namespace motet::config
