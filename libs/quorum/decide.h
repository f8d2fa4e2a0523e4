// Whether some voters are a quorum, until when, and why. Pure, and the only place that compares votes with what is needed.
// docs/internals/quorum.md argues from it that two parts are never quorate.
#pragma once
#include <cstdint>
#include <span>
#include <vector>

#include "libs/base/time.h"
#include "libs/quorum/voting_rule.h"

namespace motet::quorum {

inline constexpr NodeId kDeviceVoter = 0;  // a quorum device or a witness; a cluster has one at most

struct Vote {
    NodeId voter = 0;
    std::uint64_t count = 0;
    Instant until = kNever;  // the end of its lease
    bool pending = false;    // the lease counts only from the next ring on; until then it shows that the node is still here
};

struct Rules {
    std::uint64_t needed = 0;
    std::uint64_t expected = 0;
    NodeId tie_breaker = 0;     // with this node, half of the expected votes are enough; 0: they never are
    std::uint64_t awaited = 0;  // wait_for_all: so many votes must be there at once
    bool master_wins = false;   // a member's device has voted, and that alone decides
    NodeId self = 0;            // the node that asks, which needs its own lease; 0: the question is about others
    std::vector<const VotingRule*> binding = {};  // the files of other nodes that have to be satisfied too
};

// The last ring whose votes this node has counted. Empty unless the question is whether that quorum goes on.
struct LastRing {
    std::span<const NodeId> members = {};
    // The members of later rings with newcomers. Others may have counted those, and would judge a tie or lowered votes by
    // them.
    std::span<const NodeId> uncounted = {};
    bool lowered = false;  // fewer votes are expected than the file has
};

enum class Reason : std::uint8_t {
    enough_votes,
    tie_won,
    master_wins,
    as_counted,  // no lease of the last ring is missing
    // From here on there is no quorum.
    own_lease_ended,
    waits_for_all,
    binding_file,
    uncounted_ring,
    too_few_votes,
};

struct Decision {
    Reason why;
    Instant until;  // if no lease is renewed; zero without quorum
    bool quorate() const { return why < Reason::own_lease_ended; }
};

// `votes`: each voter once, and none whose lease has ended.
Decision decide(const Rules& rules, const LastRing& last, std::vector<Vote> votes);

inline Rules majority_of(std::uint64_t expected) { return {.needed = expected / 2 + 1, .expected = expected}; }
// As that file gives them.
std::vector<Vote> votes_under(const VotingRule& file, std::span<const NodeId> nodes, bool with_device = false);
// Whether these nodes are a quorum under that file, or hold so many of its votes that all others together are none.
bool satisfies(const VotingRule& file, std::span<const NodeId> nodes, bool with_device);

}  // namespace motet::quorum
