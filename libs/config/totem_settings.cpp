// Corosync's derivations in whole-number arithmetic. Nothing here trusts that a number was checked: a snapshot may come from a process that
// was taken over, and clients write some of its keys.
#include "libs/config/totem_settings.h"

#include <algorithm>
#include <cstdio>

#include "libs/config/address.h"
#include "libs/config/checks.h"
#include "libs/config/voting.h"

namespace motet::config {
namespace {

constexpr std::uint16_t kPortDefault = 5405;
constexpr std::int64_t kPingTimeoutMin = 200;         // ms: libknet refuses less from 1.27 on

Transport transport_of(std::string_view word) {
    if (word == "rdma" || word == "iba") return Transport::rdma;
    if (word == "udps") return Transport::udps;
    return word == "udpu" ? Transport::udpu : word == "udp" ? Transport::udp : Transport::knet;
}

IpVersion ip_version_of(std::string_view word, Transport transport) {
    if (word == "ipv4") return IpVersion::ipv4;
    if (word == "ipv6") return IpVersion::ipv6;
    if (word == "ipv4-6") return IpVersion::ipv4_6;
    if (word == "ipv6-4") return IpVersion::ipv6_4;
    return transport == Transport::udp ? IpVersion::ipv4 : IpVersion::ipv6_4;
}

void derive_timers(const Snapshot& in, std::size_t nodes, TotemSettings& out) {
    const auto further_nodes = static_cast<std::int64_t>(nodes > 2 ? nodes - 2 : 0);
    out.token = in.value("totem.token"_key) + in.value("totem.token_coefficient"_key) * further_nodes;
    const std::int64_t token = out.token.ms(), sends = in.value("totem.token_retransmits_before_loss_const"_key);
    out.token_retransmit = in.written("totem.token_retransmit"_key).value_or(milliseconds(token * 5 / (sends * 5 + 1)));   // token / (sends + 0.2)
    const std::int64_t idle = std::max<std::int64_t>(out.token_retransmit.ms() * 8 - 100, 0) / 10;                         // 0.8 retransmit - 10
    out.hold = in.written("totem.hold"_key).value_or(milliseconds(idle));
    out.consensus = in.written("totem.consensus"_key).value_or(milliseconds(token * 12 / 10));
    if (!in.value("quorum.device.model"_key).empty()) out.device_sync_timeout = in.value("quorum.device.sync_timeout"_key);
    out.join = in.value("totem.join"_key);
    out.max_network_delay = in.value("totem.max_network_delay"_key);
}

CryptoSettings derive_crypto(const Snapshot& in) {
    CryptoSettings out;
    if (in.value("totem.secauth"_key)) out.cipher = "aes256", out.hash = "sha256";
    out.cipher = in.written("totem.crypto_cipher"_key).value_or(out.cipher);
    out.hash = in.written("totem.crypto_hash"_key).value_or(out.hash);
    out.model = in.value("totem.crypto_model"_key);
    return out;
}

void derive_knet(const Snapshot& in, TotemSettings& out) {
    KnetSettings& knet = out.knet;
    const std::string_view mode = in.value("totem.link_mode"_key);
    knet.link_mode = mode == "active" ? LinkMode::active : mode == "rr" ? LinkMode::rr : LinkMode::passive;
    knet.crypto = derive_crypto(in);
    knet.pmtud_interval_s = in.value("totem.knet_pmtud_interval"_key);
    knet.mtu = in.value("totem.knet_mtu"_key);
    knet.compression_model = in.value("totem.knet_compression_model"_key);
    knet.compression_threshold = std::min(in.value("totem.knet_compression_threshold"_key), 65536u);   // no packet is longer
    knet.compression_level = in.value("totem.knet_compression_level"_key);
    for (std::size_t i = 0; i < kLinksMax; ++i) {
        KnetLinkSettings& link = knet.links[i];
        link.port = in.written("totem.interface.mcastport"_key.of(i)).value_or(static_cast<std::uint16_t>(kPortDefault + i));
        link.priority = std::max<std::uint8_t>(in.value("totem.interface.knet_link_priority"_key.of(i)), 1);   // 0 is the same as 1, as with Corosync
        link.pong_count = static_cast<std::uint8_t>(std::min<std::uint32_t>(in.value("totem.interface.knet_pong_count"_key.of(i)), UINT8_MAX));
        const std::int64_t per_answer = out.token.ms() / link.pong_count, least = out.transport == Transport::knet ? kPingTimeoutMin : 1;
        link.ping_timeout = in.written("totem.interface.knet_ping_timeout"_key.of(i)).value_or(milliseconds(std::max(per_answer, least)));
        link.ping_interval = in.written("totem.interface.knet_ping_interval"_key.of(i)).value_or(milliseconds(std::max<std::int64_t>(per_answer / 2, 1)));
        link.ping_precision = in.value("totem.interface.knet_ping_precision"_key.of(i));
    }
}

void derive_rdma(const Snapshot& in, bool ipv6, TotemSettings& out) {
    RdmaSettings& rdma = out.rdma;
    const std::string_view multicast = in.value("totem.rdma_multicast"_key);
    rdma.multicast = multicast == "yes" ? RdmaSettings::Multicast::yes
                     : multicast == "no" ? RdmaSettings::Multicast::no
                                         : RdmaSettings::Multicast::automatic;
    rdma.mtu = in.value("totem.rdma_mtu"_key);
    rdma.receive_depth = in.value("totem.rdma_recv_depth"_key);
    rdma.send_depth = in.value("totem.rdma_send_depth"_key);
    rdma.poll_us = in.value("totem.rdma_poll_us"_key);
    for (unsigned i = 0; i < kRdmaLinksMax; ++i) {
        rdma.links[i].port = in.written("totem.interface.mcastport"_key.of(i)).value_or(kPortDefault);
        rdma.links[i].group = in.value("totem.interface.mcastaddr"_key.of(i));
        if (rdma.links[i].group.empty()) rdma.links[i].group = group_address(out.cluster_name, i, ipv6);
    }
}

NodeId id_from(std::string_view address, bool clear_high_bit) {
    const auto numeric = parse_address(address);
    if (!numeric || numeric->ipv6) return 0;
    return clear_high_bit ? numeric->ipv4_number() & 0x7fffffffu : numeric->ipv4_number();
}

void derive_nodes(const Snapshot& in, TotemSettings& out) {
    const bool clear_high_bit = in.value("totem.clear_node_high_bit"_key);
    for (std::size_t i = 0; i < kNodesMax; ++i) {
        const std::string prefix = "nodelist.node." + std::to_string(i) + ".";
        const auto first = in.entries().lower_bound(prefix);
        if (first == in.entries().end() || !first->first.starts_with(prefix)) break;
        NodeSettings node;
        node.name = in.value("nodelist.node.name"_key.of(i));
        for (std::size_t link = 0; link < kLinksMax; ++link) {
            const std::string_view written = in.get_or(prefix + "ring" + std::to_string(link) + "_addr", "");
            if (written.empty()) continue;
            node.addresses.resize(link + 1);
            node.addresses[link] = in.get_or(address_key(i, link), written);
            if (!parse_address(written)) node.named |= static_cast<std::uint8_t>(1U << link);
            if (const auto other = node.by_name(link) ? in.get(other_address_key(i, link)) : std::nullopt) {
                node.others.resize(link + 1);
                node.others[link] = *other;
            }
            if (const auto found = node.by_name(link) ? in.get(found_address_key(i, link)) : std::nullopt) {
                node.found.resize(link + 1);
                node.found[link] = *found;
            }
        }
        node.id = in.value("nodelist.node.nodeid"_key.of(i));
        if (node.id == 0 && out.transport != Transport::knet && !node.addresses.empty()) node.id = id_from(node.addresses[0], clear_high_bit);
        node.votes = in.value("nodelist.node.quorum_votes"_key.of(i));
        out.nodes.push_back(std::move(node));
    }
}

bool any_ipv6(const TotemSettings& settings) {
    for (const NodeSettings& node : settings.nodes)
        for (const std::string& text : node.addresses)
            if (const auto numeric = parse_address(text); numeric && numeric->ipv6) return true;
    return false;
}

bool link0_is_ipv6(const TotemSettings& settings) {
    for (const NodeSettings& node : settings.nodes) {
        if (node.addresses.empty()) continue;
        const auto numeric = parse_address(node.addresses[0]);
        if (numeric) return numeric->ipv6;
    }
    return settings.ip_version == IpVersion::ipv6;
}

bool on_this_host(const NodeSettings& node, const Host& host) {
    for (const std::string& text : node.addresses) {
        const auto address = parse_address(text);
        if (!address) continue;
        for (const std::string& other : host.addresses) {
            const auto own = parse_address(other);
            if (!own) continue;
            if (*own == *address) return true;
            // The kernel answers for all of 127.0.0.0/8 although only 127.0.0.1 is listed.
            if (!own->ipv6 && !address->ipv6 && own->bytes[0] == 127 && address->bytes[0] == 127) return true;
        }
    }
    return false;
}

std::string display(const NodeSettings& node) {
    return node.name.empty() ? std::to_string(node.id) : node.name + " (" + std::to_string(node.id) + ")";
}

std::string all_nodes(const std::vector<NodeSettings>& nodes) {
    constexpr std::size_t kShownMax = 8;
    std::string text;
    for (std::size_t i = 0; i < nodes.size() && i < kShownMax; ++i) text += (i > 0 ? ", " : "") + display(nodes[i]);
    return nodes.size() > kShownMax ? text + ", ..." : text;
}

Result<std::size_t> find_local(const TotemSettings& settings, const Snapshot& snapshot, std::string_view wanted, const Host& host) {
    const auto& nodes = settings.nodes;
    if (!wanted.empty()) {
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            if (nodes[i].name == wanted) return i;
        }
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            if (std::to_string(nodes[i].id) == wanted) return i;
        }
        return Error{"no node is named \"" + std::string(wanted) + "\" or has this id; give --node one of: " + all_nodes(nodes)};
    }
    if (const auto recorded = snapshot.number(kLocalPosition)) {
        if (*recorded < nodes.size()) return static_cast<std::size_t>(*recorded);
        return error("%s is %llu but there are %zu nodes; read the configuration again", kLocalPosition.data(),
                     static_cast<unsigned long long>(*recorded), nodes.size());
    }
    const std::string_view full = host.name;
    const std::string_view brief = full.substr(0, full.find('.'));
    for (const std::string_view name : {full, brief}) {
        for (std::size_t i = 0; i < nodes.size() && !name.empty(); ++i) {
            if (nodes[i].name == name) return i;
        }
    }
    // A node may be listed with its domain while the machine is named without: both short, as long as only one node is meant.
    const auto is_meant = [brief](const NodeSettings& node) { return !brief.empty() && std::string_view(node.name).substr(0, node.name.find('.')) == brief; };
    if (std::count_if(nodes.begin(), nodes.end(), is_meant) == 1)
        return static_cast<std::size_t>(std::find_if(nodes.begin(), nodes.end(), is_meant) - nodes.begin());
    std::vector<NodeSettings> here;
    std::size_t local = 0;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (!on_this_host(nodes[i], host)) continue;
        local = i;
        here.push_back(nodes[i]);
    }
    if (here.size() == 1) return local;
    if (here.empty()) {
        return Error{"this machine (\"" + host.name + "\") is not in the nodelist: no node has its name or one of its addresses; "
                     "correct the nodelist or choose a node with --node"};
    }
    return Error{"several nodes have addresses of this machine: " + all_nodes(here) + "; choose one with --node"};
}

}  // namespace

const char* name(Transport transport) {
    switch (transport) {
    case Transport::udpu: return "udpu";
    case Transport::udp: return "udp";
    case Transport::rdma: return "rdma";
    case Transport::udps: return "udps";
    case Transport::knet: break;
    }
    return "knet";
}

bool NodeSettings::unresolved(std::size_t link) const { return by_name(link) && !parse_address(addresses[link]); }

std::string address_key(std::size_t node, std::size_t link) {
    return "motet.address." + std::to_string(node) + "." + std::to_string(link);
}

std::string other_address_key(std::size_t node, std::size_t link) {
    return "motet.other_address." + std::to_string(node) + "." + std::to_string(link);
}

std::string found_address_key(std::size_t node, std::size_t link) {
    return "motet.found_address." + std::to_string(node) + "." + std::to_string(link);
}

std::string family_key(std::size_t link) { return "motet.family." + std::to_string(link); }

std::string derived_id_key(std::size_t node) { return "motet.nodeid." + std::to_string(node); }

std::size_t nodes_here(const TotemSettings& settings, const Host& host) {
    return static_cast<std::size_t>(std::count_if(settings.nodes.begin(), settings.nodes.end(), [&host](const NodeSettings& node) { return on_this_host(node, host); }));
}

std::string group_address(std::string_view cluster_name, unsigned link, bool ipv6) {
    std::uint32_t value = 0;
    for (const char c : cluster_name) value = 2 * value + static_cast<std::uint32_t>(static_cast<signed char>(c));
    const std::uint32_t id = ((value & 0xffff) + link) & 0xffff;
    char text[32];
    if (ipv6) {
        std::snprintf(text, sizeof text, "ff15::%x", id);
    } else {
        std::snprintf(text, sizeof text, "239.192.%u.%u", id / 256, id % 255);   // 255: so it is on the wire of every Corosync
    }
    return text;
}

TotemSettings derive(const Snapshot& in) {
    TotemSettings out;
    out.transport = transport_of(in.value("totem.transport"_key));
    out.next_udps = out.transport == Transport::knet && in.value("totem.transport_next"_key) == "udps";
    out.ip_version = ip_version_of(in.value("totem.ip_version"_key), out.transport);
    for (std::size_t link = 0; link < kLinksMax; ++link)
        if (const auto family = in.get(family_key(link))) out.families[link] = *family;
    out.cluster_name = in.value("totem.cluster_name"_key);
    out.config_version = in.value("totem.config_version"_key);
    out.outdated_stays = in.value("totem.outdated_node"_key) == "stay";
    out.allow_unencrypted = in.value("allow_unencrypted"_key);
    derive_nodes(in, out);
    const auto on_link0 = std::count_if(out.nodes.begin(), out.nodes.end(),
                                        [](const NodeSettings& n) { return !n.addresses.empty() && !n.addresses[0].empty(); });
    derive_timers(in, static_cast<std::size_t>(on_link0), out);
    derive_knet(in, out);
    if (out.knet.mtu != 0) out.knet.mtu = std::clamp(out.knet.mtu, any_ipv6(out) ? 1280u : 576u, 65535u);   // what every network carries
    derive_rdma(in, link0_is_ipv6(out), out);
    out.encrypted = out.transport == Transport::udps || (out.knet.crypto.cipher != "none" && (out.knet.crypto.hash != "none" || out.transport == Transport::rdma));
    out.ip_dscp = in.value("totem.ip_dscp"_key);

    out.token_warning = in.value("totem.token_warning"_key);
    out.heartbeat_failures_allowed = in.value("totem.heartbeat_failures_allowed"_key);
    out.window_size = in.value("totem.window_size"_key);
    out.max_messages = in.value("totem.max_messages"_key);
    out.netmtu = in.written("totem.netmtu"_key).value_or(out.transport == Transport::udpu || out.transport == Transport::udp ? 1500u : 65536u);
    out.block_unlisted_ips = in.value("totem.block_unlisted_ips"_key);

    out.link0.port = out.knet.links[0].port;
    out.link0.ttl = in.value("totem.interface.ttl"_key.of(0));
    out.link0.broadcast = in.value("totem.interface.broadcast"_key.of(0));
    out.link0.group = in.value("totem.interface.mcastaddr"_key.of(0));
    if (out.link0.group.empty() && !out.cluster_name.empty()) out.link0.group = group_address(out.cluster_name, 0, link0_is_ipv6(out));

    out.votequorum = in.value("quorum.provider"_key) == "corosync_votequorum";
    std::uint64_t sum = 0;
    for (const NodeSettings& node : out.nodes) sum += node.votes;
    out.expected_votes = in.written("quorum.expected_votes"_key).value_or(static_cast<std::uint32_t>(std::min<std::uint64_t>(sum, UINT32_MAX)));
    if (WitnessSettings& witness = out.witness; out.votequorum) {
        witness.host = in.value("quorum.witness.host"_key);
        witness.id = witness.host.empty() ? in.written("quorum.witness.id"_key).value_or("") : in.value("quorum.witness.id"_key);
        std::string_view found = parse_address(witness.host) ? witness.host : in.get_or(kWitnessAddresses, "");
        while (!found.empty() && witness.addresses.size() < kWitnessAddressesMax) {
            found.remove_prefix(std::min(found.size(), witness.addresses.emplace_back(found.substr(0, found.find(' '))).size() + 1));
        }
        witness.port = in.value("quorum.witness.port"_key);
        witness.preferred = in.value("quorum.witness.prefer"_key);
    }
    std::vector<std::string> remarks;
    out.rule = quorum_rule(in, out, remarks);
    return out;
}

Result<TotemSettings> totem_settings(const Snapshot& snapshot, std::string_view node_wanted, const Host& host) {
    for (const Finding& finding : check(snapshot)) {
        if (!finding.warning) return Error{finding.key + ": " + finding.text};
    }
    TotemSettings settings = derive(snapshot);
    const Result<std::size_t> local = find_local(settings, snapshot, node_wanted, host);
    if (!local) return Error{"nodelist: " + local.error().text};
    settings.local = *local;
    settings.votes = settings.self().votes;
    return settings;
}

}  // namespace motet::config
