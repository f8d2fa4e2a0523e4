#include "supervisor/machine/capabilities.h"

#include <cap-ng.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace motet::supervisor {
namespace {

constexpr unsigned kUsed[] = {
    CAP_SETUID,            // children become their own users,
    CAP_SETGID,            // leave root's groups,
    CAP_SETPCAP,           // empty their bounding set,
    CAP_SYS_ADMIN,         // enter namespaces
    CAP_SYS_CHROOT,        // and take an empty root
    CAP_SYS_PTRACE,        // to look whether they have, and which program a client is
    CAP_KILL,              // to end them
    CAP_SYS_NICE,          // their scheduling
    CAP_SYS_RESOURCE,      // limits, and the score for lack of memory
    CAP_IPC_LOCK,          // code and the key, under a limit on locked memory
    CAP_NET_ADMIN,         // membership's socket buffers
    CAP_SYSLOG,            // which system call a child was killed for
    CAP_SYS_BOOT,          // recovery: reboot, which a reload can ask for
    CAP_DAC_READ_SEARCH,   // files of the configuration that belong to others
    CAP_DAC_OVERRIDE,      // logs and state in directories of others
    CAP_NET_BIND_SERVICE,  // ports below 1024; the unit leaves this one out
};
constexpr unsigned kCapabilitiesMax = 64;

}  // namespace

bool may_inspect_others() {
    return capng_get_caps_process() == 0 && capng_have_capability(CAPNG_EFFECTIVE, CAP_SYS_PTRACE) == 1;
}

Status drop_unused_capabilities() {
    if (geteuid() != 0) return Done{};
    if (capng_get_caps_process() != 0)
        return error("the supervisor's capabilities cannot be read: %s", std::strerror(errno));
    const bool bounds = capng_have_capability(CAPNG_EFFECTIVE, CAP_SETPCAP) == 1;
    for (unsigned capability = 0; capability < kCapabilitiesMax; ++capability) {
        if (std::ranges::count(kUsed, capability) != 0) continue;
        // It refuses the numbers that this kernel does not have.
        for (const capng_type_t set : {CAPNG_EFFECTIVE, CAPNG_PERMITTED, CAPNG_INHERITABLE, CAPNG_BOUNDING_SET})
            (void)capng_update(CAPNG_DROP, set, capability);
    }
    if ((bounds && capng_apply(CAPNG_SELECT_BOUNDS) != 0) || capng_apply(CAPNG_SELECT_CAPS) != 0)
        return error("the supervisor's unused capabilities cannot be dropped: %s", std::strerror(errno));
    return Done{};
}

}  // namespace motet::supervisor
