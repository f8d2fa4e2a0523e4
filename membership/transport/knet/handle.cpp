// Parameters are those of Corosync 3.1 where a peer could notice them.
#include "membership/transport/knet/handle.h"

extern "C" {
#include <libknet.h>
}

#ifdef __x86_64__
#include <cpuid.h>
#endif
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>
#include <utility>

#include "libs/base/log.h"
#include "libs/wire/header.h"
#include "membership/transport/common/guard.h"
#include "membership/transport/knet/compression.h"
#include "membership/transport/knet/core/links.h"
#include "membership/transport/knet/send_progress.h"

namespace motet::transport {
namespace {

constexpr std::int8_t kChannel = 0;                 // Totem's, on every node
constexpr int kDataBuffer = 8 << 20;                // bytes between us and libknet, asked for
constexpr int kLogPipe = 1 << 20;                   // bytes; full, libknet's threads wait for the reader

Error failed(const char* what) { return error("knet: %s: %s", what, std::strerror(errno)); }

void copy_name(char* to, std::size_t size, const std::string& from) {
    std::memset(to, 0, size);
    from.copy(to, size - 1);
}

// While one lives, memory that is given back is overwritten: libknet 1.25 frees its copies of keys as they are.
// And new memory is zero: for a hash without a cipher, libknet uses sizes that it has never set.
// Small blocks pass this thread's cache untouched, so that is wiped before and after.
class WipingAllocator {
public:
    WipingAllocator() {
        mallopt(M_PERTURB, 0xff);   // new blocks get its complement
        wipe_cache();
    }
    ~WipingAllocator() {
        wipe_cache();
        mallopt(M_PERTURB, 0);
    }

private:
    static void wipe_cache() {
        constexpr std::size_t kCachedMax = 1032, kStep = 16, kPerSize = 7;   // glibc's
        for (std::size_t size = kStep + 8; size <= kCachedMax; size += kStep) {
            void* blocks[kPerSize];
            for (void*& block : blocks)
                if ((block = std::malloc(size)) != nullptr) explicit_bzero(block, malloc_usable_size(block));
            for (void* block : blocks) std::free(block);
        }
    }
};

// This process's AF_UNIX sockets.
std::vector<int> local_sockets() {
    std::vector<int> found = open_descriptors();
    std::erase_if(found, [](int fd) {
        int family = 0;
        socklen_t size = sizeof family;
        return getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &size) != 0 || family != AF_UNIX;
    });
    return found;
}

// libknet makes the pair of sockets between us and itself: later versions refuse one that is made here. It tells our end only, and
// what it can put in for us is bounded by the buffer of the other one, which is found by what was not there before.
Result<int> add_data_socket(knet_handle* handle) {
    const std::vector<int> before = local_sockets();
    int data = 0;
    std::int8_t channel = kChannel;
    if (knet_handle_add_datafd(handle, &data, &channel) != 0) return failed("data socket");
    for (const int end : local_sockets()) {
        if (std::find(before.begin(), before.end(), end) != before.end()) continue;
        for (const auto& [forced, plain] : {std::pair{SO_SNDBUFFORCE, SO_SNDBUF}, std::pair{SO_RCVBUFFORCE, SO_RCVBUF}})
            if (setsockopt(end, SOL_SOCKET, forced, &kDataBuffer, sizeof kDataBuffer) != 0)
                setsockopt(end, SOL_SOCKET, plain, &kDataBuffer, sizeof kDataBuffer);
    }
    return data;
}

void ignore_socket_events(void*, int, std::int8_t, std::uint8_t, int, int) {}

knet_handle_crypto_cfg crypto_config(const std::string& model, const std::string& cipher, const std::string& hash) {
    knet_handle_crypto_cfg c{};
    copy_name(c.crypto_model, sizeof c.crypto_model, model);
    copy_name(c.crypto_cipher_type, sizeof c.crypto_cipher_type, cipher);
    copy_name(c.crypto_hash_type, sizeof c.crypto_hash_type, hash);
    return c;
}

// With its last slash; "" if it is not known.
std::string plugin_folder() {
    Dl_info library{};
    char real[PATH_MAX];
    if (dladdr(reinterpret_cast<const void*>(&knet_handle_new_ex), &library) == 0 || realpath(library.dli_fname, real) == nullptr) return "";
    const std::string path(real);
    return path.substr(0, path.rfind('/')) + "/kronosnet/";
}

bool has_crypto_plugin(const std::string& model) { return access((plugin_folder() + "crypto_" + model + ".so").c_str(), R_OK) == 0; }

// Without the processor's SHA instructions NSS hashes in plain C, and OpenSSL is much faster. With them NSS is.
bool nss_hashes_slowly() {
#ifdef __x86_64__
    unsigned a = 0, features = 0, c = 0, d = 0;
    return __get_cpuid_count(7, 0, &a, &features, &c, &d) == 0 || (features & bit_SHA) == 0 || secure_getenv("NSS_DISABLE_HW_SHA") != nullptr;
#else
    return false;
#endif
}

}  // namespace

// Where a frame goes. Called in libknet's threads; on the way in it sees what the network sent.
struct Handle::Routing {
    std::atomic<std::uint64_t> malformed{0};
    std::array<std::atomic<std::uint32_t>, KNET_MAX_HOST> frames{};     // by their sender
    SendProgress progress;
    std::mutex audience_lock;
    std::vector<knet_node_id_t> audience, audience_of_data;
    static inline thread_local bool direct = false;

    // False: it is for all.
    bool name_audience(const wire::Header& header, knet_node_id_t* to, std::size_t* count) {
        const std::scoped_lock held(audience_lock);
        const std::vector<knet_node_id_t>& nodes = header.type == wire::FrameType::mcast ? audience_of_data : audience;
        std::ranges::copy(nodes, to);
        *count = nodes.size();
        return !nodes.empty();
    }

    static int route(void* self, const unsigned char* data, ssize_t size, std::uint8_t direction, knet_node_id_t, knet_node_id_t from, std::int8_t* channel,
                     knet_node_id_t* to, std::size_t* count) {
        if (direction == KNET_NOTIFY_TX && !direct) static_cast<Routing*>(self)->progress.count_one();
        if (direction == KNET_NOTIFY_RX) static_cast<Routing*>(self)->frames[from].fetch_add(1, std::memory_order_relaxed);
        const wire::Decoded<wire::Header> header = wire::decode_header(ByteView(data, size > 0 ? static_cast<std::size_t>(size) : 0));
        if (!header || (channel != nullptr && *channel != kChannel)) {
            if (direction == KNET_NOTIFY_RX) static_cast<Routing*>(self)->malformed.fetch_add(1, std::memory_order_relaxed);
            return -1;
        }
        if (header->target == 0) return direction == KNET_NOTIFY_TX && static_cast<Routing*>(self)->name_audience(*header, to, count) ? 0 : 1;
        to[0] = static_cast<knet_node_id_t>(header->target);
        *count = 1;
        return 0;
    }
};

void Handle::set_audience(std::span<const NodeId> nodes, std::span<const NodeId> of_data) {
    const std::scoped_lock held(routing_->audience_lock);
    routing_->audience.assign(nodes.begin(), nodes.end());
    routing_->audience_of_data.assign(of_data.begin(), of_data.end());
}

Status Handle::open(const KnetConfig& config, const Key& key) {
    // With arenas of their own, threads make the C library open files under /proc and /sys, which are out of reach later.
    mallopt(M_ARENA_MAX, 1);
    if (pipe2(log_, O_NONBLOCK | O_CLOEXEC) != 0) return failed("pipe");
    fcntl(log_[1], F_SETPIPE_SZ, kLogPipe);

    // Its threads have what their maker has. Without the privileged flag: buffers are enlarged afterwards, by us.
    int why = 0;
    const auto make = [&] {
        notes_.start(log_[0]);
        handle_ = knet_handle_new_ex(static_cast<knet_node_id_t>(config.self), log_[1], KNET_LOG_WARN, 0);
        why = errno;
        if (handle_ != nullptr) setter_.start(handle_);
    };
    if (config.start_threads) {
        if (const Status started = config.start_threads(make); !started) return started;
    } else {
        make();
    }
    errno = why;
    if (handle_ == nullptr) return failed("no handle");
    knet_log_set_loglevel(handle_, KNET_SUB_RX, KNET_LOG_DEBUG);
    knet_log_set_loglevel(handle_, KNET_SUB_HEARTBEAT, KNET_LOG_DEBUG);

    routing_ = new Routing;
    if (const Status set = set_parameters(config); !set) return set;
    if (knet_handle_enable_filter(handle_, routing_, Routing::route) != 0) return failed("routing");
    if (knet_handle_enable_sock_notify(handle_, nullptr, ignore_socket_events) != 0) return failed("socket events");
    changes_.readable = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (changes_.readable < 0 || knet_host_enable_status_change_notify(handle_, &changes_, tell_change) != 0) return failed("changes of links");
    const Result<int> data = add_data_socket(handle_);
    if (!data) return data.error();
    data_ = *data;
    prefers_openssl_ = nss_hashes_slowly() && has_crypto_plugin("openssl");
    if (config.crypto.on()) {
        if (const Status set = set_slot(config.crypto, key, 1); !set) return set;
        if (knet_handle_crypto_use_config(handle_, 1) != 0) return failed("crypto");
        slot_ = 1;
        if (knet_handle_crypto_rx_clear_traffic(handle_, KNET_CRYPTO_RX_DISALLOW_CLEAR_TRAFFIC) != 0) return failed("refusing clear traffic");
    }
    reads_zstd_ = map_compression_plugins(plugin_folder());
    load_crypto_models(config.crypto);
    // A reload accepts any level, and the node must not fail to start for it afterwards.
    if (const Status set = set_compression(handle_, config, reads_zstd_); !set)
        MOTET_LOG(warning, "frames are sent without compression: %s", set.error().text.c_str());
    reads_zstd_ |= config.compression_model == "zstd";
    if (knet_handle_setfwd(handle_, 1) != 0) return failed("forwarding");
    return Done{};
}

// A reload may switch encryption on or name the other library, and files are out of reach then. A key that is set and never used
// makes libknet load and initialise each library now.
void Handle::load_crypto_models(const Crypto& in_use) {
    constexpr std::uint8_t kSpareSlot = 2;
    for (const char* model : {"nss", "openssl"}) {
        if ((in_use.on() && model_of(in_use) == model) || !has_crypto_plugin(model)) continue;
        knet_handle_crypto_cfg unused = crypto_config(model, "aes256", "sha256");
        unused.private_key_len = KNET_MIN_KEY_LEN;
        if (knet_handle_crypto_set_config(handle_, &unused, kSpareSlot) != 0) continue;   // the reload that needs it says so
        unused = crypto_config("none", "none", "none");
        (void)knet_handle_crypto_set_config(handle_, &unused, kSpareSlot);
    }
}

// Both libraries make the same packets.
std::string Handle::model_of(const Crypto& crypto) const {
    if (!crypto.model.empty()) return crypto.model;
    return prefers_openssl_ && crypto.hash == "sha256" ? "openssl" : "nss";
}

Status Handle::set_slot(const Crypto& crypto, const Key& key, std::uint8_t slot) {
    const std::string model = model_of(crypto);
    knet_handle_crypto_cfg c = crypto_config(model, crypto.cipher, crypto.hash);
    std::memcpy(c.private_key, key.bytes().data(), key.bytes().size());
    c.private_key_len = static_cast<unsigned>(key.bytes().size());
    const WipingAllocator wiping;
    const int result = knet_handle_crypto_set_config(handle_, &c, slot);
    const int why = errno;
    explicit_bzero(&c, sizeof c);
    if (result == 0) {
        MOTET_LOG(info, "knet uses the library %s for its cryptography", model.c_str());
        return Done{};
    }
    return error("knet: %s with %s and %s cannot be set up: %s. Is the plug-in of crypto_model %s installed, and does the plug-in know the algorithm?",
                 model.c_str(), crypto.cipher.c_str(), crypto.hash.c_str(), result == -2 ? "refused by the library" : std::strerror(why),
                 model.c_str());
}

Status Handle::install(const Crypto& crypto, const Key& key) {
    if (other_) return error("a change of the key is under way already; finish that change first");
    const std::uint8_t slot = !crypto.on() ? 0 : slot_ == 1 ? 2 : 1;
    if (slot == 0 && knet_handle_crypto_rx_clear_traffic(handle_, KNET_CRYPTO_RX_ALLOW_CLEAR_TRAFFIC) != 0) return failed("accepting clear traffic");
    if (slot != 0)
        if (const Status set = set_slot(crypto, key, slot); !set) return set;
    other_ = {slot, true};
    return Done{};
}

Status Handle::use_installed() {
    if (!other_ || !other_->is_newer) return error("there is no new key to switch to");
    if (knet_handle_crypto_use_config(handle_, other_->slot) != 0) return failed("switching the key");
    other_ = {std::exchange(slot_, other_->slot), false};
    return Done{};
}

Status Handle::forget_old() {
    if (!other_) return Done{};
    if (other_->slot != 0) {
        knet_handle_crypto_cfg none = crypto_config("none", "none", "none");
        const WipingAllocator wiping;
        if (knet_handle_crypto_set_config(handle_, &none, other_->slot) != 0) return failed("forgetting the old key");
    }
    const auto clear = slot_ == 0 ? KNET_CRYPTO_RX_ALLOW_CLEAR_TRAFFIC : KNET_CRYPTO_RX_DISALLOW_CLEAR_TRAFFIC;
    if (knet_handle_crypto_rx_clear_traffic(handle_, clear) != 0) return failed("clear traffic");
    other_.reset();
    return Done{};
}

void Handle::clear_link(NodeId node, std::uint8_t link) {
    const auto id = static_cast<knet_node_id_t>(node);
    (void)knet_link_set_enable(handle_, id, link, 0);
    (void)knet_link_clear_config(handle_, id, link);
    links_.erase({node, link});
}

void Handle::remove_node(NodeId node) {
    std::uint8_t links[KNET_MAX_LINK];
    std::size_t count = 0;
    const auto id = static_cast<knet_node_id_t>(node);
    if (knet_link_get_link_list(handle_, id, links, &count) == 0)
        for (std::size_t i = 0; i < count; ++i) clear_link(node, links[i]);
    (void)knet_host_remove(handle_, id);
    std::erase(hosts_, node);
}

Status Handle::set_link(knet::LinkId id, const KnetConfig::Ends& ends) {
    Result<Address> from = parse_address(ends.own, ends.port), to = parse_address(ends.peer, ends.port);
    if (!from) return from.error();
    if (!to) return to.error();
    if (knet_link_set_config(handle_, static_cast<knet_node_id_t>(id.peer), id.link, KNET_TRANSPORT_UDP, &from->storage, &to->storage, KNET_LINK_FLAG_TRAFFICHIPRIO) == 0) {
        links_[id] = ends;
        return Done{};
    }
    return error("cannot open link %u at %s port %u: %s; %s", id.link, ends.own.c_str(), ends.port, std::strerror(errno),
                 errno == EADDRINUSE ? "another program, perhaps another node on this machine, has the port"
                                     : "check the address, the port and the permissions");
}

Status Handle::tune_link(const KnetConfig& config, const knet::SetPings& timers) {
    const auto id = static_cast<knet_node_id_t>(timers.id.peer);
    const std::uint8_t n = timers.id.link;
    const KnetLink& link = config.links[n];
    if (!setter_.set_now(timers)) return failed("knet_ping_interval, knet_ping_timeout, knet_ping_precision");
    if (knet_link_set_pong_count(handle_, id, n, 1) != 0) return failed("knet_pong_count");
    if (knet_link_set_priority(handle_, id, n, link.priority) != 0) return failed("knet_link_priority");
    return Done{};
}

Status Handle::enable_link(NodeId node, std::uint8_t n) {
    if (knet_link_set_enable(handle_, static_cast<knet_node_id_t>(node), n, 1) != 0) return failed("enabling a link");
    return Done{};
}

// The call fails only for a link that libknet lacks.
void Handle::switch_links(const knet::SwitchLinks& order) {
    for (const auto& [id, ends] : links_)
        if (id.peer == order.peer) (void)knet_link_set_enable(handle_, static_cast<knet_node_id_t>(id.peer), id.link, order.on ? 1 : 0);
}

Status Handle::renew_link(const KnetConfig& config, knet::LinkId id) {
    const std::optional<KnetConfig::Ends> ends = config.ends(id.peer, id.link);
    if (!ends) return Done{};
    clear_link(id.peer, id.link);
    if (const Status set = set_link(id, *ends); !set) return set;
    if (const Status tuned = tune_link(config, knet::timers_of(config, id, {config.links[id.link].ping_interval})); !tuned) return tuned;
    return enable_link(id.peer, id.link);
}

Status Handle::set_nodes(const KnetConfig& config, const TimersOf& timers_of) {
    if (config.find(config.self) == nullptr) return error("this node (%u) is not in the nodelist", config.self);
    // Each link that goes makes libknet measure the others. A measurement that begins during one of these calls is not ended by it, and keeps
    // libknet's lock for as long as it waits for a peer that has moved already. Under a limit there is none; set_parameters() lifts that.
    if (!hosts_.empty()) limit_packets(knet::PathSearch::kSmallest);
    for (const NodeId host : std::vector<NodeId>(hosts_))
        if (config.find(host) == nullptr) remove_node(host);
    std::vector<std::pair<NodeId, std::uint8_t>> links;
    for (const KnetNode& node : config.nodes) {
        if (node.id == config.self) continue;       // what is for ourselves never comes here
        const auto id = static_cast<knet_node_id_t>(node.id);
        const bool known = std::find(hosts_.begin(), hosts_.end(), node.id) != hosts_.end();
        if (!known && knet_host_add(handle_, id) != 0) return failed("adding a node");
        if (!known) hosts_.push_back(node.id);
        if (knet_host_set_policy(handle_, id, policy_of(config.mode)) != 0) return failed("totem.link_mode");
        for (std::uint8_t n = 0; n < kKnetLinksMax; ++n) {
            const std::optional<KnetConfig::Ends> wanted = config.ends(node.id, n);
            if (const auto there = links_.find({node.id, n}); there != links_.end() && there->second != wanted) clear_link(node.id, n);
            if (!wanted) continue;
            if (!links_.contains({node.id, n}))
                if (const Status set = set_link({node.id, n}, *wanted); !set) return set;
            if (const Status tuned = tune_link(config, timers_of({node.id, n})); !tuned) return tuned;
            links.emplace_back(node.id, n);
        }
    }
    // Last: each call above would have to wait for the pings of a link that is enabled.
    for (const auto& [node, n] : links)
        if (const Status enabled = enable_link(node, n); !enabled) return enabled;
    return Done{};
}

Status Handle::set_parameters(const KnetConfig& config) {
    if (knet_handle_enable_access_lists(handle_, config.block_unlisted ? 1 : 0) != 0) return failed("access lists");
    if (knet_handle_pmtud_setfreq(handle_, config.pmtud_interval_s) != 0) return failed("totem.knet_pmtud_interval");
    if (knet_handle_pmtud_set(handle_, config.mtu) != 0) return failed("totem.knet_mtu");
    return Done{};
}

std::optional<knet::Sample> Handle::sample(knet::LinkId id) const {
    knet_link_status status{};
    if (knet_link_get_status(handle_, static_cast<knet_node_id_t>(id.peer), id.link, &status, sizeof status) != 0) return std::nullopt;
    const knet_link_stats& s = status.stats;
    return knet::Sample{
        .id = id, .enabled = status.enabled != 0, .connected = status.connected != 0, .reachable = reaches(id.peer),
        .mtu = status.mtu, .overhead = status.proto_overhead,
        .latency_us = s.latency_ave, .latency_min_us = s.latency_min == UINT32_MAX ? 0 : s.latency_min, .latency_max_us = s.latency_max, .latency_samples = s.latency_samples,
        .up_count = s.up_count, .down_count = s.down_count,
        .kinds = {{{s.rx_data_packets, s.rx_data_bytes, s.tx_data_packets, s.tx_data_bytes, s.tx_data_errors, s.tx_data_retries},
                   {s.rx_ping_packets, s.rx_ping_bytes, s.tx_ping_packets, s.tx_ping_bytes, s.tx_ping_errors, s.tx_ping_retries},
                   {s.rx_pong_packets, s.rx_pong_bytes, s.tx_pong_packets, s.tx_pong_bytes, s.tx_pong_errors, s.tx_pong_retries},
                   {s.rx_pmtu_packets, s.rx_pmtu_bytes, s.tx_pmtu_packets, s.tx_pmtu_bytes, s.tx_pmtu_errors, s.tx_pmtu_retries}}},
        .frames = routing_->frames[static_cast<knet_node_id_t>(id.peer)].load(std::memory_order_relaxed)};
}

std::size_t Handle::data_mtu() const {
    unsigned bytes = 0;
    return knet_handle_pmtud_get(handle_, &bytes) == 0 ? bytes : 0;
}

bool Handle::has_taken(std::uint64_t frames, Duration patience) { return routing_->progress.reaches(frames, patience); }

void Handle::send_directly(ByteView frame) {
    Routing::direct = true;
    (void)knet_send_sync(handle_, reinterpret_cast<const char*>(frame.data()), frame.size(), kChannel);
}

bool Handle::reaches(NodeId node) const {
    knet_host_status status{};
    return knet_host_get_status(handle_, static_cast<knet_node_id_t>(node), &status) == 0 && status.reachable != 0;
}

// In a thread of libknet.
void Handle::tell_change(void* changes, std::uint16_t, std::uint8_t, std::uint8_t, std::uint8_t) {
    auto& c = *static_cast<Changes*>(changes);
    (void)eventfd_write(c.readable, 1);
    c.any.store(true, std::memory_order_release);
}

bool Handle::changed() {
    if (!changes_.any.load(std::memory_order_acquire)) return false;
    changes_.any.store(false, std::memory_order_relaxed);
    eventfd_t count = 0;
    (void)eventfd_read(changes_.readable, &count);
    return true;
}

// Whatever needs libknet's lock for writing ends the measurement that is going on; the next one begins by itself.
void Handle::end_measurement(const KnetConfig& config) { (void)knet_handle_pmtud_setfreq(handle_, config.pmtud_interval_s); }

void Handle::limit_packets(std::uint32_t bytes) { (void)knet_handle_pmtud_set(handle_, bytes); }

void Handle::close() {
    if (handle_ != nullptr) {
        // Without this the last frames, a leave among them, would be lost.
        (void)knet_handle_setfwd(handle_, 0);
        setter_.stop();
        for (const NodeId host : std::vector<NodeId>(hosts_)) remove_node(host);
        if (data_ >= 0) (void)knet_handle_remove_datafd(handle_, std::exchange(data_, -1));     // closes both ends
        const WipingAllocator wiping;
        (void)knet_handle_free(handle_);
        handle_ = nullptr;
    }
    if (changes_.readable >= 0) ::close(std::exchange(changes_.readable, -1));
    if (log_[1] >= 0) ::close(std::exchange(log_[1], -1));
    notes_.join();
    if (log_[0] >= 0) ::close(std::exchange(log_[0], -1));
    delete routing_;
    routing_ = nullptr;
}

std::uint64_t Handle::malformed() const { return routing_ == nullptr ? 0 : routing_->malformed.load(std::memory_order_relaxed); }

Result<std::vector<GuardedLink>> guarded_links(const KnetConfig& config) {
    std::vector<GuardedLink> out;
    const KnetNode* self = nullptr;
    for (const KnetNode& node : config.nodes)
        if (node.id == config.self) self = &node;
    for (std::size_t n = 0; self != nullptr && n < kKnetLinksMax; ++n) {
        if (self->addresses[n].empty()) continue;
        const Result<Address> own = parse_address(self->addresses[n], config.links[n].port);
        if (!own) return own.error();
        GuardedLink link{.own = *own, .peers = {}};
        for (const KnetNode& node : config.nodes) {
            if (node.id == config.self || node.addresses[n].empty()) continue;
            const Result<Address> peer = parse_address(node.addresses[n], config.links[n].port);
            if (!peer) return peer.error();
            link.peers.push_back(*peer);
        }
        if (!link.peers.empty()) out.push_back(std::move(link));
    }
    return out;
}

}  // namespace motet::transport
