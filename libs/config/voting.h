// The quorum section of a configuration as a rule: defaults and combinations as Corosync has them.
#pragma once
#include <string>
#include <vector>

#include "libs/config/totem_settings.h"

namespace motet::config {

// `remarks`: what was switched off or put in its place, one line each, for the log. What is impossible was refused before.
quorum::Rule quorum_rule(const Snapshot& in, const TotemSettings& totem, std::vector<std::string>& remarks);

}  // namespace motet::config
