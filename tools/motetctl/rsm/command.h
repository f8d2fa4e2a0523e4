// motetctl rsm: the directories of replicas of libmotet-rsm. It needs no daemon, and changes no directory that exists.
#pragma once
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_rsm(const Invocation& invocation);

}  // namespace motet::ctl
