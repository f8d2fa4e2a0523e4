// The system-call lists, one line per call with the reason; loaded as the last step of enter().
#pragma once
#include "libs/base/result.h"
#include "libs/sandbox/calls.h"
#include "libs/sandbox/sandbox.h"

namespace motet::sandbox {

// True if this profile has a list at all.
bool has_filter(Profile profile);
// From here on a call outside the list fails with ENOSYS and is named once on standard error; those that run programs, reach other
// processes or change the machine kill.
Status load_filter(Profile profile);

}  // namespace motet::sandbox
