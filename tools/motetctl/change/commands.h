// The commands that change, start and stop a cluster: their words, and what they print.
#pragma once
#include "tools/motetctl/change/run.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

int run_change_command(const Invocation& invocation, change::Verb verb);
int print_witness_key(const Invocation& invocation);
int run_cluster_status(const Invocation& invocation);

// For a command that has no plan. It returns the exit status.
int tell_outcome(const Invocation& invocation, const change::Verdict& verdict, const std::string& done = "");
// Prints the outcome and returns the exit status. `command` is for messages: "node add".
int run_change(const Invocation& invocation, const std::string& command, change::Request request);

}  // namespace motet::ctl
