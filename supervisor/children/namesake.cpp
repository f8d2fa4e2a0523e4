#include "supervisor/children/namesake.h"

#include <sys/wait.h>

#include <csignal>

#include "libs/base/log.h"
#include "supervisor/machine/oom.h"

namespace motet::supervisor {

// Only for the node that those tools mean: the one whose sockets are in the usual place.
void Namesake::start(Node& node) {
    if (node.options.runtime_dir != MOTET_RUNDIR || node.options.corosync) return;
    Result<Process> process = spawn({.program = node.programs["motet-namesake"],
                                     .arguments = {"(stands for motet)"},
                                     .oom_score = oom_score(true),
                                     .name = "corosync"});
    if (!process) {
        MOTET_LOG(warning, "no process is called corosync, so pcs cluster kill will not find this node: %s",
                  process.error().text.c_str());
        return;
    }
    process_ = std::move(*process);
    node.watch_end(process_.pidfd.get(), Part::namesake);
}

void Namesake::stop() {
    if (!process_.pidfd) return;
    send_signal(process_, SIGKILL);
    waitpid(process_.pid, nullptr, 0);
    process_ = {};
}

Ended Namesake::on_ready() {
    Ended ended = process_.pidfd ? reap(process_) : Ended();
    if (ended.ended) process_ = {};
    return ended;
}

}  // namespace motet::supervisor
