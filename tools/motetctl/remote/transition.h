// The status of a cluster once the steps of a transition have succeeded. Pure.
#pragma once
#include <span>

#include "tools/motetctl/pacemaker_xml.h"

namespace motet::ctl::pacemaker {

// `status` has to list the inactive resources too.
ClusterStatus after_steps(ClusterStatus status, std::span<const Step> steps);

}  // namespace motet::ctl::pacemaker
