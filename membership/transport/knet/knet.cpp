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
#include <optional>
#include <utility>

#include "libs/base/log.h"
#include "libs/wire/header.h"
#include "membership/transport/common/guard.h"
#include "membership/transport/configs.h"
#include "membership/transport/knet/core/link_control.h"
#include "membership/transport/knet/handle.h"

namespace motet::transport {
namespace {

constexpr std::size_t kArenaBytes = 1 << 20;        // frames waiting for flush(); a full arena flushes by itself
constexpr std::size_t kBatch = 16;                  // frames per receive call
constexpr std::size_t kCall = 64;                   // frames per send call
constexpr int kSocketBuffer = 8 << 20;              // bytes, as libknet itself asks for
constexpr int kSendWaitMs = 5, kSendWaits = 4;      // libknet is behind: so long it is waited for, then frames are lost
constexpr Duration kRunAheadWait = milliseconds(1); // for libknet to take the last message; then the next one is queued behind it

// libknet repeats for ever, with its locks held, a packet that the device drops. With the error queue off the kernel does not
// report that, and it is a lost packet like any other. What routers say of a path's MTU then shows at the next send instead.
void hide_drops(int socket) {
    const auto set = [socket](int level, int option, int value) { (void)setsockopt(socket, level, option, &value, sizeof value); };
    set(IPPROTO_IP, IP_RECVERR, 0);
    set(IPPROTO_IPV6, IPV6_RECVERR, 0);
    set(IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_DO);
    set(IPPROTO_IPV6, IPV6_MTU_DISCOVER, IPV6_PMTUDISC_DO);
}

class Knet final : public knet::LinkControl {
public:
    Knet() : arena_(kArenaBytes), receive_(kBatch * wire::kFrameMax) {}

    Status open(const KnetConfig& config, const Key& key, std::vector<std::string>& missing) {
        if (const Status opened = handle_.open(config, key); !opened) return opened;
        // Nobody's packets are taken in before his link is up, so none gets past the guard.
        if (const Status added = set_nodes(config); !added) return added;
        if (const Status guarded = take_config(config); !guarded) return guarded;
        if (!guard_.complete) missing.emplace_back("packet filter on the links' sockets");
        if (guard_.smallest_buffer < kSocketBuffer)
            missing.push_back("socket buffers of 8 MiB (the kernel grants " + std::to_string(guard_.smallest_buffer / 1024) +
                              " KiB; start as root or raise net.core.rmem_max and net.core.wmem_max)");
        descriptors_ = {handle_.data(), handle_.changes()};
        return Done{};
    }

    void multicast(ByteView frame) override {
        const auto reached = [this](NodeId node) { return links_.reaches(node); };
        if (leaves_out_ ? std::ranges::any_of(audience_, reached) : links_.reaches_any()) enqueue(frame, 0);
    }
    void multicast_to(std::span<const NodeId> members, ByteView frame) override {
        if (!std::ranges::equal(members, members_)) {
            members_.assign(members.begin(), members.end());
            name_audiences();
        }
        if (std::ranges::any_of(audience_of_data_, [this](NodeId node) { return links_.reaches(node); })) enqueue(frame, 0);
    }
    void leave_out(std::span<const NodeId> nodes) override;
    void unicast(NodeId to, ByteView frame) override {
        if (links_.reaches(to)) enqueue(frame, to);
    }
    void flush() override;
    std::span<const int> descriptors() const override { return descriptors_; }
    Received receive(const std::function<void(ByteView)>& handler) override;
    const Counters& counters() const override { return counters_; }
    bool take_reopened() override { return std::exchange(reopened_, false); }
    Rejected rejected() const override {
        Rejected out = links_.noted().rejected;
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

    std::optional<knet::Sample> sample(knet::LinkId id) override { return handle_.sample(id); }
    knet::Noted noted() override { return handle_.notes().look(); }
    std::size_t data_mtu() override { return handle_.data_mtu(); }
    void carry_out(const knet::Order& order) override { std::visit([this](const auto& one) { run(one); }, order); }
    void run(const knet::SetPings& order) { handle_.set_pings(order); }
    void run(const knet::SetRoute& order) { handle_.set_route(order); }
    void run(const knet::LimitPackets& order) { handle_.limit_packets(order.bytes); }
    void run(const knet::EndMeasurement&) { handle_.end_measurement(links_.config()); }
    void run(const knet::Log& line) { log::write(line.level, "%s", line.text.c_str()); }
    void run(const knet::SwitchLinks& order) { handle_.switch_links(order); }
    void run(const knet::RenewLink& order) {
        if (const Status renewed = handle_.renew_link(links_.config(), order.id); !renewed) MOTET_LOG(error, "%s", renewed.error().text.c_str());
        (void)put_guard();      // the socket of a link to the only peer is a new one
        reopened_ = true;
    }

    Status set_nodes(const KnetConfig& config) {
        return handle_.set_nodes(config, [&](knet::LinkId id) { return links_.timers_with(config, id); });
    }
    // libknet has been given it.
    Status take_config(const KnetConfig& config) {
        links_.configure(config);
        std::vector<std::string> addresses;
        for (const LinkState& link : links()) addresses.push_back(link.address);
        handle_.notes().watch(addresses);
        return put_guard();
    }
    Status put_guard() {
        const KnetConfig& config = links_.config();
        const Result<std::vector<GuardedLink>> links = guarded_links(config);
        if (!links) return links.error();
        guard_ = guard_sockets(*links, {.only_listed = config.block_unlisted, .check_clear = !config.crypto.on(),
                                        .zstd = handle_.reads_zstd(), .buffer_bytes = kSocketBuffer, .dscp = config.dscp});
        for (const int fd : guard_.sockets) hide_drops(fd);
        return Done{};
    }
    void name_audiences();
    bool send_directly();
    void await_sending_thread();

    struct Waiting {
        std::size_t offset, length;
        bool unicast;
    };
    bool leaves_out_ = false;
    std::vector<NodeId> audience_;      // of multicasts, if some node is left out
    std::vector<NodeId> members_, audience_of_data_;    // as in the last multicast_to(); those of them that are served here
    std::vector<int> descriptors_;
    std::vector<std::uint8_t> arena_, receive_;
    std::size_t used_ = 0;
    std::vector<Waiting> waiting_;
    std::uint64_t queued_ = 0;          // frames that were written to the data socket
    Counters counters_;
    Handle handle_;
    Guard guard_;
    bool reopened_ = false;
};

Status Knet::reconfigure(const Configs& all) {
    const KnetConfig &wanted = all.knet, before = links_.config();
    if (wanted.compression_model != before.compression_model || wanted.compression_threshold != before.compression_threshold ||
        wanted.compression_level != before.compression_level)
        return error("the compression of knet cannot change while the node runs; restart motet to use it");
    if (!links_.differs_from(wanted)) return Done{};
    Status set = set_nodes(wanted);
    if (set) set = handle_.set_parameters(wanted);
    if (!set) {
        if (const Status back = set_nodes(before); !back)
            MOTET_LOG(error, "knet: the earlier settings of the links cannot be restored: %s", back.error().text.c_str());
        (void)handle_.set_parameters(before);
    }
    // Also the way back may have opened sockets, and has reset the timers.
    const Status guarded = take_config(set ? wanted : before);
    if (!guard_.complete) MOTET_LOG(warning, "%s", kNoFilter);
    return set ? guarded : set;
}

void Knet::leave_out(std::span<const NodeId> nodes) {
    leaves_out_ = !nodes.empty();
    audience_.clear();
    for (const KnetNode& node : links_.config().nodes)
        if (leaves_out_ && node.id != links_.config().self && !std::ranges::binary_search(nodes, node.id)) audience_.push_back(node.id);
    name_audiences();
}

// libknet's sending thread reads them, so a frame that waits for it may go to the members of the next ring. That is a loss like any other.
void Knet::name_audiences() {
    audience_of_data_ = members_;
    std::erase_if(audience_of_data_, [this](NodeId node) {
        return node == links_.config().self || (leaves_out_ && !std::ranges::contains(audience_, node));
    });
    handle_.set_audience(audience_, audience_of_data_);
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
    auto transport = std::make_unique<Knet>();
    if (const Status opened = transport->open(config, key, missing); !opened) return opened.error();
    return std::unique_ptr<Transport>(std::move(transport));
}

}  // namespace motet::transport
