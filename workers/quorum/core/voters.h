// The nodes that this one has heard of, as clients of votequorum read them.
#pragma once
#include <algorithm>
#include <cstdint>
#include <vector>

#include "libs/quorum/rule.h"

namespace motet::quorum {

inline constexpr std::uint32_t kVotesMax = 1U << 20;  // of one node or all; a claim beyond counts as so many
inline constexpr std::size_t kVotersMax = 2048;       // beyond, dead ones are forgotten

enum class NodeState : std::uint32_t { none = 0, member = 1, dead = 2, leaving = 3 };

struct Voter {
    NodeId id = 0;
    NodeState state = NodeState::none;
    std::uint32_t votes = 0, expected_votes = 0, flags = 0;  // flags as in wire::votequorum::NodeInfo
    friend bool operator==(const Voter&, const Voter&) = default;
    MOTET_FIELDS(id, state, votes, expected_votes, flags)
    bool member() const { return state == NodeState::member; }
};

struct Voters {
    NodeId self = 0;
    std::vector<Voter> all = {{self, NodeState::member}};
    std::uint32_t device_votes = 0;  // whether it casts them or not

    MOTET_FIELDS(self, all, device_votes)
    bool is_valid() const { return all.size() <= kVotersMax && find(self) != nullptr; }

    const Voter* find(NodeId id) const {
        const auto found = std::ranges::find(all, id, &Voter::id);
        return found == all.end() ? nullptr : &*found;
    }
    const Voter& own() const { return *find(self); }
    Voter& own() { return entry(self); }
    // A new one goes where Corosync puts it: before the first greater id, else before the last entry. Ids compare signed.
    Voter& entry(NodeId id) {
        if (const auto found = std::ranges::find(all, id, &Voter::id); found != all.end()) return *found;
        const auto dead = std::ranges::find_if(all, [&](const Voter& v) { return !v.member() && v.id != self; });
        if (all.size() >= kVotersMax && dead != all.end()) all.erase(dead);
        const auto greater = [id](const Voter& v) {
            return static_cast<std::int32_t>(id) < static_cast<std::int32_t>(v.id);
        };
        return *all.insert(std::find_if(all.begin(), all.end() - 1, greater), {id});
    }

    std::vector<NodeId> members() const {
        std::vector<NodeId> nodes;
        for (const Voter& voter : all)
            if (voter.member()) nodes.push_back(voter.id);
        return nodes;
    }
    // What peers claim is bounded before it is added up: no claim may make many votes few.
    std::uint32_t votes_of(NodeSpan nodes) const {
        std::uint32_t sum = 0;
        for (const Voter& voter : all) sum += among(nodes, voter.id) ? std::min(voter.votes, kVotesMax) : 0;
        return sum;
    }
    std::uint32_t member_votes() const {
        std::uint32_t sum = 0;
        for (const Voter& voter : all) sum += voter.member() ? std::min(voter.votes, kVotesMax) : 0;
        return sum;
    }
    std::uint32_t present() const { return member_votes() + std::min(device_votes, kVotesMax); }
    std::uint32_t highest_expected() const {
        std::uint32_t highest = 0;
        for (const Voter& voter : all) highest = std::max(highest, voter.member() ? voter.expected_votes : 0);
        return highest;
    }
    void all_expect(std::uint32_t votes) {
        for (Voter& voter : all)
            if (voter.member()) voter.expected_votes = votes;
    }
};

}  // namespace motet::quorum
