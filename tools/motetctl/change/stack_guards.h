// What Pacemaker and DLM cannot take, although the ring could. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// Why the engine of this machine must not stop now, or "".
std::string about_lockspaces(const Machine& machine);
// For a plan that is complete. A lockspace that Pacemaker is going to end is looked at again before the stop.
void guard_lockspaces(const Survey& survey, Plan& plan);

void guard_names(const Survey& survey, const Settings& before, const Settings& after, Plan& plan);

}  // namespace motet::change
