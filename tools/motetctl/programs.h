// Runs other programs, all at once and with a limit on the waiting. No shell is involved.
#pragma once
#include <chrono>
#include <string>
#include <vector>

namespace motet::ctl {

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

inline constexpr std::size_t kOutputMax = std::size_t{64} << 20;  // bytes of one program; beyond, it is ended

std::vector<Outcome> run_all(const std::vector<Program>& programs, std::chrono::seconds limit);
inline Outcome run_one(Program program, std::chrono::seconds limit) { return run_all({std::move(program)}, limit).front(); }

// Names and addresses that ssh may be given: they come from files and pages of others, and must not look like options.
bool is_host(const std::string& text);

// motetctl on another machine. Keys and known hosts are the user's; nobody is asked for a password. A shell reads `words`
// there, so they are constants, and everything else travels as input. For what is no host, a program that fails.
Program over_ssh(const std::string& host, const char* words, std::string input = {});

// As a word that can be pasted into a shell.
std::string quoted(const std::string& word);
// root@HOST:PATH for scp.
std::string scp_target(const std::string& host, const std::string& path);

}  // namespace motet::ctl
