#include "membership/process/settings.h"

namespace motet {
namespace {

// A link to a name that does not resolve is not there for the transport.
std::string numeric(const config::NodeSettings& node, std::size_t link) {
    return link >= node.addresses.size() || node.unresolved(link) ? std::string() : node.addresses[link];
}

// The same for a node that has no other link.
template <class Node>
void add_node(const config::NodeSettings& settings, std::vector<Node>& nodes) {
    Node node{.id = settings.id, .addresses = {}};
    bool any = false;
    for (std::size_t i = 0; i < settings.addresses.size(); ++i) {
        node.addresses[i] = numeric(settings, i);
        any = any || !node.addresses[i].empty();
    }
    if (any) nodes.push_back(std::move(node));
}

}  // namespace

node::Config node_config(const config::TotemSettings& s, const config::Snapshot& in) {
    node::Config c;
    c.totem.self = s.self().id;
    for (const config::NodeSettings& n : s.nodes) c.totem.nodes.push_back(n.id);
    c.totem.token = s.token;
    c.totem.token_retransmit = s.token_retransmit;
    c.totem.hold = s.hold;
    c.totem.consensus = s.consensus;
    c.totem.join = s.join;
    c.totem.send_join = in.value("totem.send_join"_key);
    c.totem.merge = in.value("totem.merge"_key);
    c.totem.max_network_delay = s.max_network_delay;
    c.totem.heartbeat_failures_allowed = s.heartbeat_failures_allowed;
    c.totem.fail_recv_const = in.value("totem.fail_recv_const"_key);
    c.totem.seqno_unchanged_const = in.value("totem.seqno_unchanged_const"_key);
    c.totem.miss_count_const = in.value("totem.miss_count_const"_key);
    c.totem.window_size = s.window_size;
    c.totem.max_messages = s.max_messages;
    c.totem.adaptive_window = !in.written("totem.window_size"_key) && !in.written("totem.max_messages"_key);
    c.totem.quick_requests = !in.written("totem.miss_count_const"_key);
    c.totem.quick_rest = !in.written("totem.seqno_unchanged_const"_key);
    const bool multicasts = s.transport == config::Transport::udp || s.transport == config::Transport::rdma;
    c.totem.relay = multicasts ? totem::Config::Relay::never : totem::Config::Relay::when_busy;
    c.totem.netmtu = s.netmtu;
    c.totem.cancel_token_hold_on_retransmit = in.value("totem.cancel_token_hold_on_retransmit"_key);
    c.totem.block_unlisted = s.block_unlisted_ips;
    c.totem.random_seed = s.self().id;
    c.votequorum = s.votequorum;
    c.votes = s.votes;
    c.rule = s.rule;
    c.witness = s.witness.host.empty() ? "" : s.witness.id;
    c.device_sync_timeout = s.device_sync_timeout;
    c.preferred = s.witness.preferred;
    c.expected_votes = s.expected_votes;
    c.config_version = s.config_version;
    c.outdated_stays = s.outdated_stays;
    return c;
}

transport::UdpConfig udp_config(const config::TotemSettings& s) {
    transport::UdpConfig c;
    c.self = s.self().id;
    for (const config::NodeSettings& n : s.nodes) c.nodes.push_back({n.id, numeric(n, 0)});
    c.port = s.link0.port;
    c.use_multicast = s.transport == config::Transport::udp;
    c.group = s.link0.group;
    c.broadcast = s.link0.broadcast;
    c.ttl = s.link0.ttl;
    c.dscp = s.ip_dscp;
    c.block_unlisted = s.block_unlisted_ips;
    return c;
}

transport::UdpsConfig udps_config(const config::TotemSettings& s, const std::string& state_dir) {
    static_assert(transport::udps::kLinksMax == config::kLinksMax);
    transport::UdpsConfig c;
    c.self = s.self().id;
    c.cluster_name = s.cluster_name;
    c.state_dir = state_dir;
    for (const config::NodeSettings& n : s.nodes) add_node(n, c.nodes);
    const config::KnetSettings& k = s.knet;
    for (std::size_t i = 0; i < config::kLinksMax; ++i) {
        const config::KnetLinkSettings& l = k.links[i];
        // Beside knet, which has the links' own ports.
        const auto port = static_cast<std::uint16_t>(l.port + (s.next_udps ? 10 : 0));
        c.links[i] = {.port = port, .priority = l.priority, .pong_count = l.pong_count, .ping_interval = l.ping_interval, .ping_timeout = l.ping_timeout};
    }
    c.mode = k.link_mode == config::LinkMode::active ? transport::udps::Mode::active
             : k.link_mode == config::LinkMode::rr   ? transport::udps::Mode::rr
                                                     : transport::udps::Mode::passive;
    c.mtu = k.mtu;
    c.mtu_interval_s = k.pmtud_interval_s;
    c.beside_knet = s.next_udps;
    c.dscp = s.ip_dscp;
    c.block_unlisted = s.block_unlisted_ips;
    return c;
}

#ifdef HAVE_KNET
transport::KnetConfig knet_config(const config::TotemSettings& s) {
    static_assert(transport::kKnetLinksMax == config::kLinksMax && transport::Key::kBytesMax == config::kKeyBytesMax);
    transport::KnetConfig c;
    c.self = s.self().id;
    for (const config::NodeSettings& n : s.nodes) add_node(n, c.nodes);
    const config::KnetSettings& k = s.knet;
    for (std::size_t i = 0; i < config::kLinksMax; ++i) {
        const config::KnetLinkSettings& l = k.links[i];
        c.links[i] = {.port = l.port, .priority = l.priority, .ping_interval = l.ping_interval,
                      .ping_timeout = l.ping_timeout, .ping_precision = l.ping_precision};
    }
    c.mode = k.link_mode == config::LinkMode::active ? transport::KnetConfig::Mode::active
             : k.link_mode == config::LinkMode::rr   ? transport::KnetConfig::Mode::rr
                                                     : transport::KnetConfig::Mode::passive;
    c.crypto = {.model = k.crypto.model, .cipher = k.crypto.cipher, .hash = k.crypto.hash};
    c.block_unlisted = s.block_unlisted_ips;
    c.pmtud_interval_s = k.pmtud_interval_s;
    c.beside_udps = s.next_udps;
    c.dscp = s.ip_dscp;
    c.mtu = k.mtu;
    c.compression_model = k.compression_model;
    c.compression_threshold = k.compression_threshold;
    c.compression_level = k.compression_level;
    return c;
}
#endif

#ifdef HAVE_RDMA
transport::RdmaConfig rdma_config(const config::TotemSettings& s, const std::string& state_dir) {
    static_assert(transport::kRdmaLinksMax == config::kRdmaLinksMax);
    transport::RdmaConfig c;
    c.self = s.self().id;
    c.cluster_name = s.cluster_name;
    c.state_dir = state_dir;
    std::size_t links = 1;
    for (const config::NodeSettings& n : s.nodes) {
        c.nodes.push_back({n.id, n.addresses});
        links = std::max(links, n.addresses.size());
    }
    for (std::size_t i = 0; i < std::min(links, config::kRdmaLinksMax); ++i) c.links.push_back({s.rdma.links[i].group, s.rdma.links[i].port});
    c.multicast = s.rdma.multicast == config::RdmaSettings::Multicast::yes  ? transport::rdma::Multicast::required
                  : s.rdma.multicast == config::RdmaSettings::Multicast::no ? transport::rdma::Multicast::never
                                                                            : transport::rdma::Multicast::automatic;
    c.mtu_max = s.rdma.mtu;
    c.receive_depth = s.rdma.receive_depth;
    c.send_depth = s.rdma.send_depth;
    c.encrypted = s.encrypted;
    c.poll = microseconds(s.rdma.poll_us);
    c.probe_period = transport::rdma_probe_period(s.token);
    return c;
}
#endif

transport::Configs transport_configs(const config::TotemSettings& s, const std::string& state_dir) {
    transport::Configs all{.udp = udp_config(s), .udps = udps_config(s, state_dir)};
#ifdef HAVE_KNET
    all.knet = knet_config(s);
#endif
#ifdef HAVE_RDMA
    all.rdma = rdma_config(s, state_dir);
#endif
    return all;
}

}  // namespace motet
