#include "tools/motetctl/lock/descendants.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <sstream>

#include "libs/base/files.h"
#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/base/unique_fd.h"

namespace motet::ctl::lock {
namespace {

constexpr int kCannotRun = 127, kSignalled = 128;

struct Listed {
    pid_t pid = 0;
    std::string name;
    bool zombie = false;
};

// By their parents. None if /proc belongs to another namespace, whose numbers mean other processes here.
std::multimap<pid_t, Listed> processes() {
    std::multimap<pid_t, Listed> children;
    std::error_code ignored;
    if (std::filesystem::read_symlink("/proc/self", ignored) != std::to_string(getpid())) return children;
    for (std::filesystem::directory_iterator at("/proc", ignored), end; at != end; at.increment(ignored)) {
        const auto pid = static_cast<pid_t>(std::strtol(at->path().filename().c_str(), nullptr, 10));
        if (pid <= 0) continue;
        const std::string text = beginning_of(at->path() / "stat", 4096);
        // The program's name ends at the last parenthesis; state and parent follow.
        const std::size_t name = text.find('(') + 1, name_end = text.rfind(')');
        std::istringstream fields(text.substr(name_end + 1));
        char state = 0;
        pid_t parent = 0;
        if (!(fields >> state >> parent)) continue;
        // A process whose first thread has ended shows as a zombie while the others run.
        constexpr int kFieldsToThreads = 16;
        std::int64_t threads = 0;
        for (int field = 0; field < kFieldsToThreads; ++field) fields >> threads;
        children.emplace(parent, Listed{pid, text.substr(name, name_end - name), state == 'Z' && threads <= 1});
    }
    return children;
}

// Each before its children.
std::vector<Listed> descendants() {
    std::multimap<pid_t, Listed> children = processes();
    std::vector<Listed> found;
    for (std::vector<pid_t> parents{getpid()}; !parents.empty();) {
        const pid_t parent = parents.back();
        parents.pop_back();
        while (const auto child = children.extract(parent)) {
            found.push_back(child.mapped());
            parents.push_back(child.mapped().pid);
        }
    }
    return found;
}

// Without root a traced program would not get the rights of set-user-ID. A seccomp filter may kill for the attempt.
bool may_trace() { return geteuid() == 0 && prctl(PR_GET_SECCOMP) == 0; }

// A traced process is passed its signals, and left stopped where job control has stopped it.
void resume(pid_t pid, int wait_status) {
    const int event = wait_status >> 16, number = WSTOPSIG(wait_status);
    const bool job_stop = event == PTRACE_EVENT_STOP && number != SIGTRAP;
    ptrace(job_stop ? PTRACE_LISTEN : PTRACE_CONT, pid, nullptr, static_cast<long>(event == 0 ? number : 0));
}

[[noreturn]] void become(std::vector<std::string> words, const sigset_t& mask, int go) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (char byte = 0; read(go, &byte, 1) != 1) _exit(kCannotRun);
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    std::vector<char*> arguments;
    arguments.reserve(words.size() + 1);
    for (std::string& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    execvp(arguments[0], arguments.data());
    std::fprintf(stderr, "motetctl: lock: %s: %s\n", arguments[0], std::strerror(errno));
    _exit(kCannotRun);
}

}  // namespace

int shell_status(int wait_status) {
    return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : kSignalled + WTERMSIG(wait_status);
}

std::string Command::name_others() const {
    constexpr std::size_t kNamedMax = 5;
    std::string names;
    std::size_t count = 0;
    for (const Listed& each : descendants()) {
        if (each.zombie || (each.pid == first_ && !status_) || ++count > kNamedMax) continue;
        names += formatted("{}{} (pid {})", count > 1 ? ", " : "", printable(each.name), each.pid);
    }
    return count > kNamedMax ? formatted("{} and {} more", names, count - kNamedMax) : names;
}

void signal_descendants(int number) {
    for (const Listed& each : descendants()) kill(each.pid, number);
}

void kill_descendants() {
    constexpr useconds_t kPauseUs = 2000;
    for (pid_t reaped = 0; (reaped = waitpid(-1, nullptr, WNOHANG | __WALL)) >= 0;) {
        if (reaped > 0) continue;
        signal_descendants(SIGKILL);
        usleep(kPauseUs);
    }
}

std::optional<Command> Command::start(const std::vector<std::string>& words, const sigset_t& mask, bool trace, int passed) {
    constexpr int kAboveScripts = 10;  // a shell script redirects 0 to 9 as it likes
    const UniqueFd inherited(fcntl(passed, F_DUPFD, kAboveScripts));
    int ends[2];
    if (!inherited || pipe2(ends, O_CLOEXEC) != 0) return std::nullopt;
    const UniqueFd waits(ends[0]);
    UniqueFd go(ends[1]);
    Command command;
    command.first_ = fork();
    if (command.first_ < 0) return std::nullopt;
    if (command.first_ == 0) {
        go.reset();
        become(words, mask, waits.get());
    }
    constexpr long kOptions = PTRACE_O_EXITKILL | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK | PTRACE_O_TRACECLONE;
    if (trace && may_trace()) ptrace(PTRACE_SEIZE, command.first_, nullptr, kOptions);
    (void)!write(go.get(), "", 1);
    return command;
}

bool Command::reap() {
    constexpr int kAtOnce = 256;  // a command that is never at rest must not keep the lease from being renewed
    for (int count = 0; count < kAtOnce; ++count) {
        int wait_status = 0;
        const pid_t pid = waitpid(-1, &wait_status, WNOHANG | __WALL);
        if (pid <= 0) return pid == 0;
        if (WIFSTOPPED(wait_status))
            resume(pid, wait_status);
        else if (pid == first_ && !status_)
            status_ = shell_status(wait_status);
        else if (status_ && WIFSIGNALED(wait_status))
            interrupted_ = interrupted_ || WTERMSIG(wait_status) == SIGINT || WTERMSIG(wait_status) == SIGQUIT;
    }
    raise(SIGCHLD);
    return true;
}

void Command::signal(int number) const {
    if (!status_ && number == SIGKILL) kill(first_, number);  // also without a usable /proc
    signal_descendants(number);
}

}  // namespace motet::ctl::lock
