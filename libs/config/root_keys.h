// The keys whose defaults the root process needs. It does not include the table of keys.h, so the rows there refer to
// these.
#pragma once
#include "libs/config/setting.h"

namespace motet::config::root {

using Text = Setting<std::string_view>;
inline constexpr Setting<bool> kToStderr{"logging", "to_stderr", "yes"}, kToLogfile{"logging", "to_logfile", "no"},
    kFileline{"logging", "fileline", "off"}, kFunctionName{"logging", "function_name", "off"},
    kBlackbox{"logging", "blackbox", "on"};
inline constexpr Text kDebug{"logging", "debug", "off"}, kTimestamp{"logging", "timestamp", "hires"},
    kFacility{"logging", "syslog_facility", "daemon"}, kSchedRr{"system", "sched_rr", "auto"},
    kRootCgroup{"system", "move_to_root_cgroup", "auto"}, kWatchdogDevice{"resources", "watchdog_device", "off"};
inline constexpr Setting<std::uint32_t> kPriority{"system", "priority", "50"},
    kWatchdogTimeout{"resources", "watchdog_timeout", "6", 120}, kConnections{"ipc", "connections_max", "4096", 4096},
    kConnectionsOfUser{"ipc", "connections_per_user_max", "256", 4096};

}  // namespace motet::config::root
