// Where motetctl why gets its events: the daemon here, files, and the other nodes over ssh.
#pragma once
#include "tools/motetctl/fields.h"
#include "tools/motetctl/invocation.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {

// The section "membership" of the status, as far as the configuration file tells it.
Json members_at_rest();
// The answer to "events", from the state directory while motet is down.
Result<Answer> events_here(const Invocation& invocation);

// As XML; empty where Pacemaker cannot be asked.
std::string fencing_history(const Invocation& invocation);

int run_why(const Invocation& invocation);

}  // namespace motet::ctl
