// motetctl lock: runs a command on one node at a time. motetctl-lock(8) has the promises; queue.h is the place to begin.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_lock(const Invocation& invocation);

}  // namespace motet::ctl
