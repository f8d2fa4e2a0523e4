// What Pacemaker has running and what it is doing, from its tools on this machine.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/pacemaker_xml.h"

namespace motet::ctl::pacemaker {

// It is 0 for a remote node, whose id is its name.
NodeId member_id(const std::string& id);
// The status does not tell the activity.
change::Managed status_in(const ClusterStatus& status, bool managed_only = false);
// The status cannot tell this for a member without Pacemaker: it has every such node in standby.
NodeIds configured_standby(const Cib& cib);
// A loop that is too slow to be watched. `now`: seconds since 1970.
bool fails_again_and_again(const OperationHistory& history, std::int64_t now);

// Pacemaker logs each question for its activity, so a glance, as a monitor takes it every minute, asks only after an
// action.
enum class Depth : std::uint8_t { glance, thorough };
// While Pacemaker is not idle it is watched for one to three seconds. `limit`: for each tool.
change::Managed observe(std::chrono::seconds limit, Depth depth);

}  // namespace motet::ctl::pacemaker
