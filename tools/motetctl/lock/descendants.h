// A command and everything that it starts. The calling process must be their subreaper, so that none gets away by losing
// its parent.
#pragma once
#include <sys/types.h>

#include <csignal>
#include <optional>
#include <string>
#include <vector>

namespace motet::ctl::lock {

// As a shell gives it.
int shell_status(int wait_status);

// To all descendants of this process.
void signal_descendants(int number);
// Returns when none is left.
void kill_descendants();

class Command {
public:
    // `mask`: its blocked signals. With `trace`, where that is permitted, the kernel kills all descendants when this
    // process ends; otherwise only the first one. It inherits the descriptor `passed`, under another number.
    static std::optional<Command> start(const std::vector<std::string>& words, const sigset_t& mask, bool trace,
                                        int passed);

    // To be called after each SIGCHLD. False: no descendant is left.
    bool reap();
    void signal(int number) const;
    // Of the first process, once that has ended.
    std::optional<int> status() const { return status_; }
    // A few that run beside the first process, for a person: "tail (pid 7), sleep (pid 8)". Empty if there are none.
    std::string name_others() const;
    // A key of the terminal has killed a process after the first one had ended.
    bool interrupted() const { return interrupted_; }

private:
    pid_t first_ = 0;
    std::optional<int> status_;
    bool interrupted_ = false;
};

}  // namespace motet::ctl::lock
