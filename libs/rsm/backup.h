// A copy of a replica's directory, also of one that is in use.
#pragma once
#include <string>

#include "libs/base/result.h"
#include "libs/rsm/core/messages.h"

namespace motet::rsm {

// Makes the directory `to` with all that was durable in `from` before the call. It appears when it is checked and on
// disk. It gets the identity `fresh`, so a replica that is started from it does not have the other's vote.
Result<Done> back_up(const std::string& from, const std::string& to, Identity fresh);

}  // namespace motet::rsm
