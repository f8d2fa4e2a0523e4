// What motetctl prints from its table of commands.
#pragma once
#include "tools/motetctl/commands.h"

namespace motet::ctl {

// The page of a command or of a verb; for null, the overview.
std::string help_page(const Command* command);
int run_help(const Invocation& invocation);
// As it stands in motetctl(8).
int run_synopsis(const Invocation& invocation);
// For the shell: a line for each word that may follow the operands, or :file, :configuration or :directory for paths.
int run_completion(const Invocation& invocation);

}  // namespace motet::ctl
