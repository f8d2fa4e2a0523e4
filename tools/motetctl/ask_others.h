// Runs a motetctl command on other machines over ssh, all at once and with a limit on the waiting.
#pragma once
#include <string>
#include <vector>

namespace motet::ctl {

struct Asked {
    std::string host;
    std::string output;   // of the command
    std::string problem;  // why there is none, for people
};

// Names and addresses that ssh may be given: they come from a page that another process writes, and must not look like
// options.
bool is_host(const std::string& text);

// `words` stand behind `motetctl`. Keys and known hosts are the user's; nobody is asked for a password.
std::vector<Asked> ask_others(const std::vector<std::string>& hosts, const std::string& words);

}  // namespace motet::ctl
