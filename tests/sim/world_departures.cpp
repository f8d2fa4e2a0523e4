// The promise Departure: no client goes on reading "quorate" for a ring that one of its members has left; see world.h.
#include <algorithm>
#include <iterator>

#include "libs/config/totem_settings.h"
#include "tests/sim/world.h"

namespace motet::sim {

// A node that has been asked to stop is a member until its supervisor gets to that.
bool World::takes_part(const SimNode& n) { return n.alive() && !n.paused_ && !n.booting(); }

bool World::has_left(const SimNode& member, const SimNode& reader) {
    if (!takes_part(member)) return true;
    if (member.id_ == reader.id_) return false;
    const Promises::Notice& read = promises_.read(reader.id_);
    const totem::Totem& totem = member.node_->totem();
    if (totem.ring().seq > read.ring.seq && !std::ranges::contains(totem.members(), reader.id_)) return true;
    return std::ranges::all_of(read.members,
                               [&](NodeId id) { return id == member.id_ || network_.is_dead(member.id_, id); });
}

// All members of a new ring wait for a worker that a fault has made late, and for the witness to store that ring.
bool World::count_waits(const SimNode& reader) {
    return std::ranges::any_of(nodes_, [&](const auto& n) {
        if (!takes_part(*n) || n->node_->totem().ring() != reader.node_->totem().ring()) return false;
        return (n->node_->awaited().service != node::kNobody && queue_.now() < calm_from_) ||
               n->node_->wait(queue_.now()).reason == node::Wait::For::witness;
    });
}

// The time counts from the last node that has left, since Patience lets a ring outlast one loss after the other.
void World::judge_departures(Duration since_last) {
    const Instant now = queue_.now();
    for (const auto& n : nodes_) {
        if (takes_part(*n) && n->node_->wait(now).reason == node::Wait::For::witness) witness_awaited_at_ = now;
        const Promises::Notice& read = promises_.read(n->id_);
        const bool stands_still = n->alive() && (promises_.stands_still(n->id_) || (takes_part(*n) && count_waits(*n)));
        if (!stands_still) history_.figures.judged.departure += static_cast<std::uint64_t>(since_last.us());
        const auto is_gone = [&](NodeId id) { return has_left(at(id), *n); };
        std::vector<NodeId> gone;
        if (n->alive() && read.quorate) std::ranges::copy_if(read.members, std::back_inserter(gone), is_gone);
        std::ranges::sort(gone);
        const bool other_ring = std::exchange(n->ring_read_, read.ring) != read.ring;
        if (!std::ranges::includes(std::exchange(n->gone_, gone), gone) || gone.empty() || other_ring)
            n->stale_for_ = {};
        else if (!stands_still)
            n->stale_for_ = n->stale_for_ + since_last;
        if (n->stale_for_ < longest_timeout_ * 3) continue;
        const Duration device =
            n->in_force_.device != 0 ? config::derive(n->in_force_.snapshot()).rule.device_sync_timeout : Duration{};
        if (n->stale_for_ < longest_timeout_ * 3 + device) continue;
        history_.violate("Departure",
                         "at %lld ms node %u reads 'quorate' for ring %s, which node %u left more than 3 T ago",
                         static_cast<long long>(now.ns / 1'000'000), n->id_, text(read.ring).c_str(), gone.front());
        n->stale_for_ = {};
    }
}

}  // namespace motet::sim
