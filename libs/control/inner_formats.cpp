#include "libs/control/inner_formats.h"

#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace motet::control {

// Raise the mark when an inner format or its meaning changes. tests/lint/inner_formats.py notices most such changes.
const char* inner_formats() { return "inner formats 9.6"; }

bool meet_supervisor(int argc, char** argv) {
    const char* const theirs = std::getenv(kFormatsVariable);
    if (theirs != nullptr && std::strcmp(theirs, inner_formats()) != 0) {
        std::fprintf(stderr, "%s has %s, and the running motet has %.40s; restart motet to use the installed programs\n",
                     program_invocation_short_name, inner_formats(), theirs);
        std::_Exit(kExitOtherFormats);
    }
    if (argc == 2 && std::strcmp(argv[1], kFormatsOption) == 0)
        std::_Exit(std::puts(inner_formats()) < 0 || std::fflush(stdout) != 0 ? 1 : 0);
    if (theirs == nullptr) return false;
    // Before Linux 6.14, a process that is started from a descriptor is named after the number of that descriptor.
    prctl(PR_SET_NAME, program_invocation_short_name);
    close(kProgramFd);
    return true;
}

}  // namespace motet::control
