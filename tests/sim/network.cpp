// The simulated network; see network.h.
#include "tests/sim/network.h"

#include "libs/wire/header.h"

namespace motet::sim {

Network::Network(const Plan& plan, EventQueue& queue)
    : plan_(plan), nodes_(plan.nodes), profile_(plan.link), queue_(queue), chance_(plan.seed, 1), links_((plan.nodes + 1) * (plan.nodes + 1)),
      component_(plan.nodes + 1, 0), deaf_(plan.nodes + 1, false), card_free_(plan.nodes + 1), busy_until_(plan.nodes + 1) {
    for (Link& l : links_) l.loss = profile_.loss;
    interfaces_.assign(nodes_ + 1, {profile_.mtu, profile_.mtu, profile_.mtu});
    if (profile_.two != 0) two_links_.emplace(plan);
}

bool Network::blocks(NodeId from, NodeId to, std::size_t bytes, bool multicast) {
    if (to == 0 || to > nodes_ || component_[from] != component_[to] || link(from, to).cut || (multicast && deaf_[to])) return true;
    return link(from, to).mtu != 0 && bytes > link(from, to).mtu;
}

void Network::spend(NodeId node, std::uint32_t ns, std::size_t bytes) {
    busy_until_[node] = busy_until(node) + Duration{static_cast<std::int64_t>(ns + bytes / (kPacket + 1) * plan_.packet_ns)};
}

void Network::encipher(NodeId node, std::size_t bytes) {
    busy_until_[node] = busy_until(node) + Duration{static_cast<std::int64_t>((bytes + kPacket - 1) / kPacket * plan_.cipher_ns)};
}

void Network::send(NodeId from, NodeId to, const Frame& frame, bool multicast) {
    ++frames_;
    spend(from, plan_.send_ns, frame->size());
    if (frame->size() > wire::kFrameMax || blocks(from, to, frame->size(), multicast)) return;
    if (two_links_ && !two_links_->passes(from, to, wire::role_of(*frame), queue_.now())) return;
    pass(from, frame->size(), {Event::Kind::frame, to, 0, frame});
}

Sent Network::send(NodeId to, const Packet& packet, bool understood) {
    const NodeId from = packet.from;
    const std::uint32_t mtu = interfaces_[from].at(packet.link);
    // Only a probe is meant to find out what the interface takes.
    if (to <= nodes_ && (mtu == 0 || (packet.size > mtu && packet.kind != Packet::Kind::probe))) link(from, to).failed_at = queue_.now();
    if (packet.size > mtu) return mtu == 0 ? Sent::failed : Sent::too_large;
    frames_ += packet.kind == Packet::Kind::data && packet.part == 0 ? 1 : 0;
    const bool passed = understood && !blocks(from, to, packet.size, packet.multicast) && packet.size <= interfaces_[to].at(packet.link) &&
                        !chance_.per_million(link(from, to).knet_loss.at(packet.link)) &&
                        pass(from, std::max(packet.size, kHeaders + 1) - kHeaders, {Event::Kind::packet, to, 0, nullptr, std::make_shared<const Packet>(packet)});
    if (!passed && to <= nodes_) link(from, to).failed_at = queue_.now();
    return Sent::done;
}

bool Network::pass(NodeId from, std::size_t bytes, const Event& event) {
    const std::optional<Instant> sent = transmit(from, event.node, event.packet ? event.packet->link : 0, bytes);
    if (!sent) return false;
    arrive(from, event, *sent);
    if (!chance_.per_million(profile_.duplicate)) return true;
    link(from, event.node).failed_at = queue_.now();
    arrive(from, event, *sent);
    return true;
}

std::optional<Instant> Network::transmit(NodeId from, NodeId to, std::uint32_t number, std::size_t bytes) {
    Link& l = link(from, to);
    if (profile_.mbit == 0) return chance_.per_million(l.loss) ? std::nullopt : std::optional(busy_until(from));
    const auto takes = [](std::size_t size, std::uint32_t mbit) { return Duration{static_cast<std::int64_t>(size * 8000 / mbit)}; };
    const std::uint32_t port_mbit = to == 2 && profile_.narrow_mbit != 0 ? profile_.narrow_mbit : profile_.mbit;
    const std::uint32_t card_mbit = from == 2 && profile_.narrow_up_mbit != 0 ? profile_.narrow_up_mbit : profile_.mbit;
    // Among machines that are timed, all senders share the port's queue.
    Instant& port_free = link(plan_.has_machines() ? 0 : from, to).port_free.at(number);
    bool whole = true;
    for (std::size_t at = 0; at < bytes; at += kPacket) {
        const std::size_t size = std::min(kPacket, bytes - at) + kHeaders;
        const Instant at_port = card_free_[from].at(number) = std::max(card_free_[from].at(number), busy_until(from)) + takes(size, card_mbit);
        const Instant passed = std::max(port_free, at_port) + takes(size, port_mbit);
        if (chance_.per_million(l.loss) || passed - at_port > takes(std::size_t{profile_.queue_kib} << 10, port_mbit)) whole = false;
        else port_free = passed;
    }
    return whole ? std::optional(port_free) : std::nullopt;
}

void Network::arrive(NodeId from, const Event& event, Instant sent) {
    const NodeId to = event.node;
    Duration delay = microseconds(profile_.delay_us) + Duration{static_cast<std::int64_t>(chance_.below(profile_.jitter_us * 1000ull))};
    const bool late = chance_.per_million(profile_.reorder);
    if (late) delay = delay + Duration{static_cast<std::int64_t>(chance_.below(profile_.reorder_us * 1000ull))};
    Instant when = sent + delay + microseconds(link(from, to).lag_us);
    if (profile_.fifo && !late) {
        Link& l = link(from, to);
        if (when < l.last) when = l.last;
        l.last = when;
    }
    if (const std::uint32_t us = link(from, to).jitter_us; us != 0) when = when + microseconds(static_cast<std::int64_t>(chance_.below(us)));
    queue_.at(when, event);
}

void Network::send_self(NodeId node, std::uint64_t generation, const Frame& frame) {
    Link& l = link(node, node);
    Instant when = queue_.now() + Duration{static_cast<std::int64_t>(1000 + chance_.below(9000))};
    if (when < l.last) when = l.last;
    l.last = when;
    queue_.at(when, {Event::Kind::frame, node, generation, frame});
}

void Network::partition(const std::vector<std::vector<std::uint32_t>>& components) {
    // Nodes that are not named form one more component.
    for (auto& c : component_) c = 0;
    for (std::size_t i = 0; i < components.size(); ++i)
        for (const std::uint32_t node : components[i])
            if (node <= nodes_) component_[node] = static_cast<std::uint32_t>(i) + 1;
}

void Network::cut(NodeId from, NodeId to, bool blocked) {
    if (from <= nodes_ && to <= nodes_) link(from, to).cut = blocked;
}

void Network::set_loss(NodeId from, NodeId to, std::uint32_t per_million) {
    for (NodeId n = 1; n <= nodes_; ++n)
        if (to == 0 || to == n) link(from, n).loss = per_million;
}

void Network::set_link_loss(NodeId from, NodeId to, std::uint32_t number, std::uint32_t per_million) {
    if (two_links_) return two_links_->set_loss(from, to, number, per_million, queue_.now());
    for (NodeId n = 1; n <= nodes_; ++n)
        if (to == 0 || to == n) link(from, n).knet_loss.at(number) = per_million;
}

void Network::set_mtu(NodeId from, NodeId to, std::uint32_t bytes) {
    for (NodeId n = 1; n <= nodes_; ++n)
        if (to == 0 || to == n) link(from, n).mtu = bytes;
}

void Network::set_lag(NodeId from, NodeId to, std::uint32_t us) {
    for (NodeId n = 1; n <= nodes_; ++n)
        if (to == 0 || to == n) link(from, n).lag_us = us;
}

void Network::set_jitter(NodeId from, NodeId to, std::uint32_t us) {
    for (NodeId n = 1; n <= nodes_; ++n)
        if (to == 0 || to == n) link(from, n).jitter_us = us;
}

void Network::set_deaf(NodeId node, bool deaf) {
    if (node <= nodes_) deaf_[node] = deaf;
}

bool Network::is_dead(NodeId from, NodeId to) {
    bool has_link = profile_.knet == 0;
    for (std::uint32_t n = 0; n < profile_.knet; ++n)
        has_link |= interfaces_[from][n] != 0 && interfaces_[to][n] != 0 && link(from, to).knet_loss[n] < 1'000'000;
    return !has_link || component_[from] != component_[to] || link(from, to).cut || link(from, to).loss >= 1'000'000;
}

bool Network::carries(NodeId from, NodeId to, std::uint32_t loss) {
    if (two_links_ && two_links_->least_loss(from, to) > loss) return false;
    bool has_link = profile_.knet == 0;
    for (std::uint32_t n = 0; n < profile_.knet; ++n)
        has_link |= interfaces_[from][n] != 0 && interfaces_[from][n] == interfaces_[to][n] && link(from, to).knet_loss[n] + link(to, from).knet_loss[n] == 0;
    return has_link && !is_dead(from, to) && !deaf_[to] && link(from, to).mtu == 0 && link(from, to).loss <= loss;
}

void Network::heal() {
    if (two_links_) two_links_->heal(queue_.now());
    deaf_.assign(deaf_.size(), false);
    for (auto& c : component_) c = 0;
    for (Link& l : links_) l.cut = false, l.knet_loss = {}, l.loss = l.mtu = l.lag_us = l.jitter_us = 0;
    interfaces_.assign(nodes_ + 1, {profile_.mtu, profile_.mtu, profile_.mtu});
    profile_.duplicate = profile_.reorder = profile_.mbit = 0;
}

}  // namespace motet::sim
