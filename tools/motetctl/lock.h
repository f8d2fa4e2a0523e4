// motetctl lock: runs a command on one node at a time. The locks are a state machine on libmotet-rsm.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_lock(const Invocation& invocation);

}  // namespace motet::ctl
