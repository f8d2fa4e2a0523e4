// The services of this machine, through systemctl.
#pragma once
#include "libs/base/result.h"
#include "tools/motetctl/change/agents.h"

namespace motet::ctl {

inline constexpr const char *kEngineUnit = "motet", *kPacemakerUnit = "pacemaker", *kDeviceUnit = "corosync-qdevice";

Status systemctl(const char* verb, const std::string& unit);
change::Unit unit_state(const std::string& unit);
std::chrono::nanoseconds active_for(const std::string& unit);
// Pacemaker, the quorum device, and whatever else would start the engine with itself.
change::Words units_needing_engine();

}  // namespace motet::ctl
