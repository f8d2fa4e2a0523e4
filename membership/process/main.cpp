// motet-membership: started by the supervisor, with its control socket as descriptor 3.
//   motet-membership --state-dir DIR [--runtime-dir DIR] [--node NAME-or-ID] [--become UID:GID] [--log-level LEVEL]
#include <getopt.h>

#include <algorithm>
#include <cstdio>

#include "libs/base/log.h"
#include "libs/control/control.h"
#include "libs/metrics/recorder.h"
#include "libs/sandbox/sandbox.h"
#include "membership/process/process.h"

namespace {

void log_to_supervisor(motet::log::Level level, std::string_view line, const motet::EventFields& fields) {
    motet::metrics::record_text(line);
    motet::control::send_line(motet::control::Type::log, static_cast<int>(level), line, fields);
}

}  // namespace

int main(int argc, char** argv) {
    motet::control::meet_supervisor(argc, argv);
    motet::Process::Options options{.state_dir = MOTET_STATEDIR, .runtime_dir = MOTET_RUNDIR, .node = {}, .become = {}};
    const option known[] = {{"state-dir", required_argument, nullptr, 's'},
                            {"runtime-dir", required_argument, nullptr, 'r'},
                            {"node", required_argument, nullptr, 'n'},
                            {"become", required_argument, nullptr, 'b'},
                            {"unprotected", required_argument, nullptr, 'u'},
                            {"log-level", required_argument, nullptr, 'l'},
                            {nullptr, 0, nullptr, 0}};
    for (int c; (c = getopt_long(argc, argv, "", known, nullptr)) != -1;) {
        motet::log::Level level;
        if (c == 's') options.state_dir = optarg;
        else if (c == 'r') options.runtime_dir = optarg;
        else if (c == 'n') options.node = optarg;
        else if (c == 'u') options.protect = std::string_view(optarg) != "yes";
        else if (c == 'l' && motet::log::parse_level(optarg, level)) motet::log::set_level(level);
        else if (const auto who = c == 'b' ? motet::sandbox::parse_identity(optarg) : motet::error("unknown option"); who) options.become = *who;
        else return 2;
    }
    motet::log::set_sink(log_to_supervisor);
    motet::Process process(options);
    const motet::Process::Ended ended = process.run();
    if (ended.status > 0) {
        const auto fatal = motet::control::header_of(motet::control::Fatal{.exit_code = static_cast<std::uint64_t>(ended.status)});
        // Without a supervisor somebody started this program by hand.
        if (!motet::control::send(motet::control::kChildFd, fatal, motet::as_bytes(ended.why)))
            std::fprintf(stderr, "motet-membership: %s\n", ended.why.c_str());
    }
    return ended.status;
}
