// The files of the nodes, and whom the promise Availability covers; see world.h.
#include <algorithm>

#include "libs/config/totem_settings.h"
#include "tests/sim/world.h"

namespace motet::sim {

bool World::list_each_other(const SimNode& a, const SimNode& b) {
    return a.in_force_.lists(b.id_) && b.in_force_.lists(a.id_);
}

void World::take_file(SimNode& n) {
    n.in_force_ = n.on_disk_;
    ever_in_force_.push_back(n.in_force_);
}

// A reload is decided by the whole ring, and reaches each member in its place among the deliveries.
void World::reload(SimNode& asked) {
    if (!asked.alive() || asked.booting()) return;
    const std::span<const NodeId> ring = asked.node_->totem().members();
    for (const NodeId member : std::vector(ring.begin(), ring.end())) reload_alone(at(member));
}

void World::reload_alone(SimNode& n) {
    if (!n.alive() || !n.quorum_ || !n.on_disk_.lists(n.id_)) return;
    take_file(n);
    n.node_->reconfigure(node_config(n));
    reconfigure_knet(n);
    n.quorum_->reload(n.in_force_, n.token_);
    if (!n.paused_) settle(n);
}

void World::change_token(SimNode& n, Duration token, TokenChange how) {
    if (how != TokenChange::cmap) n.token_on_disk_ = token;
    if (how == TokenChange::file || !n.alive() || !n.quorum_) return;
    n.token_ = token;
    reload_alone(n);
}

void World::disturb(Duration lasting) {
    calm_from_ = std::max(calm_from_, queue_.now() + lasting);
    availability_due_ = calm_from_ + longest_timeout_ * 2;
    promises_.available({}, queue_.now());
}

bool World::runs(const SimNode& n) { return n.alive() && !n.paused_ && !n.booting() && !n.stopping_; }

// Whether each of these nodes reaches each other one, and no further node is heard by some of them.
bool World::is_island(const std::vector<NodeId>& nodes) {
    const auto dispensable = [&](NodeId id) {
        std::vector<NodeId> others = nodes;
        std::erase(others, id);
        return at(id).in_force_.is_quorum(others);
    };
    // Timers of a few hundred milliseconds are for networks that lose next to nothing.
    const std::uint32_t light_loss = plan_.token_ms < 1000                     ? 20'000
                                     : std::ranges::any_of(nodes, dispensable) ? 150'000
                                                                               : 200'000;
    for (const NodeId id : nodes) {
        const SimNode& n = at(id);
        if (n.disk_fails_ || n.starved_us_ != 0 || n.worker_delay_us_ > plan_.worker_delay_us) return false;
        for (const auto& other : nodes_) {
            if (other->id_ == id || !runs(*other)) continue;
            const bool listed = list_each_other(n, *other);
            if (std::ranges::count(nodes, other->id_) != 0) {
                // Nodes that are alone pass any trial, and may each have moved to a network that does not carry.
                const bool addressed = addresses_.carries(n.keys_->network(), id, other->id_, plan_.netmtu);
                if (!listed || !addressed || !network_.carries(id, other->id_, light_loss)) return false;
            } else if (listed && !(network_.is_dead(id, other->id_) && network_.is_dead(other->id_, id))) {
                return false;
            }
        }
    }
    return true;
}

// The exceptions are those of docs/reference/promises.md. A plan asks for more with `keep`.
bool World::is_owed_quorum(const std::vector<NodeId>& nodes) {
    const auto met = [&](NodeId id) {
        const File& file = at(id).in_force_;
        return file.is_quorum(nodes) && arbiter_.hears(id) &&
               (!file.waits_for_all() || file.votes_of(nodes) == file.votes_of(file.nodes));
    };
    const auto rival = [&](const File& file) {
        const std::uint32_t here = file.votes_of(nodes), all = file.votes_of(file.nodes);
        return !file.is_quorum(nodes) && (here * 2 < all || file.tie_breaker != 0);
    };
    return std::ranges::all_of(nodes, met) && std::ranges::none_of(ever_in_force_, rival);
}

void World::judge_settling(const SimNode& n, const std::vector<NodeId>& island) {
    const totem::Totem& totem = n.node_->totem();
    const bool stands = totem.state() == totem::State::operational && n.node_->sync().complete();
    if (stands && std::ranges::equal(totem.members(), island)) return;
    history_.violate("Settling", "2 T after the last step node %u is not in one ring with the %zu nodes that it reaches",
                     n.id_, island.size() - 1);
}

void World::judge_availability() {
    const Instant due = std::exchange(availability_due_, kNever);
    // A node that has missed a new key or new addresses needs an administrator.
    std::set<std::pair<std::uint32_t, std::uint32_t>> kinds;
    for (const auto& n : nodes_)
        if (n->alive()) kinds.emplace(n->keys_->network(), n->keys_->sends());
    // The end of an interrupted change of the key may just have cut a node off, and Recovery's 2 T count from there.
    if (kinds.size() > 1 && due != put_off_until_) {
        availability_due_ = put_off_until_ = due + longest_timeout_ * 2;
        return promises_.available({}, due);
    }
    for (const auto& n : nodes_)
        if (n->processes_ && !n->stopping_) judge_recovery(*n);
    // A node may also need one when a change of the key ends by itself that a fault has interrupted.
    if (std::ranges::any_of(nodes_, [](const auto& n) { return n->alive() && n->keys_->holds_two_keys(); })) {
        availability_due_ = due + longest_timeout_;
        return promises_.available({}, due);
    }
    if (kinds.size() > 1) return;
    std::vector<NodeId> owed;
    for (const auto& n : nodes_) {
        if (!runs(*n)) continue;
        std::vector<NodeId> nodes;
        for (const auto& other : nodes_) {
            const bool reached = list_each_other(*n, *other) && !network_.is_dead(n->id_, other->id_);
            if (other == n || (runs(*other) && reached)) nodes.push_back(other->id_);
        }
        if (!is_island(nodes)) continue;
        // Their ring stands still for that long, and a node that has started meanwhile has had no count yet.
        if (arbiter_.waits_outside(nodes, due) && !promises_.reads_quorate(n->id_)) continue;
        // A node that is alone after a hang leaves the server the time to give it up.
        const Duration held_max = config::derive(n->in_force_.snapshot()).rule.device_timeout * 17 / 10 + seconds(1);
        const bool after_hang = n->late_until_ != Instant{} && due <= n->late_until_ + held_max;
        if (nodes.size() == 1 && after_hang && n->quorum_->holds_poll() && !promises_.reads_quorate(n->id_)) continue;
        const bool whole = std::erase_if(nodes, [&](NodeId id) { return at(id).unlinked_until_ > due; }) == 0;
        // A node without quorum needs a new ring, and that needs all links.
        if (n->unlinked_until_ > due || (!whole && !promises_.reads_quorate(n->id_))) {
            availability_due_ = due + longest_timeout_ / 8;
        } else if (is_owed_quorum(nodes)) {
            owed.push_back(n->id_);
        }
        if (plan_.settles != 0 && whole) judge_settling(*n, nodes);
    }
    history_.figures.owed_quorum += owed.size();
    promises_.available(owed, due);
    judge_progress(due);
}

}  // namespace motet::sim
