// A planner for each command. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

Plan plan_for(const Survey& survey, const Request& request);

}  // namespace motet::change
