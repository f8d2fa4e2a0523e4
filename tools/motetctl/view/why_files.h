// The files that are given to motetctl why: events, and reports that are packed or not.
#pragma once
#include "tools/motetctl/incidents/reading.h"

namespace motet::ctl {

// Returns whether it was a report. It may be a pipe.
Result<bool> read_operand(const std::string& path, Reader& reader);

}  // namespace motet::ctl
