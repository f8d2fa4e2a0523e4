// Of root's capabilities the supervisor keeps those that it uses, or its children before they confine themselves.
#pragma once
#include "libs/base/result.h"

namespace motet::supervisor {

// Whether the kernel tells it the namespaces of another user's process.
bool may_inspect_others();
// From the bounding set too, so that no child gets them back. Before there are threads: each has its own.
Status drop_unused_capabilities();

}  // namespace motet::supervisor
