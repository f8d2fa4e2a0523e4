// Whether the quorum that was counted last goes on: with the leases that are left, and with the members that come along.
#include "workers/quorum/core/voting.h"

namespace motet::quorum {
namespace {

std::size_t shared(NodeSpan some, NodeSpan others) {
    return static_cast<std::size_t>(std::ranges::count_if(some, [&](NodeId id) { return among(others, id); }));
}

// Under two_node one vote is a quorum, whatever the other node expects.
bool is_pair(const Rule& rule, NodeSpan ring) { return rule.two_node && ring.size() == 2; }

bool is_minority(const Rule& rule, NodeSpan some, NodeSpan ring) {
    return !ring.empty() && !is_pair(rule, ring) && shared(ring, some) * 2 <= ring.size();
}

}  // namespace

// By the leases that last until then.
bool Voting::carried_by(const wire::LeaseTable& leases, Instant until, std::span<const Rule* const> binding) const {
    std::vector<NodeId> granted;
    for (const wire::LeaseTable::Entry& lease : leases.entries)
        if (lease.until >= until) granted.push_back(lease.node);
    // A lease that counts only from the next ring on shows that the node is still here.
    std::vector<NodeId> heard = granted;
    for (const wire::LeaseTable::Entry& lease : leases.pending)
        if (lease.until >= until) heard.push_back(lease.node);
    // The device grants no lease: its vote counts as long as it is cast.
    const bool arbiter = rule_.has_witness() ? among(granted, kDeviceVoter) : local_.device_casts();
    const auto satisfied = [&](const Rule* file) { return file->satisfied_by(granted, arbiter); };
    if (!among(granted, last_.voters.self) || !std::ranges::all_of(binding, satisfied)) return false;
    if (quorum::master_wins(rule_, voters(), local_)) return true;

    std::vector<NodeId> left = last_.members;
    std::erase_if(left, [&](NodeId id) { return !among(granted, id); });
    const std::uint32_t votes = last_.voters.votes_of(left) + (!arbiter              ? 0
                                                               : rule_.has_witness() ? 1
                                                                                     : local_.device_votes(last_.voters));
    if (shared(uncounted_, heard) < uncounted_.size())
        return votes >= last_.needed && !(last_.lowered() && is_minority(rule_, heard, uncounted_));
    const bool as_counted = !left.empty() && left.size() == last_.members.size() && (arbiter || !rule_.has_witness());
    return as_counted || threshold().met_by(votes, left);
}

// From the longest lease to the shortest: quorum ends with the last one that is needed to reach it.
Instant Voting::holds(const wire::LeaseTable& leases, std::span<const Rule* const> binding) const {
    std::vector<Instant> ends;
    for (const auto* entries : {&leases.entries, &leases.pending})
        for (const wire::LeaseTable::Entry& lease : *entries) ends.push_back(lease.until);
    std::ranges::sort(ends, std::greater());
    const auto last = std::ranges::partition_point(ends, [&](Instant end) { return !carried_by(leases, end, binding); });
    return last == ends.end() ? Instant{} : *last;
}

// With expected votes below those configured, a majority is a majority of this node's last quorate ring and no other. The
// members that come along from there have to be one by themselves, or a part of that ring and newcomers would be a second
// one.
bool Voting::keeps_quorum(bool together) const {
    // Other members may have lowered their expected votes without this node hearing of it, as during a long pause.
    const auto heads = static_cast<std::uint32_t>(last_.members.size());
    if ((last_man_stands(rule_, last_.voters) || local_.beside_last_man) && heads != 0 && !is_pair(rule_, last_.members)) {
        const NodeId preferred = preferred_of(rule_, last_.members.front(), last_.members.back(), last_.members);
        const Threshold theirs = threshold_of(rule_, static_cast<std::uint32_t>(majority_of(heads)), heads, preferred);
        if (!theirs.met_by(continuing_.size(), continuing_)) return false;
    }
    // Who wins a tie is left to the count.
    const Threshold own = threshold_of(rule_, last_.needed, last_.expected(), together ? last_.voters.self : 0);
    const std::uint32_t votes = last_.voters.votes_of(continuing_) + local_.device_votes(last_.voters);
    return !last_.lowered() || (own.met_by(votes, continuing_) && !is_minority(rule_, continuing_, uncounted_));
}

}  // namespace motet::quorum
