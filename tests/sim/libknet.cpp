// Pings, frames and the choice of links in the model of libknet; see libknet.h.
#include "tests/sim/libknet.h"

#include <algorithm>

namespace motet::sim {
namespace {

using transport::knet::Sample;

constexpr std::uint32_t kHeader = 26, kSaltAndHash = 48, kBlock = 16;
constexpr std::uint16_t kFramesPerPing = 8191, kBuffersOfParts = 32;
// On a busy machine the next pass can begin between a thread's request for the lock and its getting it.
constexpr unsigned kLosesRacePercent = 2;

std::size_t column_of(Packet::Kind kind) { return std::min(static_cast<std::size_t>(kind), Sample::kProbe); }

}  // namespace

Libknet::Libknet(NodeId self, bool encrypted, Send send, std::uint64_t seed, Instant now)
    : self_(self),
      encrypted_(encrypted),
      send_(std::move(send)),
      chance_(seed, 20),
      data_mtu_(payload_of(kReset)),
      life_(now),
      pings_due_(now + kTick),
      paths_due_(now + kTick) {}

std::uint32_t Libknet::payload_of(std::uint32_t packet) const {
    if (!encrypted_) return packet - kIpHeaders - kHeader;
    return (packet - kIpHeaders - kSaltAndHash) / kBlock * kBlock - 1 - kHeader;
}

Libknet::Link* Libknet::find(LinkId id) {
    const auto host = hosts_.find(id.peer);
    if (host == hosts_.end()) return nullptr;
    const auto link = host->second.links.find(id.link);
    return link == host->second.links.end() ? nullptr : &link->second;
}

std::optional<Sample> Libknet::sample(LinkId id) const {
    const auto host = hosts_.find(id.peer);
    if (host == hosts_.end() || !host->second.links.contains(id.link)) return std::nullopt;
    Sample sample = host->second.links.at(id.link).shown;
    sample.reachable = !host->second.in_use.empty();
    sample.frames = host->second.frames;
    return sample;
}

void Libknet::add_link(LinkId id, std::uint8_t priority, Instant now) {
    lock_for_writing(now);
    hosts_[id.peer].links[id.link] = {.shown = {.id = id, .enabled = true, .mtu = payload_of(kUnmeasured)},
                                      .priority = priority};
}

void Libknet::remove_link(LinkId id, Instant now) {
    lock_for_writing(now);
    hosts_.at(id.peer).links.erase(id.link);
    choose_links(id.peer);
}

// A link that is up has the size of packets reset at each change, as when it comes up.
void Libknet::switch_links(const transport::knet::SwitchLinks& order, Instant now) {
    for (auto& [number, link] : hosts_.at(order.peer).links) {
        if (std::exchange(link.shown.enabled, order.on) == order.on) continue;
        set_connected(link, link.shown.connected, now);
    }
}

// The longer or shorter time-out counts from the next full second.
void Libknet::set_pings(const transport::knet::SetPings& pings, Instant now) {
    lock_for_writing(now);
    if (Link* const link = find(pings.id)) link->interval = pings.interval, link->timeout = pings.timeout;
}

void Libknet::set_route(const transport::knet::SetRoute& route, Instant now) {
    lock_for_writing(now);
    for (const auto& [number, priority] : route.priorities)
        if (Link* const link = find({route.peer, number})) link->priority = priority;
    hosts_[route.peer].mode = route.mode;
    choose_links(route.peer);
}

Sent Libknet::transmit(NodeId to, Link& link, Packet packet) {
    packet.from = self_;
    packet.life = life_;
    packet.link = link.shown.id.link;
    if (packet.size == 0) packet.size = kSmallPacket;
    const Sent sent = send_(to, packet);
    transport::LinkState::Kind& counted = link.shown.kinds.at(column_of(packet.kind));
    if (sent == Sent::failed) ++counted.tx_errors;
    const bool counts = packet.kind == Packet::Kind::probe ? sent == Sent::done : packet.kind != Packet::Kind::probe_answer;
    if (counts) ++counted.tx_packets, counted.tx_bytes += packet.size;
    return sent;
}

// One row of numbers serves all nodes. An error ends the frame for all further links and nodes.
void Libknet::send(NodeId to, const Frame& frame, Instant now, std::span<const NodeId> only) {
    const auto gets = [&](const auto& each) {
        const bool named = to != 0 ? to == each.first : only.empty() || std::ranges::contains(only, each.first);
        return named && !each.second.in_use.empty();
    };
    if (std::ranges::none_of(hosts_, gets)) return;
    if (++number_ == 0) ++number_;
    if (number_ % kFramesPerPing == 0) ping_all(false, now);
    const auto bytes = static_cast<std::uint32_t>(frame->size());
    const std::uint32_t overhead = kIpHeaders + kHeader + (encrypted_ ? kSaltAndHash + 1 : 0);
    Packet packet{.number = number_, .multicast = to == 0, .parts = (bytes + data_mtu_ - 1) / data_mtu_, .frame = frame};
    for (auto& each : hosts_) {
        if (!gets(each)) continue;
        Host& host = each.second;
        for (const std::uint8_t number : host.in_use) {
            for (packet.part = 0; packet.part < packet.parts; ++packet.part) {
                packet.size = std::min(data_mtu_, bytes - packet.part * data_mtu_) + overhead;
                const Sent sent = transmit(each.first, host.links.at(number), packet);
                if (sent == Sent::failed) return;
                if (sent == Sent::too_large) break;
            }
            if (host.mode == Mode::rr) break;
        }
        if (host.mode == Mode::rr) std::rotate(host.in_use.begin(), host.in_use.begin() + 1, host.in_use.end());
    }
}

void Libknet::on_time(Instant now) {
    if (pings_due_ <= now) {
        // A thread that sleeps wakes a little late.
        pings_due_ = now + kTick + microseconds(chance_.between(50, 300));
        if (++ticks_ % 5 == 0) {
            for (auto& [id, host] : hosts_) {
                for (auto& [number, link] : host.links) {
                    link.backoff = std::max<std::int64_t>(link.backoff - 1, 1);
                    link.patience = link.timeout * link.backoff + microseconds(link.shown.latency_us) * 2;
                }
            }
        }
        ping_all(true, now);
    }
    if (measurement_ && measurement_->until <= now) on_probe_end(now);
    if (!measurement_ && paths_due_ <= now) begin_pass(now);
}

void Libknet::ping_all(bool by_timer, Instant now) {
    for (auto& [id, host] : hosts_) {
        for (auto& [number, link] : host.links) {
            if (!link.shown.enabled) continue;
            if (!by_timer || link.pinged == Instant{} || now - link.pinged >= link.interval) {
                link.pinged = now;
                transmit(id, link, {.kind = Packet::Kind::ping, .number = number_, .by_timer = by_timer, .sent = now});
            }
            if (!link.ponged || now - *link.ponged < link.patience) continue;
            link.ponged = link.measured = std::nullopt;
            link.ponged_once = false;
            link.backoff = kBackoff;
            if (link.shown.connected) set_connected(link, false, now);
        }
    }
}

Frame Libknet::receive(const Packet& packet, Instant now) {
    Link* const link = find({packet.from, packet.link});
    if (link == nullptr) return nullptr;
    transport::LinkState::Kind& counted = link->shown.kinds.at(column_of(packet.kind));
    ++counted.rx_packets;
    counted.rx_bytes += packet.size - std::min(packet.size, kIpHeaders + (encrypted_ ? kSaltAndHash : 0));
    switch (packet.kind) {
        case Packet::Kind::data: return on_data(hosts_.at(packet.from), packet);
        case Packet::Kind::ping: on_ping(hosts_.at(packet.from), *link, packet); break;
        case Packet::Kind::pong: on_pong(*link, packet, now); break;
        case Packet::Kind::probe:
            transmit(packet.from, *link, {.kind = Packet::Kind::probe_answer, .probed = packet.size});
            break;
        case Packet::Kind::probe_answer:
            // Any answer ends the wait, and one to an earlier probe passes for a sign of a narrow path.
            if (!measurement_) break;
            if (!measurement_->answered) measurement_->until = now + microseconds(chance_.between(20, 100));
            measurement_->answered = measurement_->link == link->shown.id && measurement_->size == packet.probed;
    }
    return nullptr;
}

bool Libknet::Numbers::is_new(std::uint16_t number) {
    if (highest == 0) highest = number;
    std::erase_if(parts,
                  [this](const auto& each) { return static_cast<std::uint16_t>(highest - each.first) > kBuffersOfParts; });
    if (static_cast<std::uint16_t>(highest - number) <= kWindow) return !seen[number % kWindow];
    if (static_cast<std::uint16_t>(number - highest) > kWindow) seen.reset(), highest = number;
    while (highest != number) seen.reset(++highest % kWindow);
    return true;
}

Frame Libknet::on_data(Host& host, const Packet& packet) {
    if (host.in_use.empty()) return nullptr;
    host.got_data = true;
    if (!host.numbers.is_new(packet.number)) {
        if (host.mode != Mode::active) ++duplicates_;
        if (host.numbers.life != packet.life) ++mistaken_;
        return nullptr;
    }
    if (packet.number == host.numbers.highest) host.numbers.life = packet.life;
    if (packet.parts > 1) {
        // Behind the numbers of an earlier process, each part is thrown away as too old when the next one comes.
        if (host.numbers.life != packet.life) ++mistaken_;
        std::set<unsigned>& parts = host.numbers.parts[packet.number];
        parts.insert(packet.part);
        if (parts.size() < packet.parts) return nullptr;
        host.numbers.parts.erase(packet.number);
    }
    host.numbers.seen.set(packet.number % kWindow);
    ++host.frames;
    return packet.frame;
}

// Only a ping from before its first frame shows that a node has started anew.
void Libknet::on_ping(Host& host, Link& link, const Packet& packet) {
    if (packet.by_timer) {
        if (std::exchange(host.by_timer, packet.number) != 0 && packet.number == 0) host.numbers = {};
    } else {
        if (std::exchange(host.by_count, packet.number) != packet.number && !std::exchange(host.got_data, false))
            host.numbers = {};
        host.numbers.is_new(packet.number);
    }
    transmit(packet.from, link, {.kind = Packet::Kind::pong, .sent = packet.sent});
}

// With a pong_count of 1, a link is up at its second pong.
void Libknet::on_pong(Link& link, const Packet& packet, Instant now) {
    link.ponged = now;
    const Duration took = now - packet.sent;
    if (took > link.timeout) return;
    Sample& shown = link.shown;
    const std::int64_t samples = ++shown.latency_samples;
    shown.latency_us = static_cast<std::uint32_t>((shown.latency_us * (samples - 1) + took.us()) / samples);
    shown.latency_max_us = std::max(shown.latency_max_us, static_cast<std::uint32_t>(took.us()));
    if (!shown.connected && std::exchange(link.ponged_once, true)) set_connected(link, true, now);
}

void Libknet::set_connected(Link& link, bool connected, Instant now) {
    link.shown.connected = connected;
    ++(connected ? link.shown.up_count : link.shown.down_count);
    if (connected) {
        data_mtu_ = payload_of(kReset);
        forced_ |= !measurement_;
    }
    choose_links_soon(link.shown.id.peer, now);
}

void Libknet::choose_links_soon(NodeId peer, Instant now) {
    lock_for_writing(now);
    if (chance_.percent(kLosesRacePercent)) return void(to_choose_.insert(peer));
    choose_links(peer);
}

void Libknet::choose_links(NodeId peer) {
    Host& host = hosts_.at(peer);
    const bool reached = !host.in_use.empty();
    host.in_use.clear();
    for (const auto& [number, link] : host.links) {
        if (!link.shown.enabled || !link.shown.connected || !link.usable) continue;
        if (host.mode != Mode::passive || host.in_use.empty()) {
            host.in_use.push_back(number);
        } else if (link.priority > host.links.at(host.in_use[0]).priority) {
            host.in_use[0] = number;
        }
    }
    if (host.in_use.empty()) host.numbers = {};
    news_ |= reached == host.in_use.empty();
}

}  // namespace motet::sim
