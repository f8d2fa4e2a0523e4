#include "tools/motetctl/lock_guard.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <ctime>

namespace motet::ctl {
namespace {

constexpr int kLine = 3, kCannotRun = 127, kSignalled = 128;
constexpr std::int64_t kLookMs = 100;  // poll() does not count a suspension

int shell_status(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : kSignalled + WTERMSIG(status); }

[[noreturn]] void become(std::vector<std::string> command, pid_t guard) {
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != guard) _exit(kCannotRun);
    close(kLine);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    std::vector<char*> words;
    words.reserve(command.size() + 1);
    for (std::string& word : command) words.push_back(word.data());
    words.push_back(nullptr);
    execvp(words[0], words.data());
    std::fprintf(stderr, "motetctl: lock: %s: %s\n", words[0], std::strerror(errno));
    _exit(kCannotRun);
}

int guard(const std::vector<std::string>& command, Instant deadline, Duration warning) {
    setpgid(0, 0);  // out of reach of the terminal's keys
    const pid_t self = getpid(), child = fork();
    if (child < 0) return kCannotRun;
    if (child == 0) become(command, self);
    setpgid(child, child);
    pollfd events[] = {{static_cast<int>(syscall(SYS_pidfd_open, child, 0)), POLLIN, 0}, {kLine, POLLIN, 0}};
    bool ending = false, lost = false;
    for (Instant now = boot_time(); now < deadline && events[0].fd >= 0 && events[0].revents == 0; now = boot_time()) {
        Instant next = deadline;
        if (events[1].revents != 0 && recv(kLine, &next, sizeof next, 0) != sizeof next) next = {}, events[1].fd = -1;
        if (!ending && next != Instant{}) deadline = next;
        if (!ending && (next == Instant{} || now >= deadline - warning)) {
            ending = true;
            lost = next != Instant{};
            deadline = std::min(deadline, now + warning);
            kill(-child, SIGTERM);
        }
        poll(events, 2, static_cast<int>(std::min((deadline - now).ms() + 1, kLookMs)));
    }
    lost = lost || (!ending && events[0].revents == 0);
    kill(-child, SIGKILL);  // also what it has left behind
    int status = 0;
    waitpid(child, &status, 0);
    return lost ? kLockLost : shell_status(status);
}

}  // namespace

Instant boot_time() {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return {now.tv_sec * 1'000'000'000 + now.tv_nsec};
}

std::optional<GuardedCommand> GuardedCommand::start(const std::vector<std::string>& command, Instant deadline,
                                                    Duration warning) {
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return std::nullopt;
    const UniqueFd theirs(ends[1]);
    GuardedCommand started;
    started.line_ = UniqueFd(ends[0]);
    started.guard_ = fork();
    if (started.guard_ < 0) return std::nullopt;
    if (started.guard_ > 0) return started;
    // With the connection to the daemon it would keep a dead motetctl in its group.
    dup2(ends[1], kLine);
    syscall(SYS_close_range, kLine + 1, ~0U, 0);
    _exit(guard(command, deadline, warning));
}

void GuardedCommand::extend(Instant deadline) const {
    send(line_.get(), &deadline, sizeof deadline, MSG_DONTWAIT | MSG_NOSIGNAL);
}

std::optional<int> GuardedCommand::exit_status() const {
    int status = 0;
    return waitpid(guard_, &status, WNOHANG) == guard_ ? std::optional(shell_status(status)) : std::nullopt;
}

}  // namespace motet::ctl
