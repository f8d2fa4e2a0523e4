// The voting rule of a configuration; others find it in TotemSettings::rule.
#pragma once
#include "libs/config/totem_settings.h"
#include "libs/quorum/voting_rule.h"

namespace motet::config {

// quorum.expected_votes is no part of it: administrators set that on single nodes, and members agree on one number.
VotingRule voting_rule(const Snapshot& snapshot, const TotemSettings& totem);

}  // namespace motet::config
