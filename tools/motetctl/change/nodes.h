// One node at a time: the patch night, and the stop and start of a single node. Pure.
#pragma once
#include "tools/motetctl/change/plan.h"

namespace motet::change {

// motetctl cluster restart with --run or --reboot.
void plan_night(const Survey& survey, const Request& request, Plan& plan);
// These two look only at this machine and at the node, and go by the ring for the others.
void plan_node_stop(const Survey& survey, const Request& request, Plan& plan);
void plan_node_start(const Survey& survey, const Request& request, Plan& plan);

}  // namespace motet::change
