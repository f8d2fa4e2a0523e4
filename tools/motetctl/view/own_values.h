// A report goes to strangers, and what a site or a program has stored may be a password. So it holds the values that Motet
// defines, and only the names of all others. Pure.
#pragma once
#include <string>
#include <string_view>

namespace motet::ctl {

// Of what `motetctl confdb dump` prints.
std::string dump_with_own_values(std::string_view dump);

// Of a log, or of JSON that quotes one. Stored lines about a reload or a client's write may have any value.
std::string log_with_own_values(std::string_view log);
std::string json_with_own_values(std::string_view json);

// Whichever of these fits a part of a report. The reader has censored the part "configuration".
std::string part_with_own_values(const std::string& name, std::string_view part);

}  // namespace motet::ctl
