// What Pacemaker has running and what it is doing, from its tools on this machine.
#pragma once
#include <string_view>

#include "tools/motetctl/change/agents.h"

namespace motet::ctl::pacemaker {

// From the XML of crm_mon or crm_simulate, which does not tell the activity.
change::Managed status_in(std::string_view xml, bool managed_only = false);
// While Pacemaker is not idle it is watched for one to three seconds. `limit`: for each tool.
change::Managed observe(std::chrono::seconds limit);

}  // namespace motet::ctl::pacemaker
