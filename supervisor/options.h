// The command line of motet, and where things lie if it does not say.
#pragma once
#include <string>

#include "libs/base/fields.h"
#include "libs/base/log.h"
#include "libs/base/result.h"
#include "libs/base/time.h"
#include "supervisor/children/hang_watch.h"

namespace motet::supervisor {

// Exit codes of motet; every one but 0 is preceded by one line that says what to do.
enum ExitCode : int { kExitOk = 0, kExitConfig = 1, kExitUsage = 2, kExitStart = 3, kExitGivenUp = 4 };
// Inside of the program only: of kExitStart, as which motet says it, the case that corosync tells apart.
inline constexpr int kExitRunsAlready = 18;

struct Options {
    std::string config;                    // empty: config::default_file()
    std::string runtime_dir = MOTET_RUNDIR;
    std::string state_dir = MOTET_STATEDIR;
    bool state_dir_given = false;   // then system.state_dir does not count
    std::string node;                      // name or id of the local node; empty: found by name or address
    std::string pid_link;                  // a second name of the pid file; empty: none
    bool unprotected = false;              // children keep every right: for measuring what their confinement costs
    bool corosync = false;                 // started under that name
    bool ordinary = false;                 // nothing is real-time, whatever the configuration says
    bool foreground = false, check = false, version = false, help = false;
    log::Level log_level = log::Level::info;
    Duration hang = HangWatch::kSilenceDefault;   // a child silent for this long is replaced; see configure_patience() for membership
    MOTET_FIELDS(config, runtime_dir, state_dir, node, unprotected, corosync, ordinary, foreground, log_level, hang)
};

// For a process that leaves its directory. `option` is named in an error.
Result<std::string> absolute(const char* option, const char* path);
Result<Options> parse_options(int argc, char** argv);
extern const char kHelp[];

// The file to read: as given, else config::default_file(). An error says what was looked for.
Result<std::string> config_file(const Options& options);

}  // namespace motet::supervisor
