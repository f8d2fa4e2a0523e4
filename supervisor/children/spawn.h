// Starting processes: what happens between fork and exec, and how a child's end is described.
#pragma once
#include <sys/types.h>

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "libs/base/fields.h"
#include "libs/base/result.h"
#include "libs/base/unique_fd.h"
#include "supervisor/children/programs.h"

namespace motet::supervisor {

struct SpawnRequest {
    Program program;
    std::vector<std::string> arguments; // without the program's name
    int descriptor = -1;                // becomes descriptor 3
    int second = -1;                    // and this one descriptor 4
    std::vector<int> room = {};         // become sandbox::kRoomFd and the numbers after it
    int realtime_priority = 0;          // SCHED_RR; 0: as the supervisor
    int nice = 0;                       // weight in ordinary scheduling; 0: as the supervisor
    std::optional<int> oom_score = {};  // none: as the supervisor
    std::string name = {};              // its argv[0]; empty: the program's path
    int library = -1;                   // of a program that is not held: it gets this in the place of the installed one
};

struct Process {
    pid_t pid = -1;
    UniqueFd pidfd;
    UniqueFd errors;                    // read end of its stderr, non-blocking
    MOTET_FIELDS(pid, pidfd, errors)
};

// The child has 0 and 1 on /dev/null, 2 on the pipe, 3 as asked for, and dies with us.
Result<Process> spawn(const SpawnRequest& request);

// A copy of this process that has only `kept`, as descriptor 3, and `program`, and exits with what `work` returns. It dies with us.
Result<Process> fork_for(const std::function<int()>& work, int kept, int program = -1);

// Reaps it and says how it ended ("exit code 3", "killed by signal 9 (Killed)"); empty if it has not ended.
struct Ended {
    bool ended = false;
    bool signalled = false;
    int code = 0;                       // exit code or signal number
    std::string text;
};
Ended reap(const Process& process);

// Its program has been replaced on disk, or removed, since it was started.
bool is_outdated(pid_t process);
// The programs and libraries that the process runs, and that an update has taken off the disk.
std::set<std::string> replaced_code(pid_t process);
void send_signal(const Process& process, int signal);

}  // namespace motet::supervisor
