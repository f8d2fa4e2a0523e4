// motetctl and the machine of a witness, which has no agent.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/remote/sudo.h"

namespace motet::ctl {

// The line that "motet-witness --add" takes. `used`: the fingerprints of the keys that have worked there.
Result<std::string> witness_key(const change::Contents& files, const change::Words& used);

// Numeric; none if the name does not resolve.
change::Words addresses_of_witness(const std::string& host);
// As Agents::call_witness().
std::optional<std::string> identity_of_witness(const change::Contents& files);
// For a node that does not tell: the fingerprint of the key that it has stored, or else of that of these files.
change::Words keys_used_at_rest(const change::Contents& files, NodeId self);

// As Agents::reach_witness(). One that has the key of these files already needs no login.
Status try_witness(const change::Contents& files, Sudo& sudo);
// Over ssh, unless it has the key already. Otherwise the error names a file to carry there. Then it waits until no other
// key has access.
Status introduce_to_witness(const change::Contents& files, const change::Words& used, change::Agents& agents, Sudo& sudo);

}  // namespace motet::ctl
