#include "membership/transport/udps/dual_transport.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "libs/base/log.h"

namespace motet::transport {
namespace {

using Over = Choice::Over;

// Each transport lists the links to one peer together.
std::span<const LinkState> links_to(NodeId peer, std::span<const LinkState> all) {
    const auto first = std::ranges::find(all, peer, &LinkState::peer);
    return {first, std::find_if(first, all.end(), [peer](const LinkState& link) { return link.peer != peer; })};
}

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
    look();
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
    look();
    return done;
}

void DualTransport::collect_descriptors() {
    descriptors_.assign(knet_->descriptors().begin(), knet_->descriptors().end());
    descriptors_.insert(descriptors_.end(), udps_->descriptors().begin(), udps_->descriptors().end());
}

// --- frames

// A listed node that udps does not hear may be one that speaks only knet.
void DualTransport::multicast(ByteView frame) {
    if (uses_knet_) knet_->multicast(frame);
    if (uses_udps_) udps_->multicast(frame);
}

void DualTransport::multicast_to(std::span<const NodeId> members, ByteView frame) {
    if (uses_knet_) knet_->multicast_to(members, frame);
    if (uses_udps_) udps_->multicast_to(members, frame);
}

void DualTransport::unicast(NodeId to, ByteView frame) {
    const auto peer = peers_.find(to);
    if (peer == peers_.end()) return;
    if (peer->second.over != Over::udps) knet_->unicast(to, frame);
    if (peer->second.over != Over::knet) udps_->unicast(to, frame);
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
    return smaller(uses_knet_ ? knet_->packet_max() : 0, uses_udps_ ? udps_->packet_max() : 0);
}

std::size_t DualTransport::ip_packet_size() const {
    return std::max(knet_->ip_packet_size(), uses_udps_ ? udps_->ip_packet_size() : 0);
}

// --- links

void DualTransport::stalled() {
    const auto over_knet = [this](const LinkState& link) {
        return link.carries && peers_.at(link.peer).over != Over::udps;
    };
    if (std::ranges::any_of(knet_->links(), over_knet)) knet_->stalled();
    for (auto& [id, peer] : peers_) peer.choice.doubt(now_, {});
    follow_choices();
}

void DualTransport::doubt(NodeId peer, Instant now, Instant session_since) {
    const auto found = peers_.find(peer);
    if (found == peers_.end()) return;
    if (found->second.over != Over::udps) knet_->doubt(peer, now, session_since);
    found->second.choice.doubt(now, session_since);
}

// Nobody knows on which hop the token was lost.
void DualTransport::stands_still(Instant now) {
    if (uses_knet_) knet_->stands_still(now);
    for (auto& [id, peer] : peers_) peer.choice.stands_still(now);
    follow_choices();
}

bool DualTransport::take_rerouted() {
    const bool by_knet = knet_->take_rerouted(), by_udps = udps_->take_rerouted();
    return std::exchange(rerouted_, false) || by_udps || (by_knet && uses_knet_);
}

void DualTransport::on_time(Instant now) {
    now_ = now;
    knet_->on_time(now);
    udps_->on_time(now);
    look();
}

void DualTransport::look() {
    const std::span<const LinkState> all = knet_->links();
    std::erase_if(peers_, [all](const auto& peer) { return links_to(peer.first, all).empty(); });
    for (const auto knet : std::views::chunk_by(all, [](const auto& a, const auto& b) { return a.peer == b.peer; })) {
        const NodeId id = knet.front().peer;
        const std::span<const LinkState> udps = links_to(id, udps_->links());
        Choice& choice = peers_[id].choice;
        choice.on_look(knet, udps, now_);
        for (const LinkState& link : udps)
            if (link.connected && choice.wants_ping()) udps_->ping(id, link.link);
        if (choice.take_complaint())
            MOTET_LOG(warning,
                      "udps loses packets to or from node %u, or is slower than knet, so knet carries the frames for that "
                      "node. \"motetctl links\" shows both; see that the network treats their ports alike",
                      id);
    }
    follow_choices();
    merge_links();
}

void DualTransport::follow_choices() {
    uses_knet_ = uses_udps_ = false;
    std::vector<NodeId> not_over_knet, not_over_udps;
    for (auto& [id, peer] : peers_) {
        const Over before = std::exchange(peer.over, peer.choice.over());
        // The token may have been lost on the way that it had until now.
        rerouted_ |= peer.over != before && before != Over::both;
        uses_knet_ |= peer.over != Over::udps;
        uses_udps_ |= peer.over != Over::knet;
        if (peer.over == Over::udps) not_over_knet.push_back(id);
        if (peer.choice.spares_udps()) not_over_udps.push_back(id);
    }
    // One node that needs knet must not double the traffic to all others.
    knet_->leave_out(not_over_knet);
    udps_->leave_out(not_over_udps);
}

void DualTransport::merge_links() {
    const auto id = [](const LinkState& link) { return std::pair(link.peer, link.link); };
    const std::span<const LinkState> all = udps_->links();
    links_.clear();
    for (const LinkState& knet : knet_->links()) {
        const auto udps = std::ranges::lower_bound(all, id(knet), {}, id);
        if (udps == all.end() || id(*udps) != id(knet)) {
            links_.push_back(knet);
            continue;
        }
        const Peer& peer = peers_.at(knet.peer);
        const bool over_udps = udps->connected && (peer.over != Over::knet || !knet.connected);
        const LinkState& other = over_udps ? knet : *udps;
        LinkState& shown = links_.emplace_back(over_udps ? *udps : knet);
        add_packets(shown, other);
        const PingAccount& pings = over_udps ? peer.choice.knet_pings(knet.link) : peer.choice.udps_pings(knet.link);
        shown.beside = {.over = over_udps ? "knet" : "udps",
                        .connected = other.connected,
                        .used = other.connected && peer.over == Over::both,
                        .cause = other.cause,
                        .changed = other.changed,
                        .mtu = other.mtu,
                        .latency_us = other.latency_us,
                        .loss_permille = pings.permille()};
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
