// What only motetctl can learn of a node, as no process of Motet may ask Pacemaker, systemd or the quorum device.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/invocation.h"
#include "tools/motetctl/remote/pacemaker_status.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {

NodeIds ring_in(const Answer& status);
NodeIds nodes_with_pacemaker(const Answer& status);

// Fills in `fencers` for these nodes, `managed` and `device`.
void examine(const Invocation& invocation, change::Seen& seen, const change::Words& nodes, pacemaker::Depth depth);

// This node's flaws as the section "motetctl" of its status, for Health. It also says what could not be seen.
Section own_flaws(const Invocation& invocation, const Answer& status);

}  // namespace motet::ctl
