// What this machine knows about fencing: sbd's settings, and which nodes Pacemaker's devices serve.
#pragma once
#include "tools/motetctl/change/agents.h"

namespace motet::ctl::pacemaker {

void look_at_sbd(change::Seen& seen);

// A node is left out if the fencer does not answer before `limit` has passed.
std::map<std::string, change::Fencers> fencers_of(const change::Words& nodes, std::string_view cib,
                                                  std::chrono::seconds limit);

}  // namespace motet::ctl::pacemaker
