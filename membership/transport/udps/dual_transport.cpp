#include "membership/transport/udps/dual_transport.h"

#include <algorithm>
#include <utility>

namespace motet::transport {
namespace {

// 0 stands for no limit.
std::size_t smaller(std::size_t one, std::size_t other) {
    return one == 0 || other == 0 ? one + other : std::min(one, other);
}

void add_packets(LinkState& sum, const LinkState& more) {
    for (std::size_t i = 0; i < std::size(sum.kinds); ++i) {
        LinkState::Kind& kind = sum.kinds[i];
        kind.rx_packets += more.kinds[i].rx_packets;
        kind.rx_bytes += more.kinds[i].rx_bytes;
        kind.tx_packets += more.kinds[i].tx_packets;
        kind.tx_bytes += more.kinds[i].tx_bytes;
        kind.tx_errors += more.kinds[i].tx_errors;
        kind.tx_retries += more.kinds[i].tx_retries;
    }
}

}  // namespace

DualTransport::DualTransport(std::unique_ptr<Transport> knet, std::unique_ptr<Transport> udps, Configs configs)
    : knet_(std::move(knet)), udps_(std::move(udps)), configs_(std::move(configs)) {
    collect_descriptors();
    follow_udps();
}

Status DualTransport::reconfigure(const Configs& wanted) {
    Status done = knet_->reconfigure(wanted);
    if (done) {
        done = udps_->reconfigure(wanted);
        if (done)
            configs_ = wanted;
        else
            (void)knet_->reconfigure(configs_);
    }
    collect_descriptors();
    follow_udps();
    return done;
}

void DualTransport::collect_descriptors() {
    descriptors_.assign(knet_->descriptors().begin(), knet_->descriptors().end());
    descriptors_.insert(descriptors_.end(), udps_->descriptors().begin(), udps_->descriptors().end());
}

// --- frames

bool DualTransport::hears(NodeId peer) const { return std::ranges::binary_search(heard_, peer); }

// A listed node that udps does not hear may be one that speaks only knet.
void DualTransport::multicast(ByteView frame) {
    if (uses_knet()) knet_->multicast(frame);
    if (!heard_.empty()) udps_->multicast(frame);
}

void DualTransport::flush() {
    knet_->flush();
    udps_->flush();
}

Received DualTransport::receive(const std::function<void(ByteView)>& handler) {
    const Received over_knet = knet_->receive(handler);
    return std::max(over_knet, udps_->receive(handler));
}

// A frame that has its number cannot be cut anew, and may have to be repeated over the other transport.
std::size_t DualTransport::frame_max() const { return smaller(knet_->frame_max(), udps_->frame_max()); }

std::size_t DualTransport::packet_max() const {
    return smaller(uses_knet() ? knet_->packet_max() : 0, heard_.empty() ? 0 : udps_->packet_max());
}

std::size_t DualTransport::ip_packet_size() const {
    return std::max(knet_->ip_packet_size(), heard_.empty() ? 0 : udps_->ip_packet_size());
}

// --- links

void DualTransport::stalled() {
    const auto only_knet = [this](const LinkState& link) { return link.carries && !hears(link.peer); };
    if (std::ranges::any_of(knet_->links(), only_knet)) knet_->stalled();
}

void DualTransport::doubt(NodeId peer, Instant now, Instant session_since) {
    if (!hears(peer)) knet_->doubt(peer, now, session_since);
}

void DualTransport::stands_still(Instant now) {
    if (uses_knet()) knet_->stands_still(now);
}

bool DualTransport::take_rerouted() {
    const bool by_knet = knet_->take_rerouted(), by_udps = udps_->take_rerouted();
    return std::exchange(rerouted_, false) || by_udps || (by_knet && uses_knet());
}

void DualTransport::on_time(Instant now) {
    now_ = now;
    knet_->on_time(now);
    udps_->on_time(now);
    follow_udps();
}

void DualTransport::follow_udps() {
    const std::vector<NodeId> before = std::exchange(heard_, {});
    peers_ = 0;
    NodeId last = 0;
    for (const LinkState& link : udps_->links()) {  // ascending by peer
        peers_ += std::exchange(last, link.peer) != link.peer ? 1 : 0;
        if (link.connected && !hears(link.peer)) heard_.push_back(link.peer);
    }
    // The token may have been lost on the way to a node that knet takes over.
    rerouted_ |= !std::ranges::includes(heard_, before);
    merge_links();
}

void DualTransport::merge_links() {
    const auto id = [](const LinkState& link) { return std::pair(link.peer, link.link); };
    const std::span<const LinkState> all = udps_->links();
    links_.clear();
    for (const LinkState& knet : knet_->links()) {
        const auto udps = std::ranges::lower_bound(all, id(knet), {}, id);
        const bool has_udps = udps != all.end() && id(*udps) == id(knet), over_udps = has_udps && udps->connected;
        LinkState& shown = links_.emplace_back(over_udps ? *udps : knet);
        if (has_udps) add_packets(shown, over_udps ? knet : *udps);
        if (over_udps && !knet.connected && now_ - std::max(knet.changed, udps->changed) >= kKnetLags)
            shown.fallback_down = knet.cause;
    }
}

// --- reports

const Counters& DualTransport::counters() const {
    const Counters &a = knet_->counters(), &b = udps_->counters();
    counters_ = {a.datagrams_sent + b.datagrams_sent,
                 a.bytes_sent + b.bytes_sent,
                 a.send_calls + b.send_calls,
                 a.send_errors + b.send_errors,
                 a.datagrams_received + b.datagrams_received,
                 a.bytes_received + b.bytes_received,
                 a.receive_calls + b.receive_calls,
                 a.dropped_unlisted + b.dropped_unlisted,
                 a.dropped_truncated + b.dropped_truncated,
                 b.last_send_errno != 0 ? b.last_send_errno : a.last_send_errno,
                 std::max(a.failures_in_a_row(), b.failures_in_a_row()),
                 a.datagrams_sent + b.datagrams_sent};
    return counters_;
}

Rejected DualTransport::rejected() const {
    const Rejected a = knet_->rejected(), b = udps_->rejected();
    return {.unauthenticated = a.unauthenticated + b.unauthenticated,
            .malformed = a.malformed + b.malformed,
            .duplicate = a.duplicate + b.duplicate,
            .unknown_sender = a.unknown_sender + b.unknown_sender,
            .unreachable_sender = a.unreachable_sender + b.unreachable_sender,
            .not_for_us = a.not_for_us + b.not_for_us,
            .in_kernel = a.in_kernel + b.in_kernel};
}

// --- keys

Status DualTransport::install_key(const Crypto& crypto, int key) {
    Status done = knet_->install_key(crypto, key);
    if (!done) return done;
    done = udps_->install_key(crypto, key);
    if (!done) (void)knet_->forget_old_key();
    return done;
}

Status DualTransport::use_installed_key() {
    const Status done = knet_->use_installed_key();
    return done ? udps_->use_installed_key() : done;
}

Status DualTransport::forget_old_key() {
    const Status done = knet_->forget_old_key();
    return done ? udps_->forget_old_key() : done;
}

}  // namespace motet::transport
