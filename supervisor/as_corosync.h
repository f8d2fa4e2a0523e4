// motet under the name `corosync`, for scripts and tools that call that program: its options, its output, its exit codes.
#pragma once
#include <optional>

#include "supervisor/options.h"

namespace motet::supervisor {

bool called_as_corosync(const char* program);
// Fills `out`, or ends here with an exit code: the version or the usage has been printed.
std::optional<int> corosync_options(int argc, char** argv, Options& out);
// What corosync would end with for an exit code of motet's.
int corosync_exit_code(int motet);

}  // namespace motet::supervisor
