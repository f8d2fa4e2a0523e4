// motetctl and the machine of a witness, which has no agent.
#pragma once
#include "tools/motetctl/change/agents.h"

namespace motet::ctl {

// The line that "motet-witness --add" takes. `used`: the fingerprints of the keys that have worked there.
Result<std::string> witness_key(const change::Contents& files, const change::Words& used);

// Numeric; none if the name does not resolve.
change::Words addresses_of_witness(const std::string& host);
bool witness_has_key(const change::Contents& files);

// Over ssh, unless it has the key already. Otherwise the error names a file to carry there. Then it waits until no other
// key has access.
Status introduce_to_witness(const change::Contents& files, const change::Words& used, change::Agents& agents);

}  // namespace motet::ctl
