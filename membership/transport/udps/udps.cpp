#include "membership/transport/udps/udps.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "libs/base/log.h"
#include "libs/loop/steered.h"
#include "membership/transport/common/watch.h"
#include "membership/transport/configs.h"
#include "membership/transport/sealed/incarnation.h"
#include "membership/transport/udps/sockets.h"

namespace motet::transport {
namespace {

constexpr std::uint32_t kHeaders4 = 28, kHeaders6 = 48;  // of IP and UDP
constexpr std::size_t kLongFrame = 60000;
constexpr Duration kTellIntrudersEvery = seconds(60);

const UdpsConfig::Node* own_node(const UdpsConfig& config) {
    for (const UdpsConfig::Node& node : config.nodes)
        if (node.id == config.self) return &node;
    return nullptr;
}

// Both lists of peers have the same order: by id.
// The links on which a node has another address now, one bit for each.
unsigned moved(const UdpsConfig& before, const UdpsConfig& after, NodeId id) {
    const auto was = std::ranges::find(before.nodes, id, &UdpsConfig::Node::id);
    const auto is = std::ranges::find(after.nodes, id, &UdpsConfig::Node::id);
    unsigned links = 0;
    for (std::size_t n = 0; n < udps::kLinksMax && was != before.nodes.end() && is != after.nodes.end(); ++n)
        links |= static_cast<unsigned>(was->addresses.at(n) != is->addresses.at(n)) << n;
    return links;
}

udps::CoreConfig core_config(const UdpsConfig& config, const UdpsConfig::Node& own) {
    udps::CoreConfig c;
    c.self = config.self;
    c.cluster_name = config.cluster_name;
    c.mode = config.mode;
    c.check_sources = config.block_unlisted;
    for (const UdpsConfig::Node& node : config.nodes) {
        if (node.id == config.self) continue;
        unsigned links = 0;
        for (std::size_t n = 0; n < udps::kLinksMax; ++n)
            links |= static_cast<unsigned>(!own.addresses[n].empty() && !node.addresses[n].empty()) << n;
        c.peers.push_back({node.id, links});
    }
    for (std::size_t n = 0; n < udps::kLinksMax; ++n) {
        const UdpsConfig::Link& link = config.links[n];
        const std::uint32_t headers = own.addresses[n].find(':') == std::string::npos ? kHeaders4 : kHeaders6;
        std::size_t most = udps::kDatagramMax;
        if (config.mtu != 0)
            most = std::clamp<std::size_t>(config.mtu - std::min(config.mtu, headers), udps::PathMtu::kLeast, most);
        c.links[n] = {.path = {.interval = link.ping_interval,
                               .timeout = link.ping_timeout,
                               .pongs = link.pong_count,
                               .most = most,
                               .measure_again = seconds(std::max(config.mtu_interval_s, 1u)),
                               .quick = std::max(udps::Path::kQuick, udps::Path::kQuickPerNode *
                                                                         static_cast<std::int64_t>(config.nodes.size()))},
                      .priority = link.priority};
    }
    return c;
}

udps::SocketsConfig sockets_config(const UdpsConfig& config, const UdpsConfig::Node& own) {
    udps::SocketsConfig c;
    c.self = {own.id, own.addresses};
    c.dscp = config.dscp;
    c.only_listed = config.block_unlisted;
    for (const UdpsConfig::Node& node : config.nodes)
        if (node.id != config.self) c.peers.push_back({node.id, node.addresses});
    std::sort(c.peers.begin(), c.peers.end(), [](const auto& a, const auto& b) { return a.id < b.id; });
    for (std::size_t n = 0; n < udps::kLinksMax; ++n) c.ports[n] = config.links[n].port;
    return c;
}

class Udps final : public Transport {
public:
    Udps(const UdpsConfig& config, sealed::Secret secret) : config_(config), keys_(std::move(secret)) {}
    ~Udps() override {
        if (timer_ >= 0) ::close(timer_);
    }

    Status open(std::uint64_t incarnation, std::vector<std::string>& missing) {
        const UdpsConfig::Node* const own = own_node(config_);
        if (own == nullptr) return error("this node (%u) is not in the nodelist", config_.self);
        if (Status opened = sockets_.open(sockets_config(config_, *own), &missing); !opened) return opened;
        timer_ = ::timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
        if (timer_ < 0) return error("cannot make a timer: %s", std::strerror(errno));
        udps::Session session{.node = config_.self, .incarnation = incarnation};
        sealed::fill_randomly(session.salt);
        core_ = std::make_unique<udps::Core>(core_config(config_, *own), keys_, session, sockets_);
        core_->start(loop::monotonic_now());
        look_at_sockets();
        watch_links();
        arm();
        return Done{};
    }

    void multicast(ByteView frame) override { core_->multicast(frame); }
    void multicast_to(std::span<const NodeId> members, ByteView frame) override { core_->multicast_to(members, frame); }
    void unicast(NodeId to, ByteView frame) override { core_->unicast(to, frame); }
    void leave_out(std::span<const NodeId> nodes) override { core_->leave_out(nodes); }
    void flush() override {
        core_->flush(loop::monotonic_now());
        arm();
    }
    std::span<const int> descriptors() const override { return descriptors_; }
    Received receive(const std::function<void(ByteView)>& handler) override {
        const Instant now = loop::monotonic_now();
        if (now >= may_ring_from_) {
            std::uint64_t expirations = 0;
            (void)!::read(timer_, &expirations, sizeof expirations);
            armed_ = may_ring_from_ = kNever;
        }
        core_->on_wall_clock(now, sealed::wall_clock());
        const Received got = core_->receive(now, handler);
        arm();
        return got;
    }

    const Counters& counters() const override { return sockets_.counters(); }
    std::string describe() const override { return "udps"; }
    std::size_t frame_max() const override { return std::max(core_->frame_max(), kLongFrame); }
    std::size_t packet_max() const override { return core_->frame_max(); }
    std::size_t ip_packet_size() const override { return core_->frame_max() + sealed::kOverhead + kHeaders4; }
    std::uint64_t ping(NodeId peer, unsigned link) override {
        const std::uint64_t answers = core_->ping(peer, link, loop::monotonic_now());
        arm();
        return answers;
    }
    void missed() override {
        core_->verify_sizes(loop::monotonic_now());
        arm();
    }
    bool take_rerouted() override { return core_->take_rerouted(); }

    void on_time(Instant now) override;
    std::span<const LinkState> links() const override { return links_; }
    Rejected rejected() const override {
        using udps::Drop;
        return {.unauthenticated = core_->dropped(Drop::unauthenticated),
                .malformed = core_->dropped(Drop::malformed) + sockets_.counters().dropped_truncated,
                .duplicate = core_->dropped(Drop::replayed),
                .unknown_sender = core_->dropped(Drop::unknown_sender),
                .unreachable_sender = core_->dropped(Drop::unknown_session),
                .not_for_us = core_->dropped(Drop::other_destination),
                .in_kernel = sockets_.dropped_in_kernel()};
    }
    std::vector<HandleStatistic> handle_statistics() const override {
        return {{"tx_crypt_packets", core_->sealed_datagrams()},
                {"tx_crypt_byte_overhead", core_->sealed_datagrams() * sealed::kOverhead},
                {"rx_crypt_packets", core_->opened_datagrams()}};
    }

    // It always encrypts, and in one way.
    Status install_key(const Crypto&, int key) override {
        const Result<Key> read = Key::read(key);
        if (!read) return read.error();
        Result<sealed::Secret> secret = sealed::Secret::make(udps::kProtocol, read->bytes(), config_.cluster_name);
        if (!secret) return secret.error();
        return core_->install_key(std::move(*secret));
    }
    Status use_installed_key() override { return keys_.use_installed(); }
    Status forget_old_key() override {
        core_->forget_key(loop::monotonic_now());
        arm();
        return Done{};
    }

    Status reconfigure(const Configs& all) override {
        const UdpsConfig& wanted = all.udps;
        const UdpsConfig::Node* const own = own_node(wanted);
        if (own == nullptr) return error("this node (%u) is not in the nodelist", wanted.self);
        if (wanted.cluster_name != config_.cluster_name)
            return error("the cluster's name cannot change while the node runs; restart motet to use it");
        core_->flush(loop::monotonic_now());  // what waits is addressed by position
        if (Status opened = sockets_.open(sockets_config(wanted, *own), nullptr); !opened) return opened;
        udps::CoreConfig next = core_config(wanted, *own);
        for (udps::CoreConfig::Node& peer : next.peers)
            peer.moved = moved(config_, wanted, peer.id) | moved(config_, wanted, wanted.self);
        config_ = wanted;
        core_->reconfigure(std::move(next), loop::monotonic_now());
        look_at_sockets();
        watch_links();
        arm();
        return Done{};
    }

private:
    void look_at_sockets() {
        descriptors_ = sockets_.descriptors();
        descriptors_.push_back(timer_);
    }
    // Only ever earlier: a timer that goes off too soon is set again.
    void arm() {
        const Instant due = core_->deadline();
        if (due >= armed_) return;
        const Instant now = loop::monotonic_now();
        const Duration left{std::max<std::int64_t>((due - now).ns, 1)};
        itimerspec when{};
        when.it_value = {.tv_sec = left.ns / 1'000'000'000, .tv_nsec = left.ns % 1'000'000'000};
        if (::timerfd_settime(timer_, 0, &when, nullptr) != 0) return;
        armed_ = due;
        // The timer's clock may run fast, and a timer that has gone off would keep the process awake until it is read.
        may_ring_from_ = now + loop::safe_part(left);
    }
    void watch_links();
    void tell_intruders(Instant now);

    UdpsConfig config_;
    sealed::Keyring keys_;
    udps::Sockets sockets_;
    std::unique_ptr<udps::Core> core_;
    int timer_ = -1;
    Instant armed_ = kNever, may_ring_from_ = kNever;
    std::vector<int> descriptors_;
    std::vector<LinkWatch> watches_;  // in the order of Core::each_link
    std::vector<LinkState> links_;
    SendErrors send_errors_;
    std::uint64_t told_unauthenticated_ = 0;
    Instant intruders_due_{};
};

// One watch for each link of each peer; those of links that were there already go on.
void Udps::watch_links() {
    std::vector<LinkWatch> watches;
    core_->each_link([&](const udps::Core::LinkView& link) {
        const auto node =
            std::find_if(config_.nodes.begin(), config_.nodes.end(), [&](const auto& n) { return n.id == link.peer; });
        const std::string& address = node->addresses[link.link];
        const auto old = std::find_if(watches_.begin(), watches_.end(), [&](const LinkWatch& w) {
            return w.state().peer == link.peer && w.state().link == link.link && w.state().address == address;
        });
        if (old != watches_.end())
            watches.push_back(*old);
        else
            watches.emplace_back(link.peer, link.link, address, config_.links[link.link].ping_interval);
        watches.back().set_own_address(own_node(config_)->addresses[link.link]);
        watches.back().set_transport(config_.beside_knet ? "udps" : nullptr);
    });
    watches_ = std::move(watches);
    links_.clear();
    for (const LinkWatch& watch : watches_) links_.push_back(watch.state());
}

void Udps::on_time(Instant now) {
    std::size_t at = 0;
    NodeId peer = 0;
    std::uint64_t errors = 0;
    core_->each_link([&](const udps::Core::LinkView& link) {
        LinkWatch& watch = watches_[at];
        LinkState& state = watch.state();
        const udps::Path::Latency& latency = link.path.latency();
        state.mtu = static_cast<std::uint32_t>(link.path.datagram_max() - sealed::kOverhead);
        state.latency_us = latency.average_us;
        state.latency_min_us = latency.least_us;
        state.latency_max_us = latency.most_us;
        state.latency_samples = latency.samples;
        state.up_count = link.path.ups();
        state.down_count = link.path.downs();
        std::copy(std::begin(link.counts.kinds), std::end(link.counts.kinds), std::begin(state.kinds));
        const auto line = watch.on_sample({.enabled = true,
                                           .connected = link.path.up(),
                                           .pings_sent = link.path.pings(),
                                           .pings_received = link.counts.pings_received,
                                           .pongs_received = link.path.answers(),
                                           .send_errors = link.counts.send_errors,
                                           .send_errno = link.counts.send_errno,
                                           .unauthenticated = link.counts.unauthenticated},
                                          now);
        if (line) log::write(line->level, "%s", line->text.c_str());
        state.carries = state.connected;
        links_[at++] = state;
        errors = link.peer == peer ? errors + link.counts.send_errors : link.counts.send_errors;
        peer = link.peer;
        send_errors_.note(peer, errors, link.counts.send_errno);
    });
    for (const std::string& line : send_errors_.due(now)) MOTET_LOG(warning, "%s", line.c_str());
    tell_intruders(now);
}

// Of peers whose link is down their link tells; the rest is told here.
void Udps::tell_intruders(Instant now) {
    std::uint64_t all = 0;
    std::string from;
    std::size_t at = 0;
    core_->each_link([&](const udps::Core::LinkView& link) {
        const LinkState& state = links_[at++];
        if (!state.connected || link.counts.unauthenticated == 0) return;
        all += link.counts.unauthenticated;
        from = state.address;
    });
    all = std::max(all, told_unauthenticated_);
    if (all == told_unauthenticated_ || now < intruders_due_) return;
    MOTET_LOG(warning, "%llu packets that do not authenticate were dropped, for example from %s: another key, or forged",
              static_cast<unsigned long long>(all - told_unauthenticated_), from.c_str());
    told_unauthenticated_ = all;
    intruders_due_ = now + kTellIntrudersEvery;
}

// Loads what libcrypto loads at the first use: behind the sandbox there are no files.
Status try_crypto(const sealed::Secret& secret) {
    if (const auto seal = sealed::Seal::make(secret, {}); !seal) return seal.error();
    std::array<std::uint8_t, 32> out{};
    sealed::fill_randomly(out);
    if (!secret.authenticate(out, out)) return error("libcrypto offers no HMAC with SHA-256; install its default provider");
    return Done{};
}

}  // namespace

Result<std::unique_ptr<Transport>> open_udps(const UdpsConfig& config, const Key& key, std::vector<std::string>& missing) {
    if (key.empty()) return error("udps always encrypts, and no key was handed over; make one with corosync-keygen");
    Result<sealed::Secret> secret = sealed::Secret::make(udps::kProtocol, key.bytes(), config.cluster_name);
    if (!secret) return secret.error();
    if (const Status works = try_crypto(*secret); !works) return works.error();
    const auto ns = static_cast<std::uint64_t>(sealed::wall_clock().ns);
    const Result<std::uint64_t> incarnation =
        sealed::next_incarnation(config.state_dir + "/udps_incarnation_" + std::to_string(config.self), ns);
    if (!incarnation) return incarnation.error();
    auto transport = std::make_unique<Udps>(config, std::move(*secret));
    if (const Status opened = transport->open(*incarnation, missing); !opened) return opened.error();
    return std::unique_ptr<Transport>(std::move(transport));
}

}  // namespace motet::transport
