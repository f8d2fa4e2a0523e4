// The count: whether the members have quorum, and if not why. It is made from the rule of this node's file, the last count
// and the tally, once for each ring and for each change in it. Pure. Clients read "quorate" only while the leases bear the
// count out (holding.h), so a count never gives the reasons "bad-link" and "leases-ended".
//
// Where Corosync 3.1 lets two disjoint parts be quorate at once, this is stricter. docs/reference/quorum.md has a history
// for each such rule, under "Where Corosync may have quorum"; the comments name them by their reasons.
#pragma once
#include "libs/quorum/reasons.h"
#include "workers/quorum/core/tally.h"

namespace motet::quorum {

// What this node knows without asking the members.
struct Local {
    std::uint32_t device_flags = 0;  // as in wire::votequorum::NodeInfo
    bool witness_grants = false;
    bool overruled = false;  // the members do not satisfy a binding file
    // A file with last_man_standing is binding. Its holders may be quorate with few votes, so this node is as careful.
    bool beside_last_man = false;
    MOTET_FIELDS(device_flags, witness_grants, overruled, beside_last_man)

    bool has(std::uint32_t device_flag) const { return (device_flags & device_flag) != 0; }
    bool device_casts() const { return has(wire::votequorum::kQdeviceCastVote); }
    std::uint32_t device_votes(const Voters& voters) const {
        return device_casts() ? std::min(voters.device_votes, kVotesMax) : 0;
    }
    std::uint32_t arbiter_votes(const Voters& voters) const { return witness_grants ? 1 : device_votes(voters); }
};

struct Count {
    Voters voters;
    std::vector<NodeId> members = {};
    Reason reason = Reason::no_ring;  // why there is no quorum; `none` if there is
    std::uint32_t needed = 0;         // votes; the winner of a tie has one less
    std::uint32_t floor = 0;          // the expected votes as configured or set by hand: what wait_for_all waits for
    std::uint32_t tracked = 0;        // the highest expected votes seen, under expected_votes_tracking
    NodeId lowest = voters.self, highest = voters.self;  // of the last ring that had the needed votes and did not wait
    NodeId preferred = 0;                                // the half with this node wins the next tie
    // The next three are carried into the next tally.
    bool may_tie = false;  // as there; never without quorum
    bool excused = false;  // this node has no quorum, but need not wait for all
    // NotWaiting::inquorate lasts for the whole ring, because an arbiter may bring the missing vote later.
    bool inquorate_not_waiting = false;

    MOTET_FIELDS(voters, members, reason, needed, floor, tracked, lowest, highest, preferred, may_tie, excused,
                 inquorate_not_waiting)
    bool is_valid() const { return members.size() <= kNodesMax; }

    bool quorate() const { return reason == Reason::none; }
    std::uint32_t expected() const { return voters.own().expected_votes; }
    bool lowered() const { return expected() < floor; }
};

Count count(const Rule& rule, const Count& last, const Tally& tally, const Local& local);

// The votes that these voters need where so many are expected.
std::uint32_t needed_by(const Rule& rule, const Voters& voters, const Local& local, std::uint32_t expected,
                        std::uint32_t at_least = 0);
// With the exception for a tie, if the rule breaks ties and half of the expected votes are one too few.
Threshold threshold_of(const Rule& rule, std::uint32_t needed, std::uint32_t expected, NodeId preferred);
NodeId preferred_of(const Rule& rule, NodeId lowest, NodeId highest, NodeSpan members);
// A member's device has voted, and that alone decides.
bool master_wins(const Rule& rule, const Voters& voters, const Local& local);
// last_man_standing counts nodes, not votes.
bool last_man_stands(const Rule& rule, const Voters& voters);

}  // namespace motet::quorum
