#include "tools/motetctl/ask_others.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstring>

extern char** environ;

namespace motet::ctl {
namespace {

constexpr std::size_t kHostsMax = 64, kOutputMax = 8u << 20;
constexpr auto kLimit = std::chrono::seconds(10);

struct Running {
    pid_t pid = 0;
    int output = -1;
};

Running start(Asked& asked, const std::string& words) {
    int ends[2] = {-1, -1};
    if (pipe2(ends, O_CLOEXEC) != 0) {
        asked.problem = std::strerror(errno);
        return {};
    }
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    std::string command = "motetctl " + words;
    const char* const arguments[] = {"ssh",
                                     "-o",
                                     "BatchMode=yes",
                                     "-o",
                                     "ConnectTimeout=4",
                                     "-o",
                                     "StrictHostKeyChecking=yes",
                                     "--",
                                     asked.host.c_str(),
                                     command.c_str(),
                                     nullptr};
    Running running{.output = ends[0]};
    const int failed = posix_spawnp(&running.pid, "ssh", &actions, nullptr, const_cast<char* const*>(arguments), environ);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (failed == 0) return running;
    asked.problem = std::string("ssh cannot be started: ") + std::strerror(failed);
    close(ends[0]);
    return {};
}

// Reads what is there; false: nothing more will come.
bool take(Running& running, Asked& asked) {
    char bytes[65536];
    const ssize_t size = read(running.output, bytes, sizeof bytes);
    if (size < 0 && errno == EINTR) return true;
    if (size <= 0 || asked.output.size() + static_cast<std::size_t>(size) > kOutputMax) return false;
    asked.output.append(bytes, static_cast<std::size_t>(size));
    return true;
}

void finish(Running& running, Asked& asked, bool late) {
    close(running.output);
    running.output = -1;
    if (late) kill(running.pid, SIGKILL);
    int status = 0;
    while (waitpid(running.pid, &status, 0) < 0 && errno == EINTR) {
    }
    if (late)
        asked.problem = "no answer within 10 s";
    else if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        asked.problem = "ssh or motetctl failed there";
}

}  // namespace

bool is_host(const std::string& text) {
    const auto allowed = [](char c) {
        return std::strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:%_", c) != nullptr;
    };
    return !text.empty() && text.size() <= 255 && text[0] != '-' && std::all_of(text.begin(), text.end(), allowed);
}

std::vector<Asked> ask_others(const std::vector<std::string>& hosts, const std::string& words) {
    std::vector<Asked> all;
    std::vector<Running> running;
    for (const std::string& host : hosts) {
        all.push_back({.host = host, .output = {}, .problem = {}});
        running.emplace_back();
        if (!is_host(host))
            all.back().problem = "neither an address nor a name";
        else if (all.size() > kHostsMax)
            all.back().problem = "only the first 64 nodes are asked";
        else
            running.back() = start(all.back(), words);
    }
    const auto until = std::chrono::steady_clock::now() + kLimit;
    for (;;) {
        std::vector<pollfd> waiting;
        std::vector<std::size_t> whose;
        for (std::size_t i = 0; i < running.size(); ++i)
            if (running[i].output >= 0) {
                waiting.push_back({running[i].output, POLLIN, 0});
                whose.push_back(i);
            }
        if (waiting.empty()) return all;
        const auto left =
            std::chrono::duration_cast<std::chrono::milliseconds>(until - std::chrono::steady_clock::now()).count();
        const int ready = left > 0 ? poll(waiting.data(), waiting.size(), static_cast<int>(left)) : 0;
        if (ready < 0 && errno == EINTR) continue;
        for (std::size_t i = 0; i < waiting.size(); ++i) {
            Running& one = running[whose[i]];
            if (ready <= 0)
                finish(one, all[whose[i]], true);
            else if (waiting[i].revents != 0 && !take(one, all[whose[i]]))
                finish(one, all[whose[i]], false);
        }
    }
}

}  // namespace motet::ctl
