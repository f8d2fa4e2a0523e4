// The values that all processes publish, as numbers.
#pragma once
#include <map>
#include <string>

#include "tools/motetctl/request.h"

namespace motet::ctl {

using Values = std::map<std::string, double>;  // "process name"

// Of the answer to "values"; text and nonsense are left out.
Values values_of(const Answer& answer);

}  // namespace motet::ctl
