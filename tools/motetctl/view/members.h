// What the other members tell this node over the ring.
#pragma once
#include <map>

#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// Of each other member its text, or why it has told nothing. They are empty where Motet does not run.
using Told = std::map<NodeId, Result<std::string>>;
Told summaries_of_members(const Invocation& invocation);
Told events_of_members(const Invocation& invocation);

}  // namespace motet::ctl
