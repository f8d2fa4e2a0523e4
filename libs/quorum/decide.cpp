#include "libs/quorum/decide.h"

#include <algorithm>

#include "libs/base/assert.h"

namespace motet::quorum {
namespace {

// The voters whose leases last beyond some moment.
struct Remaining {
    std::vector<NodeId> voters;  // without those that are pending
    std::uint64_t votes = 0;
    std::size_t of_last = 0, of_uncounted = 0;

    bool has(NodeId voter) const { return std::ranges::count(voters, voter) != 0; }
    void add(const Vote& vote, const LastRing& last) {
        MOTET_ASSERT(!has(vote.voter), "voter %u is counted twice", vote.voter);
        of_uncounted += static_cast<std::size_t>(std::ranges::count(last.uncounted, vote.voter));
        if (vote.pending) return;
        of_last += static_cast<std::size_t>(std::ranges::count(last.members, vote.voter));
        votes += vote.count;
        voters.push_back(vote.voter);
    }
};

Reason reason_for(const Rules& rules, const LastRing& last, const Remaining& here) {
    if (rules.self != 0 && !here.has(rules.self)) return Reason::own_lease_ended;
    if (here.votes < rules.awaited) return Reason::waits_for_all;
    for (const VotingRule* file : rules.binding)
        if (!satisfies(*file, here.voters, here.has(kDeviceVoter))) return Reason::binding_file;

    const bool contested = here.of_uncounted < last.uncounted.size();
    const bool outnumbered = contested && last.lowered && here.of_uncounted * 2 <= last.uncounted.size();
    if (here.votes >= rules.needed && !outnumbered) return Reason::enough_votes;
    if (rules.master_wins) return Reason::master_wins;
    if (contested) return Reason::uncounted_ring;
    if (rules.tie_breaker != 0 && here.votes * 2 == rules.expected && here.has(rules.tie_breaker)) return Reason::tie_won;
    return !last.members.empty() && here.of_last == last.members.size() ? Reason::as_counted : Reason::too_few_votes;
}

}  // namespace

// From the longest lease to the shortest: quorum ends with the last one that was needed to reach it.
Decision decide(const Rules& rules, const LastRing& last, std::vector<Vote> votes) {
    std::ranges::sort(votes, std::greater(), &Vote::until);
    Remaining here;
    Decision decision{reason_for(rules, last, here), kNever};
    for (const Vote& vote : votes) {
        if (!decision.quorate()) decision.until = vote.until;
        here.add(vote, last);
        decision.why = reason_for(rules, last, here);
    }
    if (!decision.quorate()) decision.until = {};
    const auto own = std::ranges::find(votes, rules.self, &Vote::voter);
    MOTET_ASSERT(rules.self == 0 || !decision.quorate() || (own != votes.end() && decision.until <= own->until),
                 "quorum outlasts the node's own lease");
    return decision;
}

std::vector<Vote> votes_under(const VotingRule& file, std::span<const NodeId> nodes, bool with_device) {
    std::vector<Vote> votes;
    for (const VotingRule::Node& node : file.nodes)
        if (std::ranges::count(nodes, node.id) != 0) votes.push_back({node.id, node.votes});
    if (with_device) votes.push_back({kDeviceVoter, file.device_votes});
    return votes;
}

bool satisfies(const VotingRule& file, std::span<const NodeId> nodes, bool with_device) {
    const std::uint64_t here = file.votes_of(nodes) + (with_device ? file.device_votes : 0),
                        all = file.node_votes() + file.device_votes;
    if (here >= file.needed) return true;
    // A tie goes by the last quorate ring, which only the holders of the file know.
    if (here * 2 == all && file.tie_breaker != 0) return false;
    return here != 0 && here + file.needed > all;
}

}  // namespace motet::quorum
