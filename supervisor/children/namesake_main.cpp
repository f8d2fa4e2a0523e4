// motet-namesake: waits under the name "corosync" until a signal ends it. See namesake.cpp.
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <csignal>

#include "libs/control/inner_formats.h"

int main(int argc, char** argv) {
    motet::control::meet_supervisor(argc, argv);
    // It stays root's, as crm_report looks among root's processes, but needs none of root's rights.
    __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> none{};
    if (syscall(SYS_capset, &header, none.data()) != 0) return 1;
    // Scripts send these to Corosync for a log or a dump; they must not end the node.
    for (const int harmless : {SIGHUP, SIGUSR1, SIGUSR2, SIGPIPE}) (void)std::signal(harmless, SIG_IGN);
    for (;;) pause();
}
