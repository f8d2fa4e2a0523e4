#include "supervisor/options.h"

#include <getopt.h>
#include <unistd.h>

#include <climits>
#include <cstdlib>
#include <vector>

#include "libs/config/default_file.h"

namespace motet::supervisor {

Result<std::string> absolute(const char* option, const char* path) {
    if (*path == '\0') return error("--%s: an empty path. Give a directory or file.", option);
    if (*path == '/') return std::string(path);
    char here[PATH_MAX];
    if (getcwd(here, sizeof here) == nullptr) return error("--%s %s: the current directory is gone. Give an absolute path.", option, path);
    return std::string(here) + "/" + path;
}

const char kHelp[] =
    "Usage: motet [OPTION]...\n"
    "Runs a node of a cluster: membership, closed process groups. Children are supervised and restarted.\n"
    "\n"
    "  --config FILE       configuration: YAML or Corosync's syntax, as its text shows\n"
    "                      (default: " MOTET_SYSCONFDIR "/motet/motet.yaml, else " MOTET_SYSCONFDIR "/corosync/corosync.conf)\n"
    "  --runtime-dir DIR   sockets and pid file (default: " MOTET_RUNDIR ")\n"
    "  --state-dir DIR     ring id and other state that survives restarts (default: " MOTET_STATEDIR ")\n"
    "  --node NAME-or-ID   the local node, where name and addresses do not decide\n"
    "  --foreground        stay attached and log to stderr\n"
    "  --check             validate the configuration and exit: 0, or 1 with file:line:column: reason\n"
    "  --log-level LEVEL   error, warning, notice, info or debug (default: info)\n"
    "  --hang-ms N         replace a child that has been silent for N ms (default: 10000);\n"
    "                      membership not before token + consensus\n"
    "  --unprotected       for measurements and debugging: children keep every right, unconfined\n"
    "  --inner-formats     print the mark of the formats that a node's processes share, and exit\n"
    "  --version           print the version and exit\n"
    "  --help              print this and exit\n"
    "Corosync's options are known too: -c FILE, -f (--foreground), -t (--check), -v (--version), -p (nothing is real-time),\n"
    "-l FILE (a link to the pid file).\n"
    "\n"
    "Signals: TERM, INT, QUIT stop in order; HUP reads the configuration again; USR1 writes every process's state to the log;\n"
    "USR2 replaces the supervisor by the program now under its name, while the node stays up.\n"
    "Exit codes: 0 clean stop, 1 bad configuration, 2 bad usage, 3 could not start, 4 gave up after repeated failures.\n";

Result<Options> parse_options(int argc, char** argv) {
    enum { kConfig = 256, kRuntime, kState, kNode, kForeground, kCheck, kLevel, kHang, kUnprotected, kVersion, kHelpAsked };
    static const option known[] = {{"config", required_argument, nullptr, kConfig},
                                   {"runtime-dir", required_argument, nullptr, kRuntime},
                                   {"state-dir", required_argument, nullptr, kState},
                                   {"node", required_argument, nullptr, kNode},
                                   {"foreground", no_argument, nullptr, kForeground},
                                   {"check", no_argument, nullptr, kCheck},
                                   {"log-level", required_argument, nullptr, kLevel},
                                   {"hang-ms", required_argument, nullptr, kHang},
                                   {"unprotected", no_argument, nullptr, kUnprotected},
                                   {"version", no_argument, nullptr, kVersion},
                                   {"help", no_argument, nullptr, kHelpAsked},
                                   {nullptr, 0, nullptr, 0}};
    Options o;
    opterr = 0;
    optind = 1;
    for (int c; (c = getopt_long(argc, argv, ":c:fl:prtv", known, nullptr)) != -1;) {
        const auto path_into = [&](std::string& out, const char* name) -> Status {
            Result<std::string> path = absolute(name, optarg);
            if (!path) return path.error();
            out = *path;
            return Done{};
        };
        Status ok = Done{};
        switch (c) {
            case 'c':
            case kConfig: ok = path_into(o.config, "config"); break;
            case kRuntime: ok = path_into(o.runtime_dir, "runtime-dir"); break;
            case kState: o.state_dir_given = true, ok = path_into(o.state_dir, "state-dir"); break;
            case 'l': ok = path_into(o.pid_link, "l"); break;
            case kNode: o.node = optarg; break;
            case kUnprotected: o.unprotected = true; break;
            case 'p': o.ordinary = true; break;
            case 'r': o.ordinary = false; break;
            case 'f':
            case kForeground: o.foreground = true; break;
            case 't':
            case kCheck: o.check = true; break;
            case 'v':
            case kVersion: o.version = true; break;
            case kHelpAsked: o.help = true; break;
            case kLevel:
                if (!log::parse_level(optarg, o.log_level))
                    return error("--log-level %s: not a level. Use error, warning, notice, info or debug.", optarg);
                break;
            case kHang: {
                char* end = nullptr;
                const long value = std::strtol(optarg, &end, 10);
                if (*optarg == '\0' || *end != '\0' || value < 1000 || value > 3'600'000)
                    return error("--hang-ms %s: a number of milliseconds from 1000 to 3600000 is needed.", optarg);
                o.hang = milliseconds(value);
                break;
            }
            case ':': return error("%s: needs a value. See motet --help.", argv[optind - 1]);
            default: return error("%s: no such option. See motet --help.", argv[optind - 1]);
        }
        if (!ok) return ok.error();
    }
    if (optind < argc) return error("%s: motet takes options only; the commands are those of motetctl. See motet --help.", argv[optind]);
    return o;
}

Result<std::string> config_file(const Options& options) {
    if (!options.config.empty()) return options.config;
    if (std::string file = config::default_file(); !file.empty()) return file;
    return error("no configuration: neither " MOTET_SYSCONFDIR "/motet/motet.yaml nor " MOTET_SYSCONFDIR
                 "/corosync/corosync.conf exists. Write one, or name it with --config.");
}

}  // namespace motet::supervisor
