// motetctl create: configuration and key of a new cluster.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// Exit codes as motetctl's.
int run_create(const Invocation& invocation);

}  // namespace motet::ctl
