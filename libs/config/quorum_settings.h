// The quorum section of a configuration as the core wants it: defaults and combinations as Corosync has them.
#pragma once
#include <string>
#include <vector>

#include "libs/base/ids.h"
#include "libs/quorum/settings.h"
#include "libs/config/totem_settings.h"

namespace motet::quorum {

// `remarks`: what was switched off or put in its place, one line each, for the log. The configuration was checked before: what
// is impossible is refused there.
Settings settings_from(const config::Snapshot& config, NodeId self, std::vector<std::string>& remarks);
// For who has derived `totem` from it already, and is no node.
Settings settings_from(const config::Snapshot& config, const config::TotemSettings& totem);

}  // namespace motet::quorum
