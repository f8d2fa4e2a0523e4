// What others have written to this machine's journal about the loss of a node.
#pragma once
#include <string>

#include "tools/motetctl/invocation.h"

namespace motet::ctl {

// JSON with the list `warnings`: Pacemaker's reasons for fencings, and the last warnings of the kernel in the last three
// boots. Each has `time_ms` and `text`. Pacemaker's have the `target`, and `by_hand` if they are an administrator's order;
// the kernel's have their `priority`, and `boot_ms` for the beginning of their boot. Empty where the journal cannot be
// asked.
std::string journal_warnings(const Invocation& invocation);

}  // namespace motet::ctl
