// The process called "corosync". `pcs cluster kill`, crm_report, monitors and fencing tests find the engine by that name,
// and the supervisor keeps its own. So motet-namesake runs under it and does nothing, and a signal that ends it ends the
// node as it would end Corosync.
#include <sys/wait.h>

#include <csignal>

#include "libs/base/log.h"
#include "supervisor/oom.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {

// Only for the node that those tools mean: the one whose sockets are in the usual place.
void Supervisor::start_namesake() {
    if (start_.options.runtime_dir != MOTET_RUNDIR || start_.options.corosync) return;
    Result<Process> process = spawn({.program = start_.libexec + "/motet-namesake",
                                     .arguments = {"(stands for motet)"},
                                     .oom_score = oom_score(true),
                                     .name = "corosync"});
    if (!process) {
        MOTET_LOG(warning, "no process is called corosync, so pcs cluster kill will not find this node: %s",
                  process.error().text.c_str());
        return;
    }
    namesake_ = std::move(*process);
    (void)!poller_->add(namesake_.pidfd.get(), namesake_tag());
}

// A successor starts its own.
void Supervisor::stop_namesake() {
    if (!namesake_.pidfd) return;
    send_signal(namesake_, SIGKILL);
    waitpid(namesake_.pid, nullptr, 0);
    namesake_ = {};
}

void Supervisor::on_namesake() {
    const Ended ended = namesake_.pidfd ? reap(namesake_) : Ended();
    if (!ended.ended) return;
    namesake_ = {};
    const std::string why = "the process called corosync has ended: " + ended.text;
    if (!ended.signalled)
        MOTET_LOG(warning, "%s. pcs cluster kill will not find this node; install all of Motet", why.c_str());
    else if (ended.code == SIGTERM || ended.code == SIGINT || ended.code == SIGQUIT)
        stop_with(kExitOk, why.c_str());
    else if (!state_.stopping())
        die(why);
}

}  // namespace motet::supervisor
