// Every key of the configuration, once: its type, range and default, when a change takes effect, who may write it, and one
// sentence. The parsers, the checks, cmap, the manual page and the default file are all driven by this table.
#pragma once
#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "libs/config/root_keys.h"

namespace motet::config {

enum class Type : std::uint8_t { text, word, u8, u16, u32, u64, i32 };

// When a changed value takes effect.
enum class Reload : std::uint8_t {
    live,     // at reload and at a write through cmap
    reload,   // at reload
    never,    // a reload leaves it as it is, with a notice
    restart,  // stored, in force after a restart. meeting.h knows which keys of these two kinds part a ring.
    none,     // no effect, ever
};

// Properties of a key beside its type.
enum Trait : std::uint32_t {
    kZeroUnset = 1,  // 0 means: use the default
    kLater = 2,      // known, without effect in this build
    kRefused = 4,    // this build cannot do it: anything but the default is an error
    kInert = 8,      // accepted for old files, without effect
    kKnetOnly = 16,  // means nothing to udp and udpu, nor to udps and rdma without kUdpsToo and kRdmaToo
    kLenient = 32,   // Corosync takes any other word for the default
    kRequired = 64,
    kOldName = 128,   // another key has replaced it
    kRdmaOnly = 256,  // means nothing to the other transports
    kUdpsToo = 512,   // beside kKnetOnly: means the same to udps
    kDscp = 1024,     // a number that also has names, see dscp.h
    kRdmaToo = 2048,  // beside kKnetOnly: rdma uses it too

    // Who may write it through cmap. A key with none of these two needs root.
    // No client may. That holds for all that names a file, a device, a host or a command, because programs with more rights
    // than a client's use it.
    kReadOnly = 4096,
    // The role admin may. No such key restarts the machine, bears on its watchdog, runs a command, weakens the protection
    // of a link or takes lines out of the log.
    kForAdmins = 8192,
    // Free text that names nothing outside the node. Other free text takes effect only from the file.
    kHarmless = 16384,

    kShownInForce = 32768,  // cmap has its value or default under runtime.config.
};

// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): these are the columns of the table.
struct Key {
    std::string_view section;  // "totem", "nodelist.node"; "" at the top
    std::string_view name;     // "token"; "<n>" stands for digits, "<name>" for anything
    Type type;
    std::string_view unit;      // of a number; for a word the words allowed, separated by blanks
    std::uint64_t min, max;     // of a number
    std::string_view fallback;  // as written in the file; "" when there is none
    Reload reload;
    std::uint32_t traits;
    std::string_view about;  // one sentence

    constexpr bool has(Trait trait) const { return (traits & trait) != 0; }
};

namespace table {

inline constexpr std::uint64_t kU8 = 255, kU16 = 65535, kU32 = 4294967295u, kU64 = UINT64_MAX;
inline constexpr std::uint64_t kI32 = 2147483647;    // i32: -max - 1 is accepted too
inline constexpr std::uint64_t kDayMs = 86'400'000;  // no timer of a cluster is longer than a day
using enum Type;
inline constexpr auto L = Reload::live, R = Reload::reload, N = Reload::never, S = Reload::restart, X = Reload::none;
inline constexpr std::string_view kYesNo = "yes no", kOnOff = "on off",
                                  kPriorities = "emerg alert crit err warning notice info debug";

inline constexpr std::string_view kTotem = "totem", kLink = "totem.interface", kNode = "nodelist.node", kQuorum = "quorum",
                                  kDevice = "quorum.device", kNet = "quorum.device.net",
                                  kHeuristics = "quorum.device.heuristics", kLogging = "logging",
                                  kSubsys = "logging.logger_subsys", kSystem = "system", kResources = "resources",
                                  kMemory = "resources.system.memory_used", kLoad = "resources.system.load_15min";

// clang-format off
inline constexpr Key kKeys[] = {
    {"", "allow_unencrypted", word, kYesNo, 0, 0, "no", N, 0, "Whether the cluster may run without encryption and authentication: in motet.yaml, udp, udpu and crypto_cipher none need yes; in corosync.conf they do not."},

    {kTotem, "version", u32, "", 2, 2, "", N, kRequired | kReadOnly, "Version of this format."},
    {kTotem, "cluster_name", text, "", 0, 0, "", N, kReadOnly, "Name of the cluster; with udp the multicast address is derived from it."},
    {kTotem, "cluster_uuid", text, "", 0, 0, "", R, kInert, "Written by pcs into every cluster that it makes."},
    {kTotem, "transport", word, "knet udpu udp rdma iba udps", 0, 0, "knet", N, kReadOnly, "What carries the ring: knet (encrypted, several links), udps (UDP, always encrypted, several links; Motet nodes only), udpu (UDP unicast), udp (UDP multicast), or rdma (InfiniBand and RoCE, encrypted; also called iba)."},
    {kTotem, "transport_next", word, "udps", 0, 0, "", N, 0, "Second transport: the node speaks udps beside knet, on each link's port + 10. For large clusters, and to move between the two. See docs/reference/udps.md."},
    {kTotem, "config_version", u64, "", 0, kU64, "0", R, kForAdmins, "Version of the configuration; motetctl raises it with every change. See outdated_node for a node that starts with a lower version than the ring has."},
    {kTotem, "outdated_node", word, "stop stay", 0, 0, "stop", R, 0, "What a node does that starts with a lower config_version than the ring has: stop, as with Corosync, or stay, so that a reload can mend it."},
    {kTotem, "nodeid", u32, "", 1, kU32, "", R, kInert | kReadOnly, "Id of the local node in old files without a nodelist."},
    {kTotem, "clear_node_high_bit", word, kYesNo, 0, 0, "no", S, kLenient | kReadOnly, "Clears the top bit of node ids derived from addresses."},
    {kTotem, "crypto_cipher", word, "none aes256 aes192 aes128", 0, 0, "", R, kKnetOnly | kRdmaToo | kReadOnly, "Encryption of the traffic over knet, where it needs a crypto_hash; rdma takes only none and aes256, which is AES-256-GCM there. By default aes256 in motet.yaml, with rdma, and where a corosync.conf that names no encryption has a key at the start; else none. udps always encrypts, whatever this says."},
    {kTotem, "crypto_hash", word, "none md5 sha1 sha256 sha384 sha512", 0, 0, "", R, kKnetOnly | kReadOnly, "Authentication of the traffic; needs knet. By default sha256 in motet.yaml, and in corosync.conf if there is a cipher; else none."},
    {kTotem, "crypto_model", word, "nss openssl", 0, 0, "", R, kKnetOnly | kReadOnly, "Library that does the cryptography; nodes may differ. By default nss, but openssl for sha256 on an x86-64 processor without SHA instructions, where that is faster."},
    {kTotem, "secauth", word, kOnOff, 0, 0, "off", R, kLenient | kKnetOnly | kReadOnly, "on is short for crypto_cipher aes256 and crypto_hash sha256."},
    {kTotem, "keyfile", text, "", 0, 0, "", R, kKnetOnly | kUdpsToo | kRdmaToo | kReadOnly, "File with the cluster's key, made with corosync-keygen: at least 128 bytes, of which the first 4096 count; by default authkey beside motet.yaml, with corosync.conf /etc/corosync/authkey."},
    {kTotem, "key", text, "", 0, 0, "", R, kKnetOnly | kUdpsToo | kRdmaToo | kReadOnly, "The key itself, 128 to 4096 bytes; no service or client gets it, but whoever can read this file does, so prefer keyfile."},
    {kTotem, "link_mode", word, "passive active rr", 0, 0, "passive", S, kKnetOnly | kUdpsToo, "Use of several links: best one, all at once, in turn."},
    {kTotem, "ip_version", word, "ipv4 ipv6 ipv4-6 ipv6-4", 0, 0, "", N, kReadOnly, "Family of addresses when names are looked up; by default ipv4 with udp, else ipv6-4: IPv6 before IPv4."},
    {kTotem, "rdma_multicast", word, "auto yes no", 0, 0, "auto", S, kRdmaOnly, "Multicast by the fabric: auto uses it while every node hears it and sends to each node otherwise, yes sends nothing to all without it, no never uses it."},
    {kTotem, "rdma_mtu", u32, "bytes", 0, 4096, "0", S, kRdmaOnly, "Largest datagram; 0 is the device's own, on InfiniBand at most 2048."},
    {kTotem, "rdma_recv_depth", u32, "buffers", 64, 16384, "1024", S, kRdmaOnly, "Buffers for received datagrams; one that finds none is lost."},
    {kTotem, "rdma_send_depth", u32, "requests", 0, 4096, "0", S, kRdmaOnly, "Sends that may be under way; 0 derives it from the number of nodes."},
    {kTotem, "rdma_poll_us", u32, "us", 0, 10000, "0", S, kRdmaOnly, "After each datagram the next one is waited for without sleeping for so long, for shorter round trips at the price of a processor; 0 is never."},
    {kTotem, "netmtu", u32, "bytes", 512, 65536, "", N, kZeroUnset | kReadOnly, "Largest frame; by default 1500 with udp and udpu, 65536 with knet and udps."},
    {kTotem, "ip_dscp", u8, "", 0, 63, "0", N, kDscp, "Mark on every packet by which routers and switches may prefer it (differentiated services); 0 is none."},
    {kTotem, "token", u32, "ms", 0, kDayMs, "3000", L, kZeroUnset | kForAdmins, "Time without a token after which the ring is formed anew; token_coefficient is added for every node after the second, and the sum is at least 30."},
    {kTotem, "token_coefficient", u32, "ms", 0, kDayMs, "650", L, kForAdmins, "Added to token for every node after the second. With 0 a large cluster notices a silent node as soon as a small one."},
    {kTotem, "token_warning", u32, "%", 0, 100, "75", L, kForAdmins | kShownInForce, "Part of the token time after which a late token is logged; 0 never."},
    {kTotem, "token_retransmit", u32, "ms", 30, kDayMs, "", L, kZeroUnset | kForAdmins, "Time after which an unanswered token is sent again; by default derived from token and token_retransmits_before_loss_const."},
    {kTotem, "token_retransmits_before_loss_const", u32, "", 1, 1000, "4", L, kZeroUnset | kForAdmins | kShownInForce, "Number of times the token is sent again before it counts as lost."},
    {kTotem, "hold", u32, "ms", 14, kDayMs, "", L, kZeroUnset | kForAdmins, "Time an idle ring keeps the token at one node; by default derived from token_retransmit."},
    {kTotem, "join", u32, "ms", 30, kDayMs, "50", L, kZeroUnset | kForAdmins | kShownInForce, "Time between two join messages while a ring is formed."},
    {kTotem, "send_join", u32, "ms", 0, kDayMs, "0", L, kForAdmins | kShownInForce, "Upper bound of a random delay before a join message, for large clusters."},
    {kTotem, "consensus", u32, "ms", 30, kDayMs, "", L, kZeroUnset | kForAdmins, "Time to agree on a membership before unresponsive nodes are left out, so that a silent node is out after token + consensus; by default 1.2 times token, never less than join."},
    {kTotem, "merge", u32, "ms", 30, kDayMs, "200", L, kZeroUnset | kForAdmins | kShownInForce, "Idle time after which a ring looks for other rings."},
    {kTotem, "downcheck", u32, "ms", 30, kDayMs, "1000", L, kZeroUnset | kLater | kForAdmins | kShownInForce, "Time between two looks at an interface that is down."},
    {kTotem, "fail_recv_const", u32, "rotations", 1, kU32, "2500", L, kZeroUnset | kForAdmins | kShownInForce, "Rotations of the token in which a node misses one message before it leaves the ring; while the token rests, 2 ms count as one. It never leaves before token + consensus has passed."},
    {kTotem, "seqno_unchanged_const", u32, "rotations", 1, kU32, "30", L, kZeroUnset | kForAdmins | kShownInForce, "Rotations without a message before the token is held; not set, a ring of Motet nodes alone holds it after three."},
    {kTotem, "heartbeat_failures_allowed", u32, "", 0, 1000, "0", L, kForAdmins | kShownInForce, "Corosync's shorter token timer: the token counts as lost after this many times token_retransmit, plus max_network_delay; 0 switches that timer off. Motet's own heartbeats always run."},
    {kTotem, "max_network_delay", u32, "ms", 30, kDayMs, "50", L, kZeroUnset | kForAdmins | kShownInForce, "Longest expected delay of the network; used with heartbeat_failures_allowed."},
    {kTotem, "window_size", u32, "messages", 1, 16382, "50", L, kZeroUnset | kForAdmins | kShownInForce, "Messages all nodes together may send in one rotation of the token. Unset, with max_messages unset: in a ring of Motet nodes only, as much as the network is measured to carry."},
    {kTotem, "max_messages", u32, "messages", 1, 16382, "17", L, kZeroUnset | kForAdmins | kShownInForce, "Messages one node may send at one visit of the token."},
    {kTotem, "miss_count_const", u32, "visits", 1, kU32, "5", L, kZeroUnset | kForAdmins | kShownInForce, "Visits of the token before a missing message is asked for. Unset: 2 in a ring of Motet nodes only."},
    {kTotem, "knet_pmtud_interval", u32, "s", 0, kU32, "30", L, kZeroUnset | kKnetOnly | kUdpsToo | kForAdmins | kShownInForce, "Time between two measurements of the path's largest packet."},
    {kTotem, "knet_mtu", u32, "bytes", 0, 65536, "0", L, kKnetOnly | kUdpsToo | kForAdmins | kShownInForce, "Upper bound of the packet size, which knet then does not measure; less than 576 with IPv4 or 1280 with IPv6 counts as that, and 0 is no bound."},
    {kTotem, "knet_compression_model", word, "none zlib lz4 lz4hc lzo2 lzma bzip2 zstd", 0, 0, "none", S, kKnetOnly | kShownInForce, "Compression of what this node sends; nodes may differ. With zstd it sends lz4, because zstd crashes a Corosync that is set to another model."},
    {kTotem, "knet_compression_threshold", u32, "bytes", 0, kU32, "0", S, kKnetOnly | kShownInForce, "Packets below this size are not compressed; 0 stands for 100."},
    {kTotem, "knet_compression_level", i32, "", 0, kI32, "0", S, kKnetOnly | kShownInForce, "Effort of the compression, as its model counts it."},
    {kTotem, "block_unlisted_ips", word, kYesNo, 0, 0, "yes", L, kLenient | kShownInForce, "Whether packets from addresses outside the nodelist are dropped."},
    {kTotem, "cancel_token_hold_on_retransmit", word, kYesNo, 0, 0, "no", L, kLenient | kForAdmins | kShownInForce, "Whether a request for a lost message ends the holding of the token."},
    {kTotem, "threads", u32, "", 0, kU32, "", R, kInert | kReadOnly, "Number of threads in files of Corosync 2."},
    {kTotem, "rrp_mode", text, "", 0, 0, "", R, kInert | kReadOnly, "Redundant ring mode of Corosync 2; read by dlm."},
    {kTotem, "rrp_<name>", u32, "", 0, kU32, "", R, kInert, "Redundant ring timers of Corosync 2."},

    {kLink, "linknumber", u8, "", 0, 7, "0", X, 0, "Number of the link this item tunes."},
    {kLink, "bindnetaddr", text, "", 0, 0, "", R, kInert, "Network to bind to in old udp files; the nodelist decides."},
    {kLink, "mcastaddr", text, "", 0, 0, "", N, 0, "Multicast address of udp and rdma; by default 239.192.x.y derived from cluster_name."},
    {kLink, "broadcast", word, kYesNo, 0, 0, "no", N, kLenient, "udp: send to 255.255.255.255 instead of a multicast address."},
    {kLink, "mcastport", u16, "", 1, kU16, "", N, 0, "UDP port, the same on all nodes; a link that a reload adds gets it at once; by default 5405 plus the link number, with rdma 5405. udp sends from the port below it."},
    {kLink, "ttl", u8, "hops", 0, kU8, "1", N, 0, "udp: how many networks a multicast may reach; 0 keeps it on the machine, 1 in its own network."},
    {kLink, "knet_link_priority", u8, "", 0, kU8, "1", R, kKnetOnly | kUdpsToo, "Priority of the link in link_mode passive; the highest one that is up carries the traffic. 0 is the same as 1."},
    {kLink, "knet_ping_interval", u32, "ms", 0, kDayMs, "", R, kZeroUnset | kKnetOnly | kUdpsToo, "Time between two pings; by default token / (2 * knet_pong_count)."},
    {kLink, "knet_ping_timeout", u32, "ms", 0, kDayMs, "", R, kZeroUnset | kKnetOnly | kUdpsToo, "Time without an answer after which the link is down; by default token / knet_pong_count, with knet at least 200."},
    {kLink, "knet_ping_precision", u32, "samples", 0, kU32, "2048", R, kZeroUnset | kKnetOnly | kUdpsToo, "Samples in the average of the latency; udps ignores this key."},
    {kLink, "knet_pong_count", u32, "", 0, kU32, "2", R, kZeroUnset | kKnetOnly | kUdpsToo, "Answers in a row that udps needs before a link is up; more than 255 are 255. A link of knet is up with the first answer, so there this key only sets the defaults of the ping times."},
    {kLink, "knet_transport", word, "udp sctp", 0, 0, "udp", R, kKnetOnly, "Protocol of the link; sctp is refused."},
    {"totem.interface.member", "memberaddr", text, "", 0, 0, "", R, kInert, "Address of one member in files of Corosync 1."},

    {kNode, "nodeid", u32, "", 0, kU32, "", R, kZeroUnset, "Id of the node, unique; at most 65535 with knet. udp, udpu and rdma derive it from an IPv4 address when it is absent."},
    {kNode, "name", text, "", 0, 0, "", R, 0, "Name of the node, unique; a node finds itself by its host name, else by its address."},
    {kNode, "ring<n>_addr", text, "", 0, 0, "", R, 0, "Address or host name of the node on link 0 to 7. All nodes have the same links; more than one needs knet, udps or rdma (two links at most), and a list without link 0 needs knet or udps. A peer whose name does not resolve counts as down, but needs a nodeid. While a link is down its name is looked up again, at least every 30 s; another address is then used in turn with the last one that worked."},
    {kNode, "quorum_votes", u32, "votes", 0, 65535, "1", R, 0, "Votes of the node."},
    {kNode, "datacenterid", u32, "", 0, kU32, "", R, kInert, "Data centre of the node, for quorum devices."},

    {kQuorum, "provider", word, "corosync_votequorum majority all", 0, 0, "", N, 0, "Who decides about quorum: votes, or the node list alone (more than half of it, or all); without it every node may always act."},
    {kQuorum, "expected_votes", u32, "votes", 0, kU32, "", L, kZeroUnset | kForAdmins, "Votes of a complete cluster; by default the sum of the nodelist."},
    {kQuorum, "votes", u32, "votes", 0, kU32, "1", L, kInert | kForAdmins, "Votes of the local node in old files without a nodelist."},
    {kQuorum, "two_node", u8, "", 0, 1, "0", L, kForAdmins, "Lets one of exactly two nodes go on alone; implies wait_for_all."},
    {kQuorum, "wait_for_all", u8, "", 0, 1, "", S, kReadOnly, "After a full stop no quorum until all nodes were seen once; by default 1 with two_node and with last_man_standing."},
    {kQuorum, "last_man_standing", u8, "", 0, 1, "0", S, kReadOnly, "Lowers the expected votes step by step while nodes leave; needs one vote per node."},
    {kQuorum, "last_man_standing_window", u32, "ms", 0, kDayMs, "10000", S, kZeroUnset | kReadOnly, "Time between two such steps."},
    {kQuorum, "auto_tie_breaker", u8, "", 0, 1, "0", S, kReadOnly, "Lets one half of an evenly split cluster go on."},
    {kQuorum, "auto_tie_breaker_node", text, "", 0, 0, "lowest", S, kReadOnly, "Which half: the one with the lowest id, the highest, or the first of a list of ids that is there."},
    {kQuorum, "allow_downscale", u8, "", 0, 1, "0", S, kReadOnly, "Lowers the expected votes when a node leaves in order; switches expected_votes_tracking on."},
    {kQuorum, "expected_votes_tracking", u8, "", 0, 1, "0", S, kReadOnly, "Remembers the highest expected votes ever seen."},
    {kQuorum, "leaving_timeout", u32, "ms", 0, kDayMs, "10000", X, kInert, "Read from old files, without effect in Corosync too."},
    {"quorum.witness", "host", text, "", 0, 0, "", R, 0, "Address or name of the witness. Change it only to follow the same witness; motetctl witness add replaces one."},
    {"quorum.witness", "port", u16, "", 1, kU16, "5402", R, 0, "UDP port of the witness."},
    {"quorum.witness", "id", text, "", 0, 0, "0", R, 0, "Goes into the key of the witness, and tells this cluster from others of its name there."},
    {"quorum.witness", "prefer", u32, "", 0, kU32, "", R, kZeroUnset, "Id of the node whose half goes on after a split; by default the lowest."},
    {kDevice, "model", text, "", 0, 0, "", L, kForAdmins, "Kind of the quorum device, net for corosync-qdevice; without it this section is ignored. That daemon takes its keys, but for the heuristics, only when it restarts; motetctl apply sees to that."},
    {kDevice, "votes", u32, "votes", 0, kU32, "", L, kForAdmins, "Votes of the device; by default nodes - 1 when every node has one vote."},
    {kDevice, "timeout", u32, "ms", 0, kDayMs, "10000", L, kZeroUnset | kForAdmins, "Time without a vote of the device after which it counts as gone."},
    {kDevice, "sync_timeout", u32, "ms", 0, kDayMs, "30000", L, kZeroUnset | kForAdmins, "The same while a membership is formed."},
    {kDevice, "master_wins", u8, "", 0, 1, "0", L, kForAdmins, "Lets the part with the device go on with its vote alone."},
    {kNet, "tls", word, "on off required", 0, 0, "on", L, 0, "Use of TLS towards the device's server."},
    {kNet, "host", text, "", 0, 0, "", R, kReadOnly, "Address of the device's server; corosync-qdevice must restart for it. The configuration file alone decides about it."},
    {kNet, "port", u16, "", 1, kU16, "5403", L, 0, "TCP port of the device's server."},
    {kNet, "algorithm", text, "", 0, 0, "ffsplit", L, kForAdmins | kHarmless, "How the server decides."},
    {kNet, "tie_breaker", text, "", 0, 0, "lowest", L, kForAdmins | kHarmless, "Which half wins: lowest, highest, or a node id."},
    {kNet, "connect_timeout", u32, "ms", 0, kDayMs, "", L, kForAdmins, "Time to wait for the server."},
    {kNet, "force_ip_version", word, "0 4 6", 0, 0, "0", L, 0, "Family of the server's address, 0 for any."},
    {kNet, "keep_active_partition_tie_breaker", word, kOnOff, 0, 0, "on", L, kForAdmins, "Prefers the half that was active before."},
    {kHeuristics, "mode", word, "on sync off", 0, 0, "off", L, 0, "When the commands are run."},
    {kHeuristics, "timeout", u32, "ms", 0, kDayMs, "", L, kForAdmins, "Time all commands together may take."},
    {kHeuristics, "sync_timeout", u32, "ms", 0, kDayMs, "", L, kForAdmins, "The same while a membership is formed."},
    {kHeuristics, "interval", u32, "ms", 0, kDayMs, "", L, kForAdmins, "Time between two runs in mode on."},
    {kHeuristics, "exec_<name>", text, "", 0, 0, "", R, 0, "One command; all of them must succeed."},

    {kLogging, root::kToStderr.name, word, kYesNo, 0, 0, root::kToStderr.fallback, L, 0, "Log lines go to standard error while motet stays in the foreground."},
    {kLogging, "to_syslog", word, kYesNo, 0, 0, "yes", L, 0, "Log lines go to the system log; in the foreground only when this is written."},
    {kLogging, root::kToLogfile.name, word, kYesNo, 0, 0, root::kToLogfile.fallback, R, 0, "Log lines go to logfile. Not through cmap, as logfile."},
    {kLogging, "logfile", text, "", 0, 0, "", R, 0, "Path of the log file. The configuration file alone decides about it: motet opens it as root, so no client may choose it through cmap."},
    {kLogging, "logfile_priority", word, kPriorities, 0, 0, "info", L, 0, "Least important lines that go to logfile, of those that debug and --log-level let pass; not set, all of those go there, debug lines too."},
    {kLogging, "syslog_priority", word, kPriorities, 0, 0, "info", L, 0, "Least important lines that go to the system log; not set, debug lines go there too while debug is on."},
    {kLogging, root::kFacility.name, word, "daemon local0 local1 local2 local3 local4 local5 local6 local7 auth authpriv cron ftp kern lpr mail news syslog user uucp",
     0, 0, root::kFacility.fallback, L, 0, "Facility in the system log."},
    {kLogging, root::kDebug.name, word, "on off trace", 0, 0, root::kDebug.fallback, L, kForAdmins, "Debug lines too; trace is the same as on."},
    {kLogging, root::kTimestamp.name, word, "on off hires", 0, 0, root::kTimestamp.fallback, L, 0, "Time in front of a line: seconds, none, milliseconds."},
    {kLogging, root::kFileline.name, word, kOnOff, 0, 0, root::kFileline.fallback, L, kForAdmins, "File and line of the source in every log line."},
    {kLogging, root::kFunctionName.name, word, kOnOff, 0, 0, root::kFunctionName.fallback, L, kForAdmins, "Function of the source in every log line."},
    {kLogging, root::kBlackbox.name, word, kOnOff, 0, 0, root::kBlackbox.fallback, L, 0, "Keeps a flight recorder in memory."},
    {kLogging, "to_file", word, kYesNo, 0, 0, "", R, kOldName, "Old name of to_logfile."},
    {kLogging, "syslog_level", word, kPriorities, 0, 0, "", L, kOldName, "Old name of syslog_priority."},
    {kSubsys, "subsys", text, "", 0, 0, "", L, kRequired, "Name of the subsystem: MAIN, TOTEM, KNET, SYNC, SERV, CFG, CPG, QUORUM, VOTEQ, CMAP, MON, WD, SAM, YKD, QB, LOG, ICMAP or QDEVICE."},
    {kSubsys, "to_stderr", word, kYesNo, 0, 0, "", L, 0, "As logging.to_stderr."},
    {kSubsys, "to_syslog", word, kYesNo, 0, 0, "", L, 0, "As logging.to_syslog."},
    {kSubsys, "to_logfile", word, kYesNo, 0, 0, "", R, 0, "As logging.to_logfile."},
    {kSubsys, "logfile", text, "", 0, 0, "", R, 0, "As logging.logfile, which is also the default."},
    {kSubsys, "logfile_priority", word, kPriorities, 0, 0, "", L, 0, "As logging.logfile_priority."},
    {kSubsys, "syslog_priority", word, kPriorities, 0, 0, "", L, 0, "As logging.syslog_priority."},
    {kSubsys, "syslog_facility", word, "daemon local0 local1 local2 local3 local4 local5 local6 local7 auth authpriv cron ftp kern lpr mail news syslog user uucp",
     0, 0, "", L, 0, "As logging.syslog_facility."},
    {kSubsys, "debug", word, "on off trace", 0, 0, "", L, 0, "As logging.debug, for the process that does the subsystem's work."},
    {kSubsys, "to_file", word, kYesNo, 0, 0, "", R, kOldName, "Old name of to_logfile."},
    {kSubsys, "syslog_level", word, kPriorities, 0, 0, "", L, kOldName, "Old name of syslog_priority."},

    {kSystem, "qb_ipc_type", word, "native shm socket", 0, 0, "native", R, kInert, "Kind of Corosync's client connections; Motet has one kind only."},
    {kSystem, root::kSchedRr.name, word, "auto yes no", 0, 0, root::kSchedRr.fallback, N, 0, "Real-time scheduling of motet-membership: auto while the machine makes it wait for a processor and for a minute or more after that, yes always, no never."},
    {kSystem, root::kPriority.name, text, "", 0, 0, root::kPriority.fallback, N, 0, "Real-time priority of motet-membership: max, min or a number from 1 to 99; with sched_rr no a nice value from -20 to 19, max being the best and 0 the default."},
    {kSystem, root::kRootCgroup.name, word, "yes no auto", 0, 0, root::kRootCgroup.fallback, N, 0, "Moves the processes to the root control group when real-time scheduling needs it."},
    {kSystem, "allow_knet_handle_fallback", word, kYesNo, 0, 0, "no", N, kKnetOnly, "Without effect: Motet always accepts small socket buffers when the privilege for large ones is missing."},
    {kSystem, "state_dir", text, "", 0, 0, "", N, 0, "Directory of the ring id and other state; by default /var/lib/motet, which is also used, with a warning, where this one cannot be written. The option --state-dir wins."},

    {"uidgid", "uid", text, "", 0, 0, "", R, 0, "User, by name or number."},
    {"uidgid", "gid", text, "", 0, 0, "", R, 0, "Group, by name or number. Only the group that a process runs as counts, and only for a user who has no item."},
    {"uidgid", "role", word, "read member admin", 0, 0, "", R, 0, "read may look at everything; member may also join cpg_groups, write below cmap_prefixes and use libsam; admin, the default, may run the cluster. It wins over a grant through cmap. A reload ends the connections of a user who loses a right."},
    {"uidgid", "cpg_groups", text, "", 0, 0, "", R, 0, "Groups that a member may join, separated by blanks; a name that ends with * stands for all that begin so."},
    {"uidgid", "cmap_prefixes", text, "", 0, 0, "", R, 0, "Beginnings of the keys that a member may write, separated by blanks; the node's own keys are never among them."},

    {kResources, root::kWatchdogDevice.name, text, "", 0, 0, root::kWatchdogDevice.fallback, R, kReadOnly, "Watchdog device, or off. The configuration file alone decides about it, as about logging.logfile."},
    {kResources, root::kWatchdogTimeout.name, u32, "s", 2, root::kWatchdogTimeout.max, root::kWatchdogTimeout.fallback, L, 0, "Time after which the watchdog resets the machine."},
    {kMemory, "recovery", word, "none watchdog reboot shutdown", 0, 0, "none", L, 0, "What happens above max."},
    {kMemory, "max", text, "", 0, 0, "", L, kHarmless, "Largest allowed share of the memory, in percent; not set, the memory is not watched."},
    {kMemory, "poll_period", u64, "ms", 500, 120000, "3000", L, 0, "Time between two looks."},
    {kLoad, "recovery", word, "none watchdog reboot shutdown", 0, 0, "none", L, 0, "What happens above max."},
    {kLoad, "max", text, "", 0, 0, "", L, kHarmless, "Largest allowed load average of 15 minutes; not set, the load is not watched."},
    {kLoad, "poll_period", u64, "ms", 500, 120000, "3000", L, 0, "Time between two looks."},

    {"nozzle", "name", text, "", 0, 0, "", R, kRefused, "Name of the interface."},
    {"nozzle", "ipaddr", text, "", 0, 0, "", R, kLater, "Network of the interface; the node id is added."},
    {"nozzle", "ipprefix", text, "", 0, 0, "", R, kLater, "Length of the network prefix."},
    {"nozzle", "macaddr", text, "", 0, 0, "", R, kLater, "Hardware address of the interface."},

    {"pload", "count", text, "", 0, 0, "1500000", X, kInert, "Number of test messages."},
    {"pload", "size", text, "", 0, 0, "300", X, kInert, "Size of a test message."},

    {"services", "name", text, "", 0, 0, "", S, kRequired, "Name of the service, in log and status and of its socket NAME.sock: lower-case letters, digits and -, at most 15."},
    {"services", "program", text, "", 0, 0, "", S, kRequired, "Absolute path of the program; root's, and writable by nobody else."},
    {"services", "id", u32, "", 32, 63, "", S, kRequired, "Number of the service in messages between nodes, the same on every node."},
    {"services", "user", text, "", 0, 0, "", S, 0, "User the program runs as when motet is started by root; by default motet- and the name."},

    {"workers", "spin_us", u32, "us", 0, 1000, "60", S, 0, "Time a busy worker, and membership on a node that is alone, looks for more work before it sleeps: lower latency for processor time."},

    {"sam", "restart_burst", u32, "restarts", 1, 100000, "10", S, 0, "Restarts of one application within restart_window that are free of delay."},
    {"sam", "restart_window", u32, "s", 1, 86400, "60", S, 0, "Time in which as many restarts as restart_burst are forgotten."},
    {"sam", "restart_delay_max", u32, "ms", 0, kDayMs, "30000", S, 0, "Longest pause before a restart beyond the burst; the first is 100 ms, each further one twice as long."},
    {"sam", "restarts_max", u32, "restarts", 0, 1000000, "0", S, 0, "Restarts within restart_window, in all, after which an application is given up; 0: never."},

    {"ipc", root::kConnections.name, u32, "", 16, root::kConnections.max, root::kConnections.fallback, R, 0, "Client connections of one service; further ones are refused."},
    {"ipc", root::kConnectionsOfUser.name, u32, "", 1, root::kConnectionsOfUser.max, root::kConnectionsOfUser.fallback, R, 0, "Client connections of one user other than root, in one service."},
    {"ipc", "client_backlog_bytes", u64, "bytes", 65536, 1073741824, "201326592", S, 0, "Events kept for a slow client beyond its ring; above it the client is cut off. All clients of a service together get 256 MiB."},

    {"metrics", "listen", text, "", 0, 0, "", S, 0, "Where /metrics is served as OpenMetrics text: the path of a Unix socket or a loopback address and port, such as 127.0.0.1:19664; everybody on this node may read it. By default nowhere."},
};
// clang-format on

template <std::size_t Size>
struct Path {
    std::array<char, Size> text{};
    constexpr Path(const char (&path)[Size]) { std::copy_n(path, Size, text.begin()); }
};

constexpr std::size_t row_of(std::string_view path) {
    const std::size_t dot = path.rfind('.');
    const std::string_view section = dot == path.npos ? "" : path.substr(0, dot), name = path.substr(dot + 1);
    std::size_t row = 0;
    while (row < std::size(kKeys) && (kKeys[row].name != name || kKeys[row].section != section)) ++row;
    return row;
}

}  // namespace table

constexpr bool is_switch(const Key& key) {
    return key.unit == table::kYesNo || key.unit == table::kOnOff || (key.type == Type::u8 && key.max == 1);
}

template <class T>
constexpr Setting<T> setting_of(const Key& key) {
    return {key.section, key.name, key.fallback, key.max, key.has(kZeroUnset) || key.min > 0};
}

}  // namespace motet::config

namespace motet {

// "totem.join"_key is that key, with the type, the default and the range of its row. A list has no number in the path:
// "totem.interface.ttl"_key.of(0).
template <config::table::Path Path>
constexpr auto operator""_key() {
    using config::setting_of, config::Type;
    constexpr std::size_t kRow = config::table::row_of(Path.text.data());
    static_assert(kRow < std::size(config::table::kKeys), "the schema has no such key");
    constexpr config::Key kKey = config::table::kKeys[kRow];
    if constexpr (is_switch(kKey))
        return setting_of<bool>(kKey);
    else if constexpr (kKey.type == Type::text || kKey.type == Type::word)
        return setting_of<std::string_view>(kKey);
    else if constexpr (kKey.unit == "ms")
        return setting_of<Duration>(kKey);
    else if constexpr (kKey.type == Type::u8)
        return setting_of<std::uint8_t>(kKey);
    else if constexpr (kKey.type == Type::u16)
        return setting_of<std::uint16_t>(kKey);
    else if constexpr (kKey.type == Type::u32)
        return setting_of<std::uint32_t>(kKey);
    else if constexpr (kKey.type == Type::i32)
        return setting_of<std::int32_t>(kKey);
    else
        return setting_of<std::uint64_t>(kKey);
}

}  // namespace motet
