// What a configuration asks for quorum, to tell beforehand what a change would do. It leaves out what only keeps a quorum
// that is there (a tie breaker, last_man_standing), so it may say no where the service would not. Pure.
#pragma once
#include <cstdint>
#include <set>
#include <string>

#include "libs/base/ids.h"
#include "libs/config/snapshot.h"
#include "libs/quorum/rule.h"

namespace motet::ctl {

using NodeIds = std::set<NodeId>;

using quorum::Rule;

Rule rule_of(const config::Snapshot& config);
std::uint64_t votes_of(const Rule& rule, const NodeIds& nodes, bool with_device);
// Once they have been in a ring of all.
bool is_quorum(const Rule& rule, const NodeIds& nodes, bool with_device);
// "3 of 4 votes present, 3 needed"
std::string count_of(const Rule& rule, const NodeIds& nodes, bool with_device);

// A step of a change, as the cluster is when it begins.
struct QuorumStep {
    Rule before, after;
    NodeIds ring;         // the quorate one; empty: there is none
    NodeIds stopped;      // before the new rule holds
    NodeIds missed;       // keep the old rule
    bool device = false;  // votes for the ring
    bool new_key = false;
};

// Why the step must not be taken unforced; "" if it may.
std::string danger_of(const QuorumStep& step);

}  // namespace motet::ctl
