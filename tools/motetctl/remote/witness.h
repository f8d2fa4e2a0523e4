// motetctl and the machine of a witness, which has no agent.
#pragma once
#include "tools/motetctl/change/agents.h"

namespace motet::ctl {

// The line that "motet-witness --add" takes.
Result<std::string> witness_key(const change::Contents& files);

// Over ssh, unless it answers already. Otherwise the error names a file to carry there.
Status introduce_to_witness(const change::Contents& files);

}  // namespace motet::ctl
