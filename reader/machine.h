// What a valid configuration finds on this machine when motet starts with it: key, log files, addresses.
#pragma once
#include <vector>

#include "libs/config/checks.h"
#include "libs/config/snapshot.h"
#include "libs/config/totem_settings.h"

namespace motet::reader {

// Unless `strict`, errors are only what keeps the node from starting. Of a configuration whose local node is another
// machine, or none, only that is told.
std::vector<config::Finding> look_at_machine(const config::Snapshot& snapshot, const config::Host& host, bool strict);

// The errors are what Corosync does not start without, although Motet does.
std::vector<config::Finding> look_at_machine_for_corosync(const config::Snapshot& snapshot);

}  // namespace motet::reader
