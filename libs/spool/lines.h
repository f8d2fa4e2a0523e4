// The form of a log line, and where it goes. motet-admin asks here, and so does the supervisor while it has none.
#pragma once
#include <string>
#include <string_view>

#include "libs/config/verbosity.h"
#include "libs/spool/record.h"

namespace motet::spool {

inline constexpr std::size_t kLineMax = 1024;  // bytes; longer lines are cut

struct Places {
    bool errors = false, system_log = false, file = false;
};
Places places_of(const Numbers& line, const config::Verbosity& verbosity);

// A child's text is a claim: it must not forge lines or drive a terminal.
std::string tamed(std::string_view text);
// "Dec 24 18:00:00.000 " by the value of logging.timestamp.
std::string time_stamp(std::int64_t time_ns, std::string_view style);
// With its end of line.
std::string for_file(const Record& line, std::string_view style);
// As syslog(3) would send it for that process. Lines such as "[TOTEM ] ..." and the `copy` of an error are Corosync's.
std::string for_system_log(const Record& line, int facility, pid_t pid, bool copy = false);

}  // namespace motet::spool
