#include "membership/transport/knet/knet.h"

extern "C" {
#include <libknet.h>
}

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <optional>
#include <utility>

#include "libs/base/log.h"
#include "libs/wire/header.h"
#include "membership/transport/common/guard.h"
#include "membership/transport/configs.h"
#include "membership/transport/knet/handle.h"
#include "membership/transport/knet/note_reader.h"
#include "membership/transport/knet/path_search.h"
#include "membership/transport/knet/stale_numbers.h"
#include "membership/transport/common/watch.h"

namespace motet::transport {
namespace {

constexpr std::size_t kArenaBytes = 1 << 20;        // frames waiting for flush(); a full arena flushes by itself
constexpr std::size_t kBatch = 16;                  // frames per receive call
constexpr std::size_t kCall = 64;                   // frames per send call
constexpr int kSocketBuffer = 8 << 20;              // bytes, as libknet itself asks for
constexpr int kSendWaitMs = 5, kSendWaits = 4;      // libknet is behind: so long it is waited for, then frames are lost
constexpr Duration kRunAheadWait = milliseconds(1); // for libknet to take the last message; then the next one is queued behind it
constexpr std::size_t kSamplesMax = 64;             // links looked at in one go
constexpr unsigned kOtherLinesMax = 10;             // of libknet, passed on in a minute
constexpr Duration kOtherLinesPer = seconds(60);
constexpr Duration kTellIntrudersEvery = seconds(60);
constexpr Duration kUnusedMax = milliseconds(500);  // libknet takes a moment to use a link that has come up
constexpr Duration kSilenceUnseen = milliseconds(500);  // a silence begins before one look at its link and ends after another
constexpr Duration kYoung = seconds(10);            // so long a link that has come up is asked as often as one that is down
constexpr Duration kPongLate = seconds(1);          // libknet pings five times a second at most, and some pings get lost
// Many nodes must not drown in pings: after a start or a split most links of the cluster connect at once.
constexpr Duration kFastestPing = milliseconds(20), kEagerPerNode = milliseconds(25);

// libknet repeats for ever, with its locks held, a packet that the device drops. With the error queue off the kernel does not
// report that, and it is a lost packet like any other. What routers say of a path's MTU then shows at the next send instead.
void hide_drops(int socket) {
    const auto set = [socket](int level, int option, int value) { (void)setsockopt(socket, level, option, &value, sizeof value); };
    set(IPPROTO_IP, IP_RECVERR, 0);
    set(IPPROTO_IPV6, IPV6_RECVERR, 0);
    set(IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO);
    set(IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_DO);
}

class Knet final : public Transport {
public:
    explicit Knet(const KnetConfig& config) : arena_(kArenaBytes), receive_(kBatch * wire::kFrameMax), config_(config) {}

    Status open(const Key& key, std::vector<std::string>& missing) {
        if (const Status opened = handle_.open(config_, key); !opened) return opened;
        // Nobody's packets are taken in before his link is up, so none gets past the guard.
        if (const Status added = handle_.set_nodes(config_, nullptr); !added) return added;
        if (const Status guarded = put_guard(); !guarded) return guarded;
        if (!guard_.complete) missing.emplace_back("packet filter on the links' sockets");
        if (guard_.smallest_buffer < kSocketBuffer)
            missing.push_back("socket buffers of 8 MiB (the kernel grants " + std::to_string(guard_.smallest_buffer / 1024) +
                              " KiB; start as root or raise net.core.rmem_max and net.core.wmem_max)");
        watch_links();
        descriptors_ = {handle_.data(), handle_.changes()};
        return Done{};
    }

    void multicast(ByteView frame) override {
        if (!deserted_) enqueue(frame, 0);
    }
    void unicast(NodeId to, ByteView frame) override {
        if (const auto found = reached_.find(to); found != reached_.end() && found->second) enqueue(frame, to);
    }
    void flush() override;
    std::span<const int> descriptors() const override { return descriptors_; }
    Received receive(const std::function<void(ByteView)>& handler) override;
    bool news() const override { return news_; }
    const Counters& counters() const override { return counters_; }
    std::string describe() const override { return "knet"; }
    std::size_t packet_max() const override { return packet_max_; }
    std::size_t ip_packet_size() const override { return packet_max_ + overhead_; }
    std::uint64_t ping(NodeId peer, unsigned link) override;
    void stalled() override { stalled_ = true; }
    void doubt(NodeId peer, Instant now, Instant session_since) override;
    void stands_still(Instant now) override;
    void vouch(NodeId peer, Instant answered) override { answered_[peer] = answered; }
    bool take_rerouted() override { return std::exchange(rerouted_, false); }
    bool take_reopened() override { return std::exchange(reopened_, false); }

    void on_time(Instant now) override {
        const bool changed = std::exchange(news_, false);
        seen_ = handle_.notes().look();
        for (const std::string& line : seen_.others) tell_other(line, now);
        look_at_links(changed ? watches_.size() : kSamplesMax, now);
        deserted_ = std::none_of(links_.begin(), links_.end(), [](const LinkState& l) { return l.carries; });
        if (stalled_) stands_still(now);    // the link in use may lose only long packets
        follow_routes(now);
        search_paths(now);
        renew_unused_links(now);
        renew_stale_links(now);
        for (const std::string& line : send_errors_.due(now)) MOTET_LOG(warning, "%s", line.c_str());
        tell_intruders(now);
    }
    std::span<const LinkState> links() const override { return links_; }
    Rejected rejected() const override {
        Rejected out = seen_.rejected;
        out.malformed += handle_.malformed();
        out.in_kernel = dropped_in_kernel(guard_.sockets);
        return out;
    }
    std::vector<HandleStatistic> handle_statistics() const override;

    Status install_key(const Crypto& crypto, int key) override {
        if (!crypto.on()) return handle_.install(crypto, Key());
        const Result<Key> read = Key::read(key);
        if (!read) return read.error();
        return handle_.install(crypto, *read);
    }
    Status reconfigure(const Configs& all) override;
    Status use_installed_key() override { return handle_.use_installed(); }
    Status forget_old_key() override { return handle_.forget_old(); }

private:
    // libknet routes by the target in Totem's header, so it is written into our copy.
    void enqueue(ByteView frame, NodeId target) {
        if (frame.size() > wire::kFrameMax || frame.size() < wire::kHeaderSize) return;
        if (used_ + frame.size() > arena_.size()) flush();
        std::memcpy(arena_.data() + used_, frame.data(), frame.size());
        wire::patch_target(std::span(arena_).subspan(used_, frame.size()), target);
        waiting_.push_back({used_, frame.size(), target != 0});
        used_ += frame.size();
    }

    Status put_guard() {
        const Result<std::vector<GuardedLink>> links = guarded_links(config_);
        if (!links) return links.error();
        guard_ = guard_sockets(*links, {.only_listed = config_.block_unlisted, .check_clear = !config_.crypto.on(),
                                        .zstd = config_.compression_model == "zstd", .buffer_bytes = kSocketBuffer, .dscp = config_.dscp});
        for (const int fd : guard_.sockets) hide_drops(fd);
        return Done{};
    }
    bool send_directly();
    void await_sending_thread();
    void watch_links();
    void tell_other(const std::string& line, Instant now);
    void look_at_links(std::size_t most, Instant now);
    void sample(std::size_t index, Instant now);
    void set_pings(std::size_t index, PingTimers pings);
    void tell_intruders(Instant now);
    void follow_routes(Instant now);
    void search_paths(Instant now);
    void renew_unused_links(Instant now);
    void renew_stale_links(Instant now);
    void renew_link(std::size_t index, const char* why, Instant now);

    struct Waiting {
        std::size_t offset, length;
        bool unicast;
    };
    std::vector<int> descriptors_;
    std::vector<std::uint8_t> arena_, receive_;
    std::size_t used_ = 0;
    std::vector<Waiting> waiting_;
    std::uint64_t queued_ = 0;          // frames that were written to the data socket
    Counters counters_;
    KnetConfig config_;
    Handle handle_;
    Guard guard_;
    std::vector<LinkWatch> watches_;
    std::vector<LinkState> links_;
    struct Sampled {
        bool eager = false;
        std::uint64_t packets = 0;      // received
        Instant heard;                  // when that last grew
        std::uint64_t pings = 0;        // sent by then
        std::uint64_t pongs = 0;        // received
        Instant answered;               // when that last grew
        bool answers = false;           // pings, as of the last look
        bool asked = false;             // by ping(), since the last look
        std::optional<PingTimers> timers;   // as last set; none: as configured
        PingPace pace;
    };
    std::vector<Sampled> sampled_;      // of each link
    std::map<NodeId, bool> reached_;
    std::map<NodeId, Instant> answered_;
    bool news_ = false;
    bool deserted_ = true;              // nobody can be reached: libknet would take frames and drop them
    bool stalled_ = false, reopened_ = false, rerouted_ = false;
    std::size_t packet_max_ = 0, overhead_ = 0;
    PathSearch paths_;
    Instant unused_since_ = kNever;     // some link is up and gets no frames
    Instant renewed_{};
    struct Way {
        Router router;
        std::optional<Route> route = Route();   // as libknet has it; none: not known
    };
    std::map<NodeId, Way> ways_;        // of listed peers
    std::map<NodeId, StaleNumbers> stale_;
    std::uint64_t duplicates_ = 0;      // at the last look
    std::size_t next_sample_ = 0;
    NoteReader::Seen seen_;
    SendErrors send_errors_;
    std::uint64_t told_unauthenticated_ = 0;
    Instant intruders_due_{}, other_since_{};
    unsigned other_lines_ = 0;
};

// One watch for each link of each peer; those of links that were there already go on.
void Knet::watch_links() {
    std::vector<LinkWatch> watches;
    std::vector<Sampled> sampled;
    std::vector<std::string> addresses;
    std::erase_if(ways_, [this](const auto& way) { return config_.find(way.first) == nullptr; });
    for (const KnetNode& node : config_.nodes) {
        if (node.id == config_.self) continue;
        for (unsigned n = 0; n < kKnetLinksMax; ++n) {
            if (node.addresses[n].empty()) ways_[node.id].router.forget(n);
            if (node.addresses[n].empty()) continue;
            std::size_t old = 0;
            while (old < watches_.size() && !(watches_[old].state().peer == node.id && watches_[old].state().link == n &&
                                              watches_[old].state().address == node.addresses[n]))
                ++old;
            if (old < watches_.size()) watches.push_back(watches_[old]);
            else watches.emplace_back(node.id, n, node.addresses[n], config_.links[n].ping_interval);
            Sampled& kept = sampled.emplace_back();
            kept.timers = {config_.links[n].ping_interval, handle_.grace(node.id, static_cast<std::uint8_t>(n))};
            if (old < watches_.size()) kept.pace = sampled_[old].pace;
            addresses.push_back(node.addresses[n]);
        }
    }
    watches_ = std::move(watches);
    handle_.notes().watch(addresses);
    links_.clear();
    for (const LinkWatch& watch : watches_) links_.push_back(watch.state());
    sampled_ = std::move(sampled);
    next_sample_ = 0;
}

Status Knet::reconfigure(const Configs& all) {
    const KnetConfig& wanted = all.knet;
    if (wanted.compression_model != config_.compression_model || wanted.compression_threshold != config_.compression_threshold ||
        wanted.compression_level != config_.compression_level)
        return error("the compression of knet cannot change while the node runs; restart motet to use it");
    // Whatever libknet is told, it measures all paths again, with packets of up to 64 KiB.
    if (wanted.crypto == config_.crypto && wanted.same_links(config_) && paths_.limit() == 0) return Done{};
    const KnetConfig before = config_;
    for (auto& [peer, way] : ways_)     // libknet gets the configured choice again, or one that still waits
        if (!config_.keeps_link(peer)) way.route.reset();
    Status set = handle_.set_nodes(wanted, &before);
    if (set) set = handle_.set_parameters(wanted);
    if (!set) {
        if (const Status back = handle_.set_nodes(before, &wanted); !back)
            MOTET_LOG(error, "knet: the earlier settings of the links cannot be restored: %s", back.error().text.c_str());
        (void)handle_.set_parameters(before);
        return set;
    }
    config_ = wanted;
    paths_ = {};    // libknet has the configured size again
    watch_links();
    Status guarded = put_guard();
    if (!guard_.complete) MOTET_LOG(warning, "%s", kNoFilter);
    return guarded;
}

// Waking libknet's sending thread costs as much as sending a heartbeat or a token. Only that thread can multicast, and a token must not
// overtake the messages that wait for it.
bool Knet::send_directly() {
    if (!std::ranges::all_of(waiting_, &Waiting::unicast) || !handle_.has_taken(queued_)) return false;
    for (const Waiting& frame : waiting_) handle_.send_directly(ByteView(arena_).subspan(frame.offset, frame.length));
    counters_.send_calls += waiting_.size();
    counters_.datagrams_sent += waiting_.size();
    counters_.bytes_sent += used_;
    return true;
}

// A node that keeps the token sends message after message without one. Its client, its worker and this thread could then keep the
// processor from libknet's thread for milliseconds, while the other nodes get nothing.
void Knet::await_sending_thread() {
    if (waiting_.size() == 1 && arena_[wire::kTypeAt] == static_cast<std::uint8_t>(wire::FrameType::mcast)) (void)handle_.has_taken(queued_, kRunAheadWait);
}

void Knet::flush() {
    if (waiting_.empty()) return;
    await_sending_thread();
    std::size_t done = send_directly() ? waiting_.size() : 0;
    int waits = 0;
    mmsghdr messages[kCall];
    iovec pieces[kCall];
    while (done < waiting_.size()) {
        const std::size_t count = std::min(kCall, waiting_.size() - done);
        for (std::size_t i = 0; i < count; ++i) {
            pieces[i] = {arena_.data() + waiting_[done + i].offset, waiting_[done + i].length};
            messages[i] = {};
            messages[i].msg_hdr.msg_iov = &pieces[i];
            messages[i].msg_hdr.msg_iovlen = 1;
        }
        ++counters_.send_calls;
        const int sent = ::sendmmsg(handle_.data(), messages, static_cast<unsigned>(count), MSG_NOSIGNAL | MSG_DONTWAIT);
        for (int i = 0; i < sent; ++i) {
            ++queued_;
            ++counters_.datagrams_sent;
            counters_.bytes_sent += pieces[i].iov_len;
        }
        if (sent > 0) {
            done += static_cast<std::size_t>(sent);
            continue;
        }
        if (errno == EINTR) continue;
        if ((errno == EAGAIN || errno == EWOULDBLOCK) && waits < kSendWaits) {
            ++waits;
            pollfd p{handle_.data(), POLLOUT, 0};
            (void)::poll(&p, 1, kSendWaitMs);
            continue;
        }
        counters_.failed(errno, waiting_.size() - done);     // lost frames, which Totem recovers
        break;
    }
    waiting_.clear();
    used_ = 0;
}

Received Knet::receive(const std::function<void(ByteView)>& handler) {
    news_ |= handle_.changed();
    mmsghdr messages[kBatch];
    iovec pieces[kBatch];
    for (std::size_t i = 0; i < kBatch; ++i) {
        pieces[i] = {receive_.data() + i * wire::kFrameMax, wire::kFrameMax};
        messages[i] = {};
        messages[i].msg_hdr.msg_iov = &pieces[i];
        messages[i].msg_hdr.msg_iovlen = 1;
    }
    ++counters_.receive_calls;
    const int got = ::recvmmsg(handle_.data(), messages, kBatch, MSG_DONTWAIT, nullptr);
    for (int i = 0; i < got; ++i) {
        if ((messages[i].msg_hdr.msg_flags & MSG_TRUNC) != 0) {
            ++counters_.dropped_truncated;
            continue;
        }
        ++counters_.datagrams_received;
        counters_.bytes_received += messages[i].msg_len;
        handler(ByteView(receive_.data() + static_cast<std::size_t>(i) * wire::kFrameMax, messages[i].msg_len));
    }
    return got <= 0 ? Received::nothing : got == static_cast<int>(kBatch) ? Received::more : Received::some;
}

void Knet::tell_other(const std::string& line, Instant now) {
    if (now - other_since_ >= kOtherLinesPer) {
        other_since_ = now;
        other_lines_ = 0;
    }
    if (other_lines_++ < kOtherLinesMax) MOTET_LOG(info, "libknet: %s", line.c_str());
}

void Knet::look_at_links(std::size_t most, Instant now) {
    const std::size_t count = std::min(most, watches_.size());
    for (std::size_t i = 0; i < count; ++i) {
        sample(next_sample_, now);
        next_sample_ = (next_sample_ + 1) % watches_.size();
    }
}

void Knet::sample(std::size_t index, Instant now) {
    LinkWatch& watch = watches_[index];
    LinkState& state = watch.state();
    knet_link_status status{};
    if (knet_link_get_status(handle_.get(), static_cast<knet_node_id_t>(state.peer), static_cast<std::uint8_t>(state.link), &status, sizeof status) != 0) return;
    const knet_link_stats& s = status.stats;
    state.mtu = status.mtu;
    if (status.connected != 0) overhead_ = status.proto_overhead;
    state.latency_us = s.latency_ave;
    state.latency_min_us = s.latency_min == UINT32_MAX ? 0 : s.latency_min;
    state.latency_max_us = s.latency_max;
    state.latency_samples = s.latency_samples;
    state.kinds[0] = {s.rx_data_packets, s.rx_data_bytes, s.tx_data_packets, s.tx_data_bytes, s.tx_data_errors, s.tx_data_retries};
    state.kinds[1] = {s.rx_ping_packets, s.rx_ping_bytes, s.tx_ping_packets, s.tx_ping_bytes, s.tx_ping_errors, s.tx_ping_retries};
    state.kinds[2] = {s.rx_pong_packets, s.rx_pong_bytes, s.tx_pong_packets, s.tx_pong_bytes, s.tx_pong_errors, s.tx_pong_retries};
    state.kinds[3] = {s.rx_pmtu_packets, s.rx_pmtu_bytes, s.tx_pmtu_packets, s.tx_pmtu_bytes, s.tx_pmtu_errors, s.tx_pmtu_retries};
    // Path MTU probes fail by design where they are too large.
    const std::uint64_t errors = std::uint64_t{s.tx_data_errors} + s.tx_ping_errors + s.tx_pong_errors;
    const auto seen = seen_.peers.find(state.address);
    const NoteReader::OfAddress notes = seen == seen_.peers.end() ? NoteReader::OfAddress{} : seen->second;
    // libknet keeps the only link to a node for longer (handle.cpp). Silence is reported in the configured time.
    Sampled& sampled = sampled_[index];
    const std::uint64_t packets = s.rx_data_packets + s.rx_ping_packets + s.rx_pong_packets;
    if (std::exchange(sampled.packets, packets) != packets) sampled.heard = now, sampled.pings = s.tx_ping_packets;
    const bool silent = config_.keeps_link(state.peer) && now - sampled.heard >= config_.links[state.link].ping_timeout;
    if (status.connected == 0)
        stale_[state.peer].link_down();
    else if (s.tx_ping_packets != sampled.pings && now - sampled.heard + kSilenceUnseen >= config_.links[state.link].ping_timeout)
        stale_[state.peer].silent(now);
    const KnetLink& link = config_.links[state.link];
    if (std::exchange(sampled.pongs, s.rx_pong_packets) != s.rx_pong_packets) sampled.answered = now;
    sampled.answers = now - sampled.answered < sampled.timers.value_or(PingTimers{link.ping_interval}).interval * 2 + kPongLate;
    ways_[state.peer].router.on_look(state.link, {status.connected != 0, s.rx_pong_packets, errors, link.priority, link.ping_interval}, now);
    // With more links than are looked at in one go, the pings could come back too late.
    const bool vouched = config_.keeps_link(state.peer) && state.carries && watches_.size() <= kSamplesMax;
    const PingTimers pings = sampled.pace.on_look({link.ping_interval, link.ping_timeout, vouched ? answered_[state.peer] : Instant{}, s.rx_pong_packets}, now);
    watch.answered_at(sampled.pace.vouched());
    const bool was_connected = state.connected;
    const auto line = watch.on_sample({.enabled = status.enabled != 0,
                                       .connected = status.connected != 0 && !silent,
                                       .pings_sent = s.tx_ping_packets,
                                       .pings_received = s.rx_ping_packets,
                                       .pongs_received = s.rx_pong_packets,
                                       .send_errors = errors,
                                       .send_errno = notes.send_errno,
                                       .unauthenticated = notes.unauthenticated},
                                      now);
    if (line) log::write(line->level, "%s", line->text.c_str());
    if (state.connected != was_connected) ++(state.connected ? state.up_count : state.down_count);
    state.up_count = std::max(state.up_count, s.up_count);
    state.down_count = std::max(state.down_count, s.down_count);
    reached_[state.peer] = handle_.reaches(state.peer);
    const bool carried = std::exchange(state.carries, status.connected != 0 && reached_[state.peer]);
    rerouted_ |= state.carries && !carried;     // a token that was sent while the link was set up is lost
    // Not while paths are being measured: a change of timers would begin that anew.
    sampled.eager = std::exchange(sampled.asked, false) || status.connected == 0 || (sampled.eager && !(state.carries && now - state.changed > kYoung));
    set_pings(index, pings);
    links_[index] = state;
    if (errors == 0) return;
    std::uint64_t all = 0;
    for (const LinkState& l : links_)
        if (l.peer == state.peer) all += l.send_errors;
    send_errors_.note(state.peer, all, notes.send_errno);
}

// An eager link is pinged more often than configured, so that it comes up sooner. A change ends the measurement of paths.
void Knet::set_pings(std::size_t index, PingTimers pings) {
    const LinkState& link = links_[index];
    Sampled& sampled = sampled_[index];
    const PingTimers usual{config_.links[link.link].ping_interval};
    if (sampled.eager && sampled.timers.value_or(usual).grace == Duration{}) pings.grace = {};     // no ping has been saved yet
    if (sampled.eager) pings.interval = std::min(usual.interval, std::max(kFastestPing, kEagerPerNode * static_cast<std::int64_t>(config_.nodes.size())));
    if (std::exchange(sampled.timers, pings).value_or(usual) != pings) handle_.set_pings(config_, link.peer, static_cast<std::uint8_t>(link.link), pings);
}

std::uint64_t Knet::ping(NodeId peer, unsigned link) {
    const auto found = std::ranges::find_if(links_, [&](const LinkState& l) { return l.peer == peer && l.link == link; });
    if (found == links_.end()) return 0;
    const auto index = static_cast<std::size_t>(found - links_.begin());
    Sampled& sampled = sampled_[index];
    sampled.asked = sampled.eager = true;
    set_pings(index, sampled.timers.value_or(PingTimers{}));
    knet_link_status status{};
    const int failed = knet_link_get_status(handle_.get(), static_cast<knet_node_id_t>(peer), static_cast<std::uint8_t>(link), &status, sizeof status);
    return failed == 0 ? status.stats.rx_pong_packets : 0;
}

void Knet::doubt(NodeId peer, Instant now, Instant session_since) {
    stale_[peer].trouble(now);
    if (config_.mode == KnetConfig::Mode::active || std::ranges::count(links_, peer, &LinkState::peer) < 2) return;
    Router& way = ways_[peer].router;
    if (way.detour.doubt(now, session_since))
        MOTET_LOG(warning, "packets to or from node %u get lost again and again, so all links to that node are used for %lld s. \"motetctl links\" shows which link loses packets",
                  peer, static_cast<long long>(way.detour.lasts().ms() / 1000));
}

// Nobody knows on which hop the token was lost.
void Knet::stands_still(Instant now) {
    if (std::ranges::adjacent_find(links_, {}, &LinkState::peer) == links_.end()) return;   // there is no second link
    look_at_links(watches_.size(), now);
    for (auto& [peer, way] : ways_) way.router.on_standstill();
    follow_routes(now);
    rerouted_ = true;
}

void Knet::follow_routes(Instant now) {
    for (auto& [peer, way] : ways_)
        if (const Route route = way.router.route(now, config_.mode == KnetConfig::Mode::passive); std::exchange(way.route, route) != route) handle_.set_route(config_, peer, route);
}

void Knet::search_paths(Instant now) {
    unsigned packet = 0;
    if (knet_handle_pmtud_get(handle_.get(), &packet) == 0) packet_max_ = packet;
    const bool stalled = std::exchange(stalled_, false);
    if (config_.mtu != 0) return;       // nothing is measured
    // Before a link is measured libknet cuts data to what every path takes. One that is set up anew is down for a moment.
    // One that has fallen silent is no narrow path, and under a limit libknet would not use it when it returns.
    bool cut_off = now - renewed_ < kUnusedMax * 2;
    for (std::size_t i = 0; i < links_.size(); ++i)
        cut_off |= links_[i].connected && sampled_[i].answers && links_[i].mtu <= PathSearch::kSmallest;
    const PathSearch::Step step = paths_.on_time(cut_off, stalled, now, links_.size());
    if (!step.restart && !step.changed) return;
    // Also without a limit: that has all links measured again, and libknet takes a late answer for a sign of a narrow path.
    handle_.limit_packets(paths_.limit());
    // It counts only when the running measurement has ended, which on such a path takes hours.
    handle_.restart_path_measurement(config_);
    if (paths_.limit() != 0)
        MOTET_LOG(warning, "a path drops large packets and sends no ICMP error, or loses many packets of all sizes; packets of %u bytes are used for a while. "
                  "Set the MTU of the interface, or totem.knet_mtu, to the MTU of the path", paths_.limit());
}

// After a measurement has failed libknet uses a link only when the next one has succeeded. Where packets get lost that takes
// long, and under a limit it measures nothing. A link that is configured anew is used at once.
void Knet::renew_unused_links(Instant now) {
    const auto unused = [](const LinkState& link) { return link.connected && !link.carries; };
    unused_since_ = std::ranges::any_of(links_, unused) ? std::min(unused_since_, now) : kNever;
    if (unused_since_ == kNever || now - unused_since_ < kUnusedMax / 2) return;
    // Or a measurement waits for an answer, and holds the lock that libknet needs to take the link into use.
    if (now - unused_since_ < kUnusedMax * 2) return handle_.restart_path_measurement(config_);
    unused_since_ = kNever;
    for (std::size_t i = 0; i < links_.size(); ++i)
        if (unused(links_[i])) renew_link(i, "libknet has failed to measure the MTU of the link", now);
}

void Knet::renew_stale_links(Instant now) {
    if (seen_.rejected.duplicate == std::exchange(duplicates_, seen_.rejected.duplicate)) return;
    for (std::size_t i = 0; i < links_.size(); ++i)
        if (links_[i].carries && config_.keeps_link(links_[i].peer) && stale_[links_[i].peer].on_duplicates(now))
            renew_link(i, "libknet takes packets for duplicates, as it can after a restart of that node", now);
}

void Knet::renew_link(std::size_t index, const char* why, Instant now) {
    const LinkState& link = links_[index];
    MOTET_LOG(notice, "link %u to node %u is set up anew: %s", link.link, link.peer, why);
    sampled_[index] = {};
    if (Way& way = ways_[link.peer]; way.route != Route()) way.route.reset();
    if (const Status renewed = handle_.renew_link(config_, link.peer, static_cast<std::uint8_t>(link.link)); !renewed)
        MOTET_LOG(error, "%s", renewed.error().text.c_str());
    (void)put_guard();      // the socket of a link to the only peer is a new one
    reopened_ = true;
    renewed_ = now;
}

// Of peers whose link is down their link tells; the rest is told here.
void Knet::tell_intruders(Instant now) {
    std::uint64_t all = seen_.unlisted;
    std::string last = seen_.last_stranger;
    for (const LinkState& link : links_) {
        const auto seen = seen_.peers.find(link.address);
        if (!link.connected || seen == seen_.peers.end() || seen->second.unauthenticated == 0) continue;
        all += seen->second.unauthenticated;
        if (last.empty()) last = link.address;
    }
    if (all < told_unauthenticated_) told_unauthenticated_ = all;    // a link went down and tells for itself
    if (all == told_unauthenticated_ || now < intruders_due_) return;
    MOTET_LOG(warning, "%llu packets that do not authenticate were dropped, for example from %s: a node of another cluster, another key, or forged",
              static_cast<unsigned long long>(all - told_unauthenticated_), last.c_str());
    told_unauthenticated_ = all;
    intruders_due_ = now + kTellIntrudersEvery;
}

std::vector<HandleStatistic> Knet::handle_statistics() const {
    knet_handle_stats s{};
    if (knet_handle_get_stats(handle_.get(), &s, sizeof s) != 0) return {};
    return {{"tx_uncompressed_packets", s.tx_uncompressed_packets},
            {"tx_compressed_packets", s.tx_compressed_packets},
            {"tx_compressed_original_bytes", s.tx_compressed_original_bytes},
            {"tx_compressed_size_bytes", s.tx_compressed_size_bytes},
            {"tx_compress_time_ave", s.tx_compress_time_ave},
            {"tx_compress_time_min", s.tx_compress_time_min},
            {"tx_compress_time_max", s.tx_compress_time_max},
            {"rx_compressed_packets", s.rx_compressed_packets},
            {"rx_compressed_original_bytes", s.rx_compressed_original_bytes},
            {"rx_compressed_size_bytes", s.rx_compressed_size_bytes},
            {"rx_compress_time_ave", s.rx_compress_time_ave},
            {"rx_compress_time_min", s.rx_compress_time_min},
            {"rx_compress_time_max", s.rx_compress_time_max},
            {"tx_crypt_packets", s.tx_crypt_packets},
            {"tx_crypt_byte_overhead", s.tx_crypt_byte_overhead},
            {"tx_crypt_time_ave", s.tx_crypt_time_ave},
            {"tx_crypt_time_min", s.tx_crypt_time_min},
            {"tx_crypt_time_max", s.tx_crypt_time_max},
            {"rx_crypt_packets", s.rx_crypt_packets},
            {"rx_crypt_time_ave", s.rx_crypt_time_ave},
            {"rx_crypt_time_min", s.rx_crypt_time_min},
            {"rx_crypt_time_max", s.rx_crypt_time_max}};
}

}  // namespace

Result<std::unique_ptr<Transport>> open_knet(const KnetConfig& config, Key key, std::vector<std::string>& missing) {
    if (config.crypto.on() && key.empty()) return error("the configuration wants encryption and no key was handed over");
    auto transport = std::make_unique<Knet>(config);
    if (const Status opened = transport->open(key, missing); !opened) return opened.error();
    return std::unique_ptr<Transport>(std::move(transport));
}

}  // namespace motet::transport
