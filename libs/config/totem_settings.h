// What the membership process needs to know, derived from a snapshot: Corosync's defaults and derivations applied,
// the local node picked. Values only; who opens sockets with them is another room.
#pragma once
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/base/time.h"
#include "libs/quorum/rule.h"
#include "libs/config/key_file.h"
#include "libs/config/keys.h"
#include "libs/config/snapshot.h"

namespace motet::config {

inline constexpr std::size_t kLinksMax = 8;

enum class Transport : std::uint8_t { knet, udpu, udp, rdma, udps };
enum class IpVersion : std::uint8_t { ipv4, ipv6, ipv4_6, ipv6_4 };   // the last two: which family is tried first

const char* name(Transport transport);   // as written in the file

struct NodeSettings {
    NodeId id = 0;                        // given, or derived from the IPv4 address of link 0
    std::string name;                     // may be empty
    std::vector<std::string> addresses;   // by link number; numeric, or a peer's host name that does not resolve; empty text: no such link
    std::uint32_t votes = 0;
    std::uint8_t named = 0;               // bit n: the file has a host name for link n
    std::vector<std::string> others = {}; // by link number: what that name has in the other family, as far as it was looked up
    std::vector<std::string> found = {};  // by link number: what the last lookup has found, where it has not moved the link

    std::string in_other_family(std::size_t link) const { return link < others.size() ? others[link] : ""; }
    bool by_name(std::size_t link) const { return (named >> link & 1U) != 0; }
    bool unresolved(std::size_t link) const;
};

// Link 0 as udp and udpu use it.
struct LinkSettings {
    std::string group;                    // numeric multicast address (udp); given, or hashed from the cluster name
    std::uint16_t port = 0;
    std::uint8_t ttl = 0;                 // of multicasts
    bool broadcast = false;               // udp: 255.255.255.255 instead of a group
};

enum class LinkMode : std::uint8_t { passive, active, rr };   // best link, all links, in turn

// One link of knet or udps, by its number the same on all nodes.
struct KnetLinkSettings {
    std::uint16_t port = 0;               // of both ends
    std::uint8_t priority = 0;            // highest wins in mode passive
    std::uint8_t pong_count = 0;          // answers before the link is up
    Duration ping_interval, ping_timeout;
    std::uint32_t ping_precision = 0;     // samples in the average latency
};

// "none" as in the file. Which key, the snapshot says (kKeyfile or totem.key): it is read by nobody but membership.
struct CryptoSettings {
    std::string cipher = "none", hash = "none", model = "";
    bool on() const { return cipher != "none" || hash != "none"; }
};

struct KnetSettings {
    LinkMode link_mode = LinkMode::passive;
    KnetLinkSettings links[kLinksMax];
    CryptoSettings crypto;
    std::uint32_t pmtud_interval_s = 0;
    std::uint32_t mtu = 0;                // bytes; 0: measured
    std::string compression_model;
    std::uint32_t compression_threshold = 0;   // bytes; 0: libknet's own, 100
    std::int32_t compression_level = 0;
};

inline constexpr std::size_t kRdmaLinksMax = 2;

struct RdmaSettings {
    enum class Multicast : std::uint8_t { automatic, yes, no } multicast = Multicast::automatic;
    std::uint32_t mtu = 0;                // bytes; 0: the device's, at most 2048 on InfiniBand
    std::uint32_t receive_depth = 0;
    std::uint32_t send_depth = 0;         // 0: what a fanned-out token visit needs
    std::uint32_t poll_us = 0;            // busy polling after each completion
    LinkSettings links[kRdmaLinksMax];
};

// What its name has resolved to, with blanks between.
inline constexpr std::string_view kWitnessAddresses = "motet.witness.addresses";
inline constexpr std::size_t kWitnessAddressesMax = 8;
inline constexpr std::uint16_t kWitnessPort = "quorum.witness.port"_key.by_default();

struct WitnessSettings {
    std::string id, host;                 // without a host its vote is expected and never cast
    std::vector<std::string> addresses;   // numeric; none: not known
    std::uint16_t port = kWitnessPort;
    NodeId preferred = 0;
    bool configured() const { return !id.empty(); }
};

struct TotemSettings {
    Transport transport = Transport::knet;
    bool next_udps = false;               // with knet: udps is spoken too, on the links' ports + 10
    IpVersion ip_version = IpVersion::ipv6_4;
    std::map<std::size_t, std::string> families;   // by link, as in family_key()
    std::string cluster_name;
    std::uint64_t config_version = 0;
    bool outdated_stays = false;
    bool allow_unencrypted = false;
    bool encrypted = false;               // a cipher and a hash are in force
    std::uint8_t ip_dscp = 0;             // differentiated services code point of all packets; 0: none
    // With transport knet; of it udps uses link_mode, links and mtu (0: as the transport finds it), rdma the cipher.
    KnetSettings knet;
    RdmaSettings rdma;                    // with transport rdma
    // The cluster's key is needed. udps cannot do without: no setting switches its encryption off.
    bool needs_key() const {
        return transport == Transport::udps || next_udps || (transport == Transport::knet && knet.crypto.on()) || (transport == Transport::rdma && knet.crypto.cipher != "none");
    }

    std::vector<NodeSettings> nodes;      // in the order of the file
    std::size_t local = 0;                // index of this node in `nodes`
    const NodeSettings& self() const { return nodes[local]; }
    LinkSettings link0;

    Duration token;                       // effective: coefficient included
    Duration device_sync_timeout;         // how long a ring may wait for the quorum device; 0: there is none
    // Only what is derived, or needed beside Totem. Totem's other keys go from the snapshot to it in membership's settings.cpp.
    Duration token_retransmit, hold, consensus, join, max_network_delay;
    std::uint32_t token_warning = 0;      // percent of token, 0: off
    std::uint32_t heartbeat_failures_allowed = 0, window_size = 0, max_messages = 0;
    std::uint32_t netmtu = 0;             // bytes
    bool block_unlisted_ips = false;
    quorum::Rule rule;
    WitnessSettings witness;

    bool votequorum = false;              // quorum.provider is corosync_votequorum
    std::uint32_t votes = 1;              // of this node
    std::uint32_t expected_votes = 1;     // quorum.expected_votes, else the sum of the nodelist
};

// How the local node is recognised when nobody names it.
struct Host {
    std::string name;                     // may carry a domain
    std::vector<std::string> addresses;   // numeric
};

// `node_wanted` is the --node option: a name or an id. When it is empty the local node is, in this order, the one the
// reader recorded in the snapshot (nodelist.local_node_pos), the one named like the host, the one with a local address.
Result<TotemSettings> totem_settings(const Snapshot& snapshot, std::string_view node_wanted, const Host& host = {});

// How many nodes of the list have an address of this machine.
std::size_t nodes_here(const TotemSettings& settings, const Host& host);

// totem_settings() without the checks and without the local node, for the checks themselves. Whatever stands in the snapshot, the
// result is within the bounds of the schema.
TotemSettings derive(const Snapshot& snapshot);

// What the reader adds to the keys of the file: "motet.address.<node>.<link>", the numeric form of ringN_addr.
std::string address_key(std::size_t node, std::size_t link);
// "motet.other_address.<node>.<link>": what the name has in the other family; looked up while a peer is missing on that link.
std::string other_address_key(std::size_t node, std::size_t link);
// "motet.found_address.<node>.<link>": as NodeSettings::found.
std::string found_address_key(std::size_t node, std::size_t link);
// "motet.family.<link>": "ipv4" or "ipv6", where the link has another family than its names alone would give it.
std::string family_key(std::size_t link);
// Beside a link's number in a request to look names up: the link is to change to this family.
inline constexpr std::uint8_t kToIpv4 = 0x40, kToIpv6 = 0x80;
// Or: what is found is only noted; or nothing is looked up, and the link takes the address that follows, as u8 length and text.
inline constexpr std::uint8_t kOnlyNote = 0x10, kToAddress = 0x20;
// "motet.nodeid.<node>": there when the node's id is not in the file but follows from its address.
std::string derived_id_key(std::size_t node);
inline constexpr std::string_view kLocalPosition = "nodelist.local_node_pos";

// 239.192.x.y or ff15::x, as Corosync derives it from the cluster's name.
std::string group_address(std::string_view cluster_name, unsigned link, bool ipv6);

}  // namespace motet::config
