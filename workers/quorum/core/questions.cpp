// The three questions that votequorum puts to decide(): about the members of a ring, about the leases that are left of
// them, and about those that come along into the next ring.
#include <algorithm>

#include "workers/quorum/core/votes.h"

namespace motet::quorum {

// What peers claim is bounded before it is added up: no claim may make many votes few.
std::uint32_t Votes::votes_of(NodeId id) const {
    if (id == kDeviceVoter) return 1;
    const Voter* const voter = find(id);
    return voter == nullptr ? 0 : std::min(voter->votes, kExpectedMax);
}

// The device grants no lease: its vote counts as long as it is cast.
std::vector<Vote> Votes::with_device(std::vector<Vote> votes) const {
    if ((us().flags & wire::votequorum::kQdeviceCastVote) != 0 && !settings_.witness)
        votes.push_back({kDeviceVoter, std::min(device_votes_, kExpectedMax)});
    return votes;
}

// The node whose half wins a tie; 0: none does.
NodeId Votes::preferred(NodeId lowest, NodeId highest) const {
    if (!settings_.breaks_ties()) return 0;
    if (settings_.tie_breaker != TieBreaker::list) return settings_.tie_breaker == TieBreaker::lowest ? lowest : highest;
    const auto first = std::ranges::find_first_of(settings_.tie_breaker_nodes, settled_);
    return first == settings_.tie_breaker_nodes.end() ? 0 : *first;
}

// Only members that come together, directly, from a ring in which they were quorate, and say so. Otherwise two halves that
// remember different rings could both find their preferred node.
bool Votes::may_tie() const {
    const auto comes_without_quorum = [this](const Voter& voter) {
        return voter.state == NodeState::member && voter.id != settings_.self &&
               (voter.flags & wire::votequorum::kQuorate) == 0;
    };
    return tie_allowed_ && std::ranges::none_of(voters_, comes_without_quorum) &&
           settled_.size() < members_.size() + quorum_;
}

Decision Votes::by_members() const {
    std::vector<Vote> votes;
    for (const Voter& voter : voters_)
        if (voter.state == NodeState::member) votes.push_back({voter.id, std::min(voter.votes, kExpectedMax)});
    if (settings_.witness) votes.push_back({kDeviceVoter, witness_votes()});
    const std::uint32_t all = std::max({us().expected_votes, floor_, 1U}) - (settings_.witness && !witness_grants_ ? 1 : 0);
    const Rules rules{.needed = quorum_,
                      .expected = us().expected_votes,
                      .tie_breaker = may_tie() ? preferred(low_, high_) : 0,
                      // All that were configured: what is left of a cluster that shrank may still be alive.
                      .awaited = waiting_for_all() ? all : 0,
                      .master_wins = device_master_wins()};
    return quorum::decide(rules, {}, with_device(std::move(votes)));
}

// A count that is under way is incomplete, so the rules from before it hold.
Decision Votes::by_leases(std::vector<Vote> leases, std::vector<const VotingRule*> binding) const {
    const Counted counted = counting() ? counted_ : now();
    std::vector<NodeId> voters = settled_;
    if (settings_.witness)
        voters.push_back(kDeviceVoter);
    else
        std::erase_if(leases, [](const Vote& lease) { return lease.voter == kDeviceVoter; });
    for (Vote& lease : leases) lease.count = std::ranges::count(voters, lease.voter) != 0 ? votes_of(lease.voter) : 0;
    const Rules rules{.needed = counted.quorum,
                      .expected = counted.expected_votes,
                      .tie_breaker = preferred(counted.low, counted.high),
                      .master_wins = device_master_wins(),
                      .self = settings_.self,
                      .binding = std::move(binding)};
    return quorum::decide(rules, {voters, uncounted_, counted.expected_votes < floor_}, with_device(std::move(leases)));
}

// With expected votes below those configured, a majority is a majority of this node's last quorate ring and no other. The
// members that come along from there have to be one by themselves, or a part of that ring and newcomers would be a second
// one.
bool Votes::lowered_quorum_goes_on() const {
    std::vector<Vote> heads, votes;
    for (const NodeId id : continuing_) {
        heads.push_back({id, 1});
        votes.push_back({id, votes_of(id)});
    }
    // Other members may have lowered their expected votes without this node hearing of it.
    Rules theirs = majority_of(settled_.size());
    theirs.tie_breaker = preferred(settled_.front(), settled_.back());
    if ((last_man_ || beside_last_man_) && settled_.size() < floor_ && !quorum::decide(theirs, {}, heads).quorate())
        return false;
    // Who wins a tie is left to the count.
    const Rules own{quorum_, us().expected_votes, settings_.breaks_ties() && tie_allowed_ ? settings_.self : 0};
    return own.expected >= floor_ ||
           quorum::decide(own, {.uncounted = uncounted_, .lowered = true}, with_device(votes)).quorate();
}

}  // namespace motet::quorum
