// Nodes whose frames go over knet; see world.h. libknet's threads are part of the membership process, and stand still
// with it.
#include <algorithm>

#include "membership/transport/configs.h"
#include "tests/sim/world.h"

namespace motet::sim {
namespace {

namespace knet = transport::knet;

constexpr std::size_t kPacketsWaitingMax = 8000;  // in the socket of a node that stands still
// A measurement that a loss has held up is begun anew twice before its path is blamed, and a dozen links take 1.5 s each
// time.
constexpr Duration kBlameWithin = seconds(8);

std::string describe_order(const knet::Order& order) {
    const auto name = [](knet::LinkId id) { return "link " + std::to_string(id.link) + " to " + std::to_string(id.peer); };
    if (const auto* const line = std::get_if<knet::Log>(&order)) return line->text;
    if (const auto* const renew = std::get_if<knet::RenewLink>(&order)) return "renew " + name(renew->id);
    if (const auto* const links = std::get_if<knet::SwitchLinks>(&order))
        return "switch the links to " + std::to_string(links->peer) + (links->on ? " on" : " off");
    if (const auto* const limit = std::get_if<knet::LimitPackets>(&order)) return "limit " + std::to_string(limit->bytes);
    if (const auto* const pings = std::get_if<knet::SetPings>(&order))
        return "ping " + name(pings->id) + " every " + std::to_string(pings->interval.ms()) + ", time-out " +
               std::to_string(pings->timeout.ms());
    const auto* const route = std::get_if<knet::SetRoute>(&order);
    if (route == nullptr) return "end the measurement";
    std::string text =
        "to " + std::to_string(route->peer) + " in mode " + std::to_string(static_cast<int>(route->mode)) + ", priorities";
    for (const auto& [link, priority] : route->priorities) text += " " + std::to_string(priority);
    return text;
}

}  // namespace

transport::KnetConfig World::knet_config(const SimNode& n) const {
    transport::KnetConfig config;
    config.self = n.id_;
    config.mode = static_cast<transport::KnetConfig::Mode>(plan_.link.mode);
    config.mtu = plan_.link.knet_mtu;
    if (plan_.link.clear == 0) config.crypto = {.cipher = "aes256", .hash = "sha256"};
    for (transport::KnetLink& link : config.links) {
        link.ping_interval = n.token_ / 4;
        link.ping_timeout = std::max(n.token_ / 2, milliseconds(200));
    }
    std::set<NodeId> ids(n.in_force_.nodes.begin(), n.in_force_.nodes.end());
    ids.insert(n.id_);
    for (const NodeId id : ids) {
        transport::KnetNode& node = config.nodes.emplace_back(transport::KnetNode{id, {}});
        for (std::uint32_t link = 0; link < plan_.link.knet; ++link)
            node.addresses.at(link) =
                "10." + std::to_string(n.knet_network_) + "." + std::to_string(link) + "." + std::to_string(id);
    }
    return config;
}

void World::open_knet(SimNode& n) {
    const auto send = [this, &n](NodeId to, const Packet& packet) {
        const bool understood =
            to <= plan_.nodes && understands(at(to), n, packet.size - std::min(packet.size, Network::kHeaders));
        return network_.send(to, packet, understood);
    };
    const auto watch = [this, &n](const knet::Order& order) { return on_order(n, order); };
    n.knet_network_ = n.keys_->network();
    n.knet_ =
        std::make_unique<Knet>(knet_config(n), send, watch, queue_, scrambled(plan_.seed) + n.lives_ * kNodesMax + n.id_);
    n.hints_ = {};
    n.look_due_ = queue_.now();
}

void World::reconfigure_knet(SimNode& n) {
    if (!n.knet_) return;
    n.knet_network_ = n.keys_->network();
    (void)n.knet_->reconfigure({.knet = knet_config(n)});
}

bool World::on_order(SimNode& n, const knet::Order& order) {
    if (mutator_ != nullptr && !mutator_->obeys(order)) return false;
    if (trace_ != 0) trace("node %u: knet: %s", n.id_, describe_order(order).c_str());
    if (std::holds_alternative<knet::RenewLink>(order)) {
        ++history_.figures.renewed;
        note_renewed_link();
    }
    const auto* const limit = std::get_if<knet::LimitPackets>(&order);
    if (limit == nullptr || limit->bytes == 0 || limit->bytes == plan_.link.knet_mtu) return true;
    ++history_.figures.limited;
    if (!may_blame_a_path(n))
        history_.violate(
            "Truth",
            "at %lld ms node %u blames a path, and none of its own or of its ring has lately lost or repeated a packet",
            static_cast<long long>(queue_.now().ns / 1'000'000), n.id_);
    return true;
}

// A link that is set up anew has changed. So the 2 T of Progress begin again.
void World::note_renewed_link() {
    lasts_from_ = std::max(lasts_from_, queue_.now() + kLinkReturnsWithin + longest_timeout_ * 2);
    availability_due_ = std::min(availability_due_, std::max(lasts_from_, calm_from_ + longest_timeout_ * 2));
    promises_.has_to_last({});
}

// A measurement uses the paths of its node, and a frame that is missed holds up the whole ring.
bool World::may_blame_a_path(const SimNode& n) {
    const std::vector<NodeId> ring = n.node_->totem().live_members();
    const auto counts = [&](NodeId from, NodeId to) {
        return from == n.id_ || to == n.id_ || (std::ranges::contains(ring, from) && std::ranges::contains(ring, to));
    };
    for (NodeId from = 1; from <= plan_.nodes; ++from) {
        for (NodeId to = 1; to <= plan_.nodes; ++to) {
            const Instant failed = network_.failed_at(from, to);
            if (failed != Instant{} && queue_.now() - failed < kBlameWithin && counts(from, to)) return true;
        }
    }
    return false;
}

// libknet looks at its links five times a second, however short T is. So for the two ends of a link, a fault lasts until
// libknet uses it again. And where packets are duplicated, a measurement that fails is a fault of
// that link.
void World::await_libknet() {
    const Instant now = queue_.now();
    bool excepted = false;
    for (const auto& n : nodes_) {
        if (!n->knet_ || !runs(*n)) continue;
        const Instant failed = plan_.link.duplicate != 0 ? n->knet_->measurement_failed_at() : Instant{};
        const Instant latest = std::max(calm_from_, failed) + kLinkReturnsWithin;
        if (now > latest) continue;
        const Instant until = std::min(now + longest_timeout_, latest) + longest_timeout_;
        for (const auto& other : nodes_) {
            if (other == n || !runs(*other) || network_.is_dead(n->id_, other->id_)) continue;
            if (!list_each_other(*n, *other) || n->knet_->uses_a_link_to(other->id_)) continue;
            for (SimNode* end : {n.get(), other.get()}) end->unlinked_until_ = std::max(end->unlinked_until_, until);
            excepted = true;
        }
    }
    if (excepted && now >= calm_from_ + longest_timeout_ * 2) availability_due_ = now;
}

void World::count_truth(Duration since_last) {
    for (const auto& n : nodes_) {
        if (!n->knet_) continue;
        history_.figures.judged.over_knet += static_cast<std::uint64_t>(since_last.us());
        if (!may_blame_a_path(*n)) history_.figures.judged.truth += static_cast<std::uint64_t>(since_last.us());
    }
}

void World::take_packet(SimNode& n, const Packet& packet) {
    const std::uint64_t mistaken = n.knet_->mistaken();
    n.knet_->on_packet(packet);
    if (n.knet_->mistaken() == mistaken) return;
    ++history_.figures.mistaken;
    network_.note_failure(packet.from, n.id_);  // Nobody can tell this loss from one on the path.
}

void World::on_packet(SimNode& n, const std::shared_ptr<const Packet>& packet) {
    if (!n.knet_) return;
    if (n.paused_) {
        if (n.packets_.size() < kPacketsWaitingMax) n.packets_.push_back(packet);
        return;
    }
    take_packet(n, *packet);
    Frame frame;
    n.knet_->receive([&](ByteView) { frame = packet->frame; });
    if (frame) dispatch({Event::Kind::frame, n.id_, 0, frame});
    if (!frame && n.knet_->news()) return settle(n);
    if (n.knet_) schedule_knet(n);
}

// Its threads run on at once, in any order.
void World::resume_knet(SimNode& n) {
    if (!n.knet_) return;
    if (chance_.percent(50)) n.knet_->run_threads();
    for (const auto& packet : std::exchange(n.packets_, {})) {
        take_packet(n, *packet);
        n.knet_->receive([&](ByteView) { n.inbox_.push_back(packet->frame); });
    }
    n.knet_at_ = kNever;
}

void World::run_knet(SimNode& n) {
    n.knet_at_ = kNever;
    n.knet_->run_threads();
    if (n.knet_->news() || std::min(n.look_due_, n.hints_.deadline()) <= queue_.now()) return settle(n);
    schedule_knet(n);
}

// What motet-membership does for its transport in each round.
void World::serve_knet(SimNode& n) {
    if (plan_.link.knet == 0 || n.booting()) return;
    if (!n.knet_) open_knet(n);
    if (n.knet_network_ != n.keys_->network()) reconfigure_knet(n);
    if (n.look_due_ <= queue_.now() || n.knet_->news()) {
        n.look_due_ = queue_.now() + TransportHints::kLookEvery;
        n.hints_.look(*n.node_, *n.knet_, queue_.now());
        n.node_->limit_frames(SIZE_MAX, n.knet_->packet_max());
    }
    n.hints_.follow_token(*n.node_, *n.knet_, queue_.now());
    schedule_knet(n);
}

void World::schedule_knet(SimNode& n) {
    const Instant due =
        n.knet_->news() ? queue_.now() : std::min({n.knet_->threads_due(), n.look_due_, n.hints_.deadline()});
    if (due >= n.knet_at_) return;
    n.knet_at_ = due;
    queue_.at(due, {Event::Kind::knet, n.id_, ++n.knet_generation_, nullptr});
}

void World::close_knet(SimNode& n) {
    n.knet_.reset();
    n.packets_.clear();
    n.knet_at_ = kNever;
}

bool World::shows_all_links(std::string* why) {
    for (const auto& n : nodes_) {
        if (!n->knet_) continue;
        for (const transport::LinkState& link : n->knet_->links()) {
            if (link.peer > plan_.nodes || !at(link.peer).alive() || (link.connected && link.carries)) continue;
            *why = "node " + std::to_string(n->id_) + " does not use link " + std::to_string(link.link) + " to node " +
                   std::to_string(link.peer);
            return false;
        }
    }
    return true;
}

}  // namespace motet::sim
