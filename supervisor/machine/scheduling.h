// How the processes on the path of a message are scheduled: the settings, and the few system calls.
#pragma once
#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

#include "libs/config/snapshot.h"
#include "supervisor/machine/urgency.h"

namespace motet::supervisor {

struct Scheduling {
    enum class RealTime { as_needed, always, never };
    RealTime real_time = RealTime::as_needed;
    int priority = 0;               // of SCHED_RR, 1 to 99
    int nice = 0;                   // of membership while it is not real-time
    int worker_nice = 0;
};
// system.sched_rr and system.priority.
Scheduling scheduling_of(const config::Snapshot& snapshot);

// Tried on ourselves, so that the answer is known before a child is started: why not, or nothing. Where only the root control group may, this
// process moves there, unless `move` (system.move_to_root_cgroup) says no.
std::string claim_realtime(int priority, std::string_view move);

// None where the kernel does not count, or the process is gone.
std::optional<Urgency::Waits> waits_of(pid_t process);

// What a process has used of the processors since its start, and whether it uses or wants one now. None: it is gone.
struct ProcessTime {
    Duration used{};
    bool runnable = false;
    // It sleeps uninterruptibly, as for a page, and a successor would too. One that is frozen or throttled in a control group
    // of its own looks the same but does not count, since a successor starts in ours.
    bool waits_for_disk = false;
};
std::optional<ProcessTime> time_of(pid_t process);

// This process alone: it does little, and must be able to do it on a machine where membership waits. What it starts is ordinary.
void be_realtime(int priority);

// All its threads, and so those that they start; 0: ordinary, with the nice value it has.
void set_realtime(pid_t process, int priority);

}  // namespace motet::supervisor
