// The promise Progress for dead links in any pattern, judged by trying every set of nodes; see world.h.
#include <algorithm>

#include "tests/sim/world.h"

namespace motet::sim {
namespace {

constexpr std::size_t kTriedMax = 10;  // nodes
constexpr std::uint32_t kLightLoss = 20'000;

bool changes_links(Act act) {
    return act == Act::cut || act == Act::mend || act == Act::partition || act == Act::heal || act == Act::loss;
}

}  // namespace

// The ring is owed as many of these nodes as it can have, if nothing but links has changed, and all at one moment.
void World::note_quorate_members(const Step& step) {
    if (std::exchange(last_step_at_, queue_.now()) != queue_.now()) {
        quorate_before_.clear();
        for (const auto& n : nodes_)
            if (availability_due_ == kNever && promises_.reads_quorate(n->id_)) quorate_before_.push_back(n->id_);
        for (const auto& n : nodes_) n->lost_quorum_ = false;
        first_changed_at_ = kNever;
    }
    if (!changes_links(step.act)) quorate_before_.clear();
}

bool World::is_quorum_of_all(const std::vector<NodeId>& some, const std::vector<NodeId>& running) {
    const File& file = at(some.front()).in_force_;
    const std::uint32_t votes = file.votes_of(some), all = file.votes_of(file.nodes);
    const bool device = std::ranges::all_of(some, [this](NodeId id) { return arbiter_.hears(id); });
    if ((votes + (device ? file.device : 0)) * 2 > all + file.device) return true;
    if (plan_.halves == 0 || votes * 2 != all) return false;
    if (file.witness) return std::ranges::all_of(some, [this](NodeId id) { return witness_.reaches(id); });
    return file.tie_breaker != 0 && std::ranges::contains(some, file.tie_breaker == 1 ? running.front() : running.back());
}

// The nodes that run, if they have one file that does not wait for all, and nothing is wrong with them.
std::vector<NodeId> World::sound_nodes(Instant due) {
    std::vector<NodeId> running;
    for (const auto& n : nodes_) {
        if (!n->alive()) continue;
        const bool sound =
            runs(*n) && !n->disk_fails_ && n->starved_us_ == 0 && n->worker_delay_us_ <= plan_.worker_delay_us;
        if (!sound || n->unlinked_until_ > due || n->late_until_ != Instant{} || n->in_force_.waits_for_all()) return {};
        running.push_back(n->id_);
    }
    return plan_.files.empty() && running.size() <= kTriedMax ? running : std::vector<NodeId>();
}

void World::judge_progress(Instant due) {
    const std::vector<NodeId> running = sound_nodes(due);
    std::vector<unsigned> reached(running.size());
    bool lossy = false;
    for (std::size_t a = 0; a < running.size(); ++a) {
        for (std::size_t b = 0; b < running.size(); ++b) {
            const NodeId one = running[a], other = running[b];
            const auto carries = [&](NodeId from, NodeId to) {
                return network_.carries(from, to, kLightLoss) &&
                       addresses_.carries(at(from).keys_->network(), from, to, plan_.netmtu);
            };
            if (a == b || (carries(one, other) && carries(other, one)))
                reached[a] |= 1U << b;
            else
                lossy |= !network_.is_dead(one, other) && !network_.is_dead(other, one);
        }
    }
    std::optional<std::ptrdiff_t> most;  // of the quorate members that a quorum could keep
    for (unsigned set = 1; set < 1U << running.size(); ++set) {
        std::vector<NodeId> some;
        unsigned by_all = set;
        for (std::size_t i = 0; i < running.size(); ++i)
            if ((set >> i & 1U) != 0) some.push_back(running[i]), by_all &= reached[i];
        if (by_all != set || !is_quorum_of_all(some, running)) continue;
        // Between rings that need its vote, a device's server decides.
        const File& file = at(some.front()).in_force_;
        const bool needs_device = file.device != 0 && file.votes_of(some) * 2 <= file.votes_of(file.nodes) + file.device;
        const auto was_quorate = [this](NodeId id) { return quorum::among(quorate_before_, id); };
        most = std::max(most.value_or(0), needs_device ? 0 : std::ranges::count_if(some, was_quorate));
    }
    if (!ended_) history_.figures.owed_ring = most ? 1 : 0;
    const auto waits_for_order = [this, due](NodeId id) {
        const node::Node& node = *at(id).node_;
        const node::Wait::For reason = node.wait(due).reason;
        const bool uncounted = node.totem().state() == totem::State::operational && !node.sync().complete();
        return uncounted &&
               (at(id).in_force_.device != 0 || reason == node::Wait::For::lease || reason == node::Wait::For::witness);
    };
    // A ring can work over a link that is dead one way, until libknet takes that out of use at its other end too.
    const bool broke_late =
        plan_.link.knet != 0 && first_changed_at_ != kNever && first_changed_at_ > due - plan_.timeout();
    if (!most || lossy || broke_late || std::ranges::any_of(running, waits_for_order)) return;
    // A half has waited for another node's lease from the witness. It learns of its end with one of its next requests.
    if (witness_awaited_at_ > due - plan_.timeout() / 4 && witness_awaited_at_ > calm_from_ + plan_.timeout() * 3 / 2)
        return void(availability_due_ = witness_awaited_at_ + plan_.timeout() / 4);

    // A member that misses the quorum device has no quorum of its own.
    std::vector<NodeId> quorate = running;
    std::erase_if(quorate, [this](NodeId id) {
        const node::Node& node = *at(id).node_;
        const bool stands = node.totem().state() == totem::State::operational && node.sync().complete();
        return !stands || !promises_.reads_quorate(id);
    });
    const auto kept = std::ranges::count_if(quorate, [this](NodeId id) { return quorum::among(quorate_before_, id); });
    const auto ms = static_cast<long long>(due.ns / 1'000'000);
    if (quorate.empty())
        history_.violate("Progress", "at %lld ms a quorum of nodes reaches each other, and no quorate ring stands", ms);
    else if (kept < *most)
        history_.violate("Progress", "at %lld ms the quorate ring has kept %td members, and could have kept %td", ms, kept,
                         *most);
    const auto has_dead_link = [&](NodeId from) {
        return std::ranges::any_of(quorate, [&](NodeId to) { return from != to && network_.is_dead(from, to); });
    };
    if (due < lasts_from_) return void(availability_due_ = std::min(availability_due_, lasts_from_));
    if (plan_.link.knet == 0 || std::ranges::none_of(quorate, has_dead_link)) promises_.has_to_last(std::move(quorate));
}

// For the count of graphs.
void World::note_outcome() {
    Figures& figures = history_.figures;
    for (const auto& n : nodes_) {
        if (!n->alive()) continue;
        const bool stands = n->node_->totem().state() == totem::State::operational && n->node_->sync().complete();
        if (!stands) changed_at_ = Instant{} + microseconds(plan_.end_us);
        if (!stands || !promises_.reads_quorate(n->id_)) continue;
        ++figures.quorate_in_the_end;
        figures.lost_on_the_way += n->lost_quorum_ ? 1 : 0;
    }
    figures.settled_after_ms = static_cast<std::uint64_t>(std::max(changed_at_ - last_step_at_, Duration{}).ms());
}

}  // namespace motet::sim
