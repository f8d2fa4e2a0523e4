#include "tools/motetctl/programs.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstring>
#include <span>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/base/unique_fd.h"

namespace motet::ctl {
namespace {

constexpr std::size_t kAtOnceMax = 64, kErrorsMax = 16384;
constexpr const char* kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:%_";

struct Running {
    pid_t pid = 0;
    UniqueFd output, errors;
};

// Input and errors are files in memory: neither side can block on them, and a master that ssh leaves behind holds nobody
// up.
Running start(const Program& program, Outcome& outcome) {
    const UniqueFd input(memfd_create("input", MFD_CLOEXEC));
    Running running{.output = {}, .errors = UniqueFd(memfd_create("errors", MFD_CLOEXEC))};
    std::array<int, 2> ends{-1, -1};
    const auto size = static_cast<ssize_t>(program.input.size());
    int failed = 0;
    if (!input || !running.errors || pwrite(input.get(), program.input.data(), program.input.size(), 0) != size ||
        pipe2(ends.data(), O_CLOEXEC) != 0)
        failed = errno;
    UniqueFd output(ends[0]);
    const UniqueFd theirs(ends[1]);
    const Result<pid_t> pid = failed == 0
                                  ? spawn(program.words, input.get(), theirs.get(), running.errors.get())
                                  : Error{formatted("{} cannot be started: {}", program.words[0], std::strerror(failed))};
    if (pid) {
        running.pid = *pid;
        running.output = std::move(output);
    } else {
        outcome.errors = pid.error().text;
    }
    return running;
}

void finish(Running& running, Outcome& outcome, const char* why_ended) {
    running.output = UniqueFd();
    if (why_ended != nullptr) kill(running.pid, SIGKILL);
    const Outcome end = collect(running.pid, running.errors.get());
    outcome.errors = why_ended == nullptr ? end.errors : formatted("{}\n{}", end.errors, why_ended);
    if (why_ended == nullptr) outcome.status = end.status;
}

void take(Running& running, Outcome& outcome) {
    std::array<char, 65536> bytes{};
    const ssize_t size = read(running.output.get(), bytes.data(), bytes.size());
    if (size < 0 && errno == EINTR) return;
    if (size <= 0) return finish(running, outcome, nullptr);
    if (outcome.output.size() + static_cast<std::size_t>(size) > kOutputMax)
        return finish(running, outcome, (formatted("the answer is longer than {} MiB", kOutputMax >> 20)).c_str());
    outcome.output.append(bytes.data(), static_cast<std::size_t>(size));
}

void run_together(std::span<const Program> programs, std::span<Outcome> outcomes, std::chrono::seconds limit) {
    std::vector<Running> running;
    running.reserve(programs.size());
    for (std::size_t i = 0; i < programs.size(); ++i) running.push_back(start(programs[i], outcomes[i]));
    const auto until = std::chrono::steady_clock::now() + limit;
    const std::string late = formatted("no answer within {} s", limit.count());
    while (std::ranges::any_of(running, [](const Running& one) { return one.output.get() >= 0; })) {
        std::vector<pollfd> waiting(running.size());
        std::ranges::transform(running, waiting.begin(),
                               [](const Running& one) { return pollfd{one.output.get(), POLLIN, 0}; });
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
        const int ready = left.count() > 0 ? poll(waiting.data(), waiting.size(), static_cast<int>(left.count())) : 0;
        if (ready < 0 && errno == EINTR) continue;
        for (std::size_t i = 0; i < running.size(); ++i) {
            if (waiting[i].fd >= 0 && ready <= 0) finish(running[i], outcomes[i], late.c_str());
            if (ready > 0 && waiting[i].revents != 0) take(running[i], outcomes[i]);
        }
    }
}

}  // namespace

Result<pid_t> spawn(std::vector<std::string> words, int input, int output, int errors) {
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
    std::vector<char*> argv(words.size() + 1);
    std::ranges::transform(words, argv.begin(), [](std::string& word) { return word.data(); });
    pid_t pid = 0;
    const int failed = posix_spawnp(&pid, argv[0], &actions, nullptr, argv.data(), environ);
    posix_spawn_file_actions_destroy(&actions);
    return failed == 0 ? Result<pid_t>(pid) : Error{formatted("{} cannot be started: {}", words[0], std::strerror(failed))};
}

Outcome collect(pid_t pid, int errors) {
    int status = 0;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    Outcome outcome{WIFEXITED(status) ? WEXITSTATUS(status) : -1, {}, std::string(kErrorsMax, '\0')};
    outcome.errors.resize(
        static_cast<std::size_t>(std::max<ssize_t>(pread(errors, outcome.errors.data(), kErrorsMax, 0), 0)));
    return outcome;
}

std::string Outcome::complaint() const {
    const std::string said = errors.substr(0, errors.find_last_not_of("\r\n ") + 1);
    return said.empty() ? formatted("it ended with status {}", status) : printable(said.substr(said.rfind('\n') + 1));
}

std::vector<Outcome> run_all(const std::vector<Program>& programs, std::chrono::seconds limit) {
    std::vector<Outcome> outcomes(programs.size());
    for (std::size_t from = 0; from < programs.size(); from += kAtOnceMax) {
        const std::size_t count = std::min(kAtOnceMax, programs.size() - from);
        run_together(std::span(programs).subspan(from, count), std::span(outcomes).subspan(from, count), limit);
    }
    return outcomes;
}

bool is_host(const std::string& text) {
    return !text.empty() && text.size() <= 255 && text[0] != '-' && text.find_first_not_of(kPlain) == std::string::npos;
}

Program over_ssh(const std::string& host, const std::string& words, bool may_prompt) {
    if (!is_host(host)) return {{"false"}};
    Program ssh{{"ssh", "-T"}};
    for (const char* option : {may_prompt ? "BatchMode=no" : "BatchMode=yes", kSshConnectLimit, "RemoteCommand=none",
                               "ClearAllForwardings=yes", "ServerAliveInterval=10"})
        ssh.words.insert(ssh.words.end(), {"-o", option});
    ssh.words.insert(ssh.words.end(), {"--", host, "motetctl " + words});
    return ssh;
}

std::string quoted(const std::string& word) {
    if (!word.empty() && word.find_first_not_of(std::string(kPlain) + "/@=,+") == std::string::npos) return word;
    const bool plain = printable(word) == word;
    std::string out = plain ? "'" : "$'";
    for (const char c : word) {
        const auto byte = static_cast<unsigned char>(c);
        if (plain)
            out += c == '\'' ? std::string("'\\''") : std::string(1, c);
        else
            out += byte < ' ' || byte > '~' || c == '\'' || c == '\\' ? formatted("\\{:03o}", byte) : std::string(1, c);
    }
    return out + "'";
}

std::string scp_target(const std::string& host, const std::string& path) {
    return quoted(formatted("root@{}:{}", host.find(':') == std::string::npos ? host : formatted("[{}]", host), path));
}

}  // namespace motet::ctl
