// The end of a run: everything is healed, the cluster must become one ring with full views within the liveness bound,
// and what is sent then must reach everybody (E1, E2, E3, E5).
#include <algorithm>

#include "tests/sim/world.h"

namespace motet::sim {

void World::judge_flow() {
    run_until(Instant{} + microseconds(plan_.flows_us));
    for (const Message& m : history_.messages)
        for (const Life& life : history_.lives)
            if (life.end == Life::End::alive && !life.delivered.contains(m.id))
                return history_.violate("Flow", "message %u has not reached %s in time", m.id, text(history_, life.id).c_str());
}

void World::finish() {
    if (over_) return;
    ended_ = true;
    quorate_before_.clear();
    promises_.healed(Instant{} + microseconds(plan_.end_us));
    waiting_steps_.clear();
    network_.heal();
    addresses_.heal();
    arbiter_.heal();
    // Where the nodes are in one network, they stay there.
    Edit last;
    for (const auto& n : nodes_)
        if (n->alive()) last = n->keys_->edit();
    for (const auto& n : nodes_) n->edit_ = n->readable_edit_ = last;
    healed_at_ = queue_.now();
    disturb();
    trace("healed: the cluster must become one ring");
    for (const auto& n : nodes_) {
        n->worker_delay_us_ = 40;
        n->starved_us_ = 0;
        n->mend_disk();
        if (n->alive() && n->paused_ && !n->processes_) resume(*n);
    }
    if (!plan_.files.empty()) {
        File for_all = plan_.file(0);
        for_all.version = 100;
        for (const auto& n : nodes_) {
            n->on_disk_ = for_all;
            reload_alone(*n);
        }
    }
    // D of the properties: ten token times and five seconds.
    const Duration bound = plan_.longest_token() * 10 + seconds(5);
    const auto upsets = [this] { return gave_up() + history_.figures.renewed; };
    const std::uint64_t upsets_before = upsets();
    const auto wait = [&](auto&& reached, const char* property, Duration most) {
        const Instant limit = queue_.now() + most;
        std::string why;
        while (!over_ && !reached(&why)) {
            if (queue_.now() >= limit) {
                history_.violate(property, "%lld ms after everything was healed: %s", static_cast<long long>(most.ms()), why.c_str());
                return false;
            }
            queue_.at(queue_.now() + milliseconds(10), {Event::Kind::poll, 0, 0, nullptr});
            run_until(queue_.now() + milliseconds(10));
        }
        return !over_;
    };
    if (!wait([&](std::string* why) { return one_key(why); }, "K2", seconds(120))) return;
    if (!wait([&](std::string* why) { return converged(why); }, "E1", bound)) return;
    // libknet may still give a link up for pings that were lost before.
    if (plan_.link.knet != 0) run_until(healed_at_ + kLinkReturnsWithin);
    if (!wait([&](std::string* why) { return converged(why); }, "E1", bound)) return;
    if (!wait([&](std::string* why) { return shows_all_links(why); }, "Truth", bound)) return;
    if (!wait([&](std::string* why) { return views_full(why); }, "E2", bound)) return;
    for (Client& c : clients_) {
        if (c.standing() != Client::Standing::joining) continue;
        for (const bool safe : {false, true}) {
            Op op{.kind = Op::Kind::multicast, .group = ""};
            op.size = 64;
            op.safe = safe;
            op.marker = true;
            c.add(op);
        }
        queue_.at(queue_.now(), {Event::Kind::client, index(c), 0, nullptr});
    }
    if (!wait([&](std::string* why) { return markers_delivered(why); }, "E3", bound)) return;
    run_until(queue_.now() + milliseconds(20));
    // A node that heard no messages until the heal may find out after it that it has missed too many, and leave once more.
    // Nor does it show sooner that libknet takes new packets for duplicates.
    std::string why;
    if (const std::uint64_t upsets_once = upsets(); !over_ && upsets_once != upsets_before) {
        if (!wait([&](std::string* reason) { return converged(reason); }, "E1", bound)) return;
        run_until(queue_.now() + milliseconds(20));
        if (upsets() != upsets_once) history_.violate("E1", "nodes leave again and again without faults");
    }
    // Until each member counts the witness's vote, a half forms further rings.
    for (const Instant limit = queue_.now() + bound; queue_.now() < limit && !converged(&why) && awaits_witness();) {
        if (!wait([&](std::string* reason) { return converged(reason); }, "E1", bound)) return;
        run_until(queue_.now() + milliseconds(20));
    }
    if (!converged(&why, milliseconds(50))) history_.violate("E1", "the ring does not last without faults: %s", why.c_str());
    for (const auto& n : nodes_)
        if (n->alive()) collect_events(*n);
}

bool World::awaits_witness() const {
    return plan_.witness_us != 0 && std::ranges::any_of(nodes_, [](const auto& n) { return n->alive() && n->quorum_ && !n->quorum_->quorate(); });
}

std::uint64_t World::gave_up() const {
    std::uint64_t all = 0;
    for (const auto& n : nodes_)
        if (n->alive()) all += n->node_->totem().counters().fail_to_receive;
    return all;
}

// A part of the cluster that was not there when the key changed hears the others only after a reload of its own. A reload that
// gets no answers ends after 15 s, and is asked for again by one node of each ring.
void World::reload_outdated() {
    if (reloaded_at_ != Instant{} && queue_.now() - reloaded_at_ < seconds(20)) return;
    reloaded_at_ = queue_.now();
    std::set<std::uint64_t> asked;
    for (const auto& n : nodes_) {
        if (!n->alive() || n->booting() || n->stopping_ || !n->keys_->outdated() || !n->keys_->idle()) continue;
        if (!asked.insert(n->node_->totem().ring().seq).second) continue;
        disturb();
        n->keys_->reload();
        settle(*n);
    }
}

bool World::one_key(std::string* why) {
    for (const auto& n : nodes_) {
        if (!n->alive() || !n->keys_->outdated()) continue;
        *why = "not all have the new key alone:";
        for (const auto& each : nodes_)
            if (each->alive()) *why += " node " + std::to_string(each->id_) + " " + each->keys_->describe() + ";";
        reload_outdated();
        return false;
    }
    return true;
}

bool World::converged(std::string* why, Duration ahead) {
    std::vector<NodeId> live;
    for (const auto& n : nodes_)
        if (n->alive()) live.push_back(n->id_);
    RingId ring;
    for (const auto& n : nodes_) {
        if (!n->alive()) continue;
        node::Node& core = *n->node_;
        std::vector<NodeId> members(core.totem().members().begin(), core.totem().members().end());
        std::sort(members.begin(), members.end());
        const std::string name = "node " + std::to_string(n->id_);
        if (n->stopping_) {
            *why = name + " is still stopping";
        } else if (core.totem().state() != totem::State::operational || members != live || (ring.seq != 0 && core.totem().ring() != ring)) {
            *why = name + " is not in one ring with all: " + core.totem().describe();
        } else if (!core.sync().complete()) {
            *why = name + " is not synchronised: " + core.sync().describe();
        } else if (!n->worker_->idle() || !n->worker_->drained() || !n->worker_->synchronised()) {
            *why = name + ": the cpg worker has " + std::to_string(n->worker_->feed_size()) + " records to read" +
                   (n->worker_->drained() ? "" : ", submissions that find no room") + (n->worker_->synchronised() ? "" : ", is not synchronised");
        } else if (!std::ranges::all_of(live, [&](NodeId id) {
                       // One that a pause has all but used up may still end, and the ring is then formed once more.
                       return id == n->id_ || core.leases().held(id).unbroken(queue_.now() + ahead);
                   })) {
            *why = name + " has not renewed all leases";
        } else if (observer_.announced(n->id_) != core.totem().ring()) {
            *why = name + " has not announced its ring";
        } else if (const detector::Peers& peers = core.heartbeats().peers(); !std::ranges::all_of(peers, [&](const auto& each) {
                       const detector::LinkMonitor& link = each.second.link;
                       const bool good = link.good() && link.troubled_since() >= healed_at_;
                       return !each.second.member || (good && core.leases().held(each.first).unbroken(queue_.now()));
                   })) {
            *why = name + " lacks a good link or a lease";
        } else if (n->in_force_.is_quorum(live) && (!n->in_force_.waits_for_all() || live.size() == plan_.nodes) && !n->quorum_->quorate()) {
            *why = name + " is not quorate";
        } else {
            ring = core.totem().ring();
            continue;
        }
        return false;
    }
    for (const Client& c : clients_) {
        SimNode& n = at(c.node());
        if (!n.alive()) continue;
        if (c.busy()) {
            *why = "the client at " + c.describe();
            return false;
        }
    }
    return true;
}

bool World::views_full(std::string* why) {
    for (const Life& life : history_.lives) {
        if (life.end != Life::End::alive) continue;
        if (!life.announced) {
            *why = text(history_, life.id) + ": its join has not been announced";
            return false;
        }
        std::set<Key> expected;
        for (const Life& other : history_.lives)
            if (other.group == life.group && other.end == Life::End::alive) expected.insert({other.node, other.pid});
        if (expected == life.view) continue;
        *why = text(history_, life.id) + ": its view is not the set of live processes:";
        for (const Key& k : expected)
            if (!life.view.count(k)) *why += " missing " + std::to_string(k.first) + "/" + std::to_string(k.second);
        for (const Key& k : life.view)
            if (!expected.count(k)) *why += " unexpected " + std::to_string(k.first) + "/" + std::to_string(k.second);
        return false;
    }
    return true;
}

bool World::markers_delivered(std::string* why) {
    for (Client& c : clients_)
        if (c.busy()) {
            *why = "the client at " + c.describe();
            return false;
        }
    for (const Message& m : history_.messages) {
        if (!m.marker) continue;
        const Life& sender = history_.lives[m.life];
        if (sender.end != Life::End::alive) continue;
        for (const Life& life : history_.lives) {
            if (life.group != sender.group || life.end != Life::End::alive || life.delivered.count(m.id)) continue;
            *why = text(history_, life.id) + " has not delivered the " + (m.safe ? "SAFE" : "AGREED") + " marker of " + text(history_, sender.id) + ", message " +
                   std::to_string(m.id) + "; " + at(life.node).node_->totem().describe();
            return false;
        }
    }
    return true;
}

}  // namespace motet::sim
