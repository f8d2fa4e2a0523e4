// motetctl sam ...: the applications under supervision on this node, orders to them, and running a program that knows nothing
// of supervision.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_sam(const Invocation& invocation);

}  // namespace motet::ctl
