// Lets the witness prefer the half in which a resource of Pacemaker runs.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// motetctl witness follow: places the resource agent ocf:motet:serving beside that resource, or takes it away.
int run_witness_follow(const Invocation& invocation);
// What that agent runs: this node claims the preference until the file is deleted.
int run_witness_serve(const Invocation& invocation);

}  // namespace motet::ctl
