// What motetctl cluster check reads from this node's engine and asks its Pacemaker.
#pragma once
#include "libs/health/answer.h"
#include "tools/motetctl/check/table.h"

namespace motet::check {

// `rooms`: each has the names or ids of its nodes, with commas between. The nodes that none names are a further room.
Result<Site> site_in(const health::Answer& status, const change::Settings& settings, const Words& rooms);
// Completes the rows. `seen`: this machine, as pacemaker::look() leaves it.
void ask_pacemaker(const change::Seen& seen, Report& report);

}  // namespace motet::check
