// motetctl rsm found: makes the replica on this node the founder of its group's state.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_rsm_found(const Invocation& invocation);

}  // namespace motet::ctl
