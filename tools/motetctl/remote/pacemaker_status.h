// What Pacemaker has running and what it is doing, from its tools on this machine.
#pragma once
#include <string_view>

#include "tools/motetctl/change/agents.h"

namespace motet::ctl::pacemaker {

// From the XML of crm_mon or crm_simulate, which does not tell the activity.
change::Managed status_in(std::string_view xml, bool managed_only = false);
// The status cannot tell this for a member without Pacemaker: it has every such node in standby.
NodeIds configured_standby(std::string_view cib);
// A loop that is too slow to be watched, from the status section of the CIB. `now`: seconds since 1970.
bool fails_again_and_again(std::string_view history, std::int64_t now);

// Pacemaker logs each question for its activity, so a glance, as a monitor takes it every minute, asks only after an
// action.
enum class Depth : std::uint8_t { glance, thorough };
// While Pacemaker is not idle it is watched for one to three seconds. `limit`: for each tool.
change::Managed observe(std::chrono::seconds limit, Depth depth);

}  // namespace motet::ctl::pacemaker
