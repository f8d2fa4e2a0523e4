// Whether nodes that run with different values of the keys that wait for a restart can work in one ring. Pure.
#pragma once
#include <cstdint>
#include <string>

#include "libs/config/snapshot.h"

namespace motet::config {

// dlm_controld reads totem.rrp_mode at its start, and takes SCTP for any word but `none`. Its connections need one protocol
// at both ends.
bool dlm_takes_tcp(const Snapshot& snapshot);

// The keys that keep nodes with these two configurations apart, separated by commas. It is empty if they hear each other,
// count each other for quorum, and run their services together. `down` has a bit for each link that is of no use.
std::string keys_that_part(const Snapshot& one, const Snapshot& other, std::uint8_t down = 0);

// Those for which a node would part from the others at its next restart, once it has gone from `running` to `merged` by a
// reload. Both are as merge() gives them. Keys that were waiting with the same effect before do not count again.
std::string keys_that_part_at_restart(const Snapshot& running, const Snapshot& merged, std::uint8_t down = 0);

}  // namespace motet::config
