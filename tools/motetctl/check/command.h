// motetctl cluster check: whether the next failure will be survived. It changes nothing, and asks only this node.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_cluster_check(const Invocation& invocation);

}  // namespace motet::ctl
