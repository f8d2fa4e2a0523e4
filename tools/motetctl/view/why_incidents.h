// The incidents of motetctl why, for people and as JSON.
#pragma once
#include "tools/motetctl/incidents/incidents.h"

namespace motet::ctl {

// `found`: oldest first. The newest is shown first.
std::string incident_lines(std::span<const incidents::Incident> found, std::span<const History> all, const Names& names);
Json incident_as_json(const incidents::Incident& one, std::span<const History> all, const Names& names);

}  // namespace motet::ctl
