// motetctl migrate --check: looks at a node of Corosync and changes nothing. It also runs from an unpacked package.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_migrate(const Invocation& invocation);

}  // namespace motet::ctl
