// Runs a command for as long as a lock is held.
//
// Two processes do that. The guard is the command's parent and keeps the lock. It has a session of its own, so that
// it goes on when the terminal stops the job. The process that the user has started waits for the guard. Both hold the
// connections open, and each ends the command if the other one dies, so the lock is not free before that is done. If both
// die at once, the descriptor that the command has inherited keeps the lock taken.
#pragma once
#include <csignal>

#include "libs/base/unique_fd.h"
#include "tools/motetctl/lock/contender.h"

namespace motet::ctl::lock {

inline constexpr int kFailed = 1, kCutShort = 75;  // exit statuses; the latter is EX_TEMPFAIL

// Those that end or stop motetctl lock, and SIGCHLD, are blocked and come through a descriptor.
class Signals {
public:
    Signals();
    // Waits until a signal comes, one of `others` is readable, or `until`. Returns that signal, unless it is SIGCHLD; else
    // 0. `key`: whether it came from the terminal's keyboard, which sends it to the command too.
    int wait(const std::vector<int>& others, Instant until, bool* key = nullptr) const;
    // Lets a signal have its usual effect, so that the shell sees a job that was stopped or interrupted.
    static void suffer(int number);
    const sigset_t& original_mask() const { return original_; }

private:
    sigset_t original_{};
    UniqueFd fd_;
};

struct Job {
    std::string name;
    std::vector<std::string> command;
    Duration lease = seconds(20);    // how long one answer of the node counts at most
    Duration at_least;               // for which the lock is kept
    std::optional<Duration> linger;  // for what the command's first process leaves running; nothing: no limit
    bool linger_is_chosen = false;   // by the caller, who has thus asked for the kill at its end
    bool trace = true;
};

// Of a contender whose turn it is. Returns the exit status.
int run_guarded(Contender& contender, const Job& job, const Signals& signals);

}  // namespace motet::ctl::lock
