// What a configuration asks for quorum, to tell beforehand what a change would do. It leaves out what only keeps a quorum
// that is there (a tie breaker, last_man_standing), so it may say no where the service would not. Pure.
#pragma once
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "libs/base/ids.h"
#include "libs/config/snapshot.h"

namespace motet::ctl {

using NodeIds = std::set<NodeId>;

struct QuorumRule {
    std::map<NodeId, std::uint64_t> votes;
    std::uint64_t device = 0, expected = 0, needed = 0, needed_at_start = 0;
    bool waits_for_all = false;
    friend bool operator==(const QuorumRule&, const QuorumRule&) = default;

    std::uint64_t votes_of(const NodeIds& nodes, bool with_device) const;
    // `at_start`: for nodes that have seen no others since they started.
    bool is_quorum(const NodeIds& nodes, bool with_device, bool at_start = false) const;
    // "3 of 4 votes present, 3 needed"
    std::string count(const NodeIds& nodes, bool with_device) const;
};

QuorumRule rule_of(const config::Snapshot& config);

// A step of a change, as the cluster is when it begins.
struct QuorumStep {
    QuorumRule before, after;
    NodeIds ring;         // the quorate one; empty: there is none
    NodeIds stopped;      // before the new rule holds
    NodeIds missed;       // keep the old rule
    bool device = false;  // votes for the ring
    bool new_key = false;
};

// Why the step must not be taken unforced; "" if it may.
std::string danger_of(const QuorumStep& step);

}  // namespace motet::ctl
