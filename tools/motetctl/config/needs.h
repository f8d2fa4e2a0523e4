// motetctl config needs: what it takes to put a file into force on this node, as an exit status for templates.
#pragma once
#include <string>

#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// `file`: empty for the one in use. 0 nothing, 10 a reload, 11 a restart or start; 1 it has a fault, or there is no answer.
int tell_needs(const Invocation& invocation, const std::string& file);

}  // namespace motet::ctl
