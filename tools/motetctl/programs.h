// Runs other programs, all at once and with a limit on the waiting. No shell is involved.
#pragma once
#include <sys/types.h>

#include <chrono>
#include <string>
#include <vector>

#include "libs/base/result.h"

namespace motet::ctl {

inline constexpr std::size_t kOutputMax = std::size_t{64} << 20;  // bytes; beyond, a program is ended

struct Program {
    std::vector<std::string> words;  // the first is looked for in PATH
    std::string input = {};
};

struct Outcome {
    int status = -1;  // -1: it did not start, was too late, or was killed
    std::string output, errors;

    // The last thing that it said, as one line.
    std::string complaint() const;
};

std::vector<Outcome> run_all(const std::vector<Program>& programs, std::chrono::seconds limit);
inline Outcome run_one(Program program, std::chrono::seconds limit) { return run_all({std::move(program)}, limit).front(); }

// The parts of that, for a program that is talked to. `errors` is a file.
Result<pid_t> spawn(std::vector<std::string> words, int input, int output, int errors);
Outcome collect(pid_t pid, int errors);

// Names and addresses that ssh may be given: they come from files and pages of others, and must not look like options.
bool is_host(const std::string& text);

inline constexpr const char* kSshConnectLimit = "ConnectTimeout=5";

// motetctl on another machine, by the user's own configuration of ssh. A shell reads `words` there, so they are constants.
// For what is no host, a program that fails.
Program over_ssh(const std::string& host, const std::string& words, bool may_prompt);

// As a word that can be pasted into a shell.
std::string quoted(const std::string& word);
// root@HOST:PATH for scp.
std::string scp_target(const std::string& host, const std::string& path);

}  // namespace motet::ctl
