#include "libs/sandbox/calls.h"

#include <seccomp.h>

#include <cstdlib>

namespace motet::sandbox {

std::string call_name(int number) {
    char* const name = seccomp_syscall_resolve_num_arch(SCMP_ARCH_NATIVE, number);
    std::string out = name != nullptr ? name : "?";
    std::free(name);
    return out;
}

}  // namespace motet::sandbox
