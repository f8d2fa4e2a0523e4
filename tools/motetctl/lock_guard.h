// A command that may run until a deadline. A process of its own watches the clock, so the command ends in time also when
// motetctl is killed, stopped, or waits for a disk.
#pragma once
#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "libs/base/time.h"
#include "libs/base/unique_fd.h"

namespace motet::ctl {

inline constexpr int kLockLost = 75;  // exit status; EX_TEMPFAIL

// Goes on while the machine is suspended.
Instant boot_time();

class GuardedCommand {
public:
    // Its process group gets SIGTERM `warning` before the deadline, and SIGKILL at it.
    static std::optional<GuardedCommand> start(const std::vector<std::string>& command, Instant deadline, Duration warning);
    void extend(Instant deadline) const;
    void stop() const { extend({}); }       // SIGTERM now, and SIGKILL after `warning`
    int fd() const { return line_.get(); }  // readable when it has ended
    // As a shell gives it, or kLockLost if the deadline has ended it.
    std::optional<int> exit_status() const;

private:
    pid_t guard_ = 0;
    UniqueFd line_;
};

}  // namespace motet::ctl
