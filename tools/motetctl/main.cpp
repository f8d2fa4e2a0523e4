// motetctl: the administrator's view of a running node. It reads what the processes have published, so it answers while
// they hang.
#include <getopt.h>
#include <sys/auxv.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "libs/base/version.h"
#include "tools/motetctl/confdb.h"
#include "tools/motetctl/config.h"
#include "tools/motetctl/create.h"
#include "tools/motetctl/lock.h"
#include "tools/motetctl/request.h"
#include "tools/motetctl/sam.h"
#include "tools/motetctl/text.h"
#include "tools/motetctl/timing.h"
#include "tools/motetctl/top.h"
#include "tools/motetctl/why.h"

namespace {

using namespace motet::ctl;

constexpr int kOk = 0, kNoAnswer = 1, kUsage = 2;

constexpr const char* kHelp =
    "Usage: motetctl [OPTION]... COMMAND\n"
    "  status              this node, its ring, members, processes, and what needs attention\n"
    "  members             the nodes of the ring\n"
    "  links               every link to every other node: up or down and why, latency, loss, path MTU\n"
    "  groups              the closed process groups and their members\n"
    "  top                 a live view of all this; --once prints it\n"
    "  why                 the last change of the ring, of quorum, or a disconnected client, and its cause\n"
    "  timing              how long the token was waited for, and the smallest safe token time\n"
    "  quorum              who counts, whether this part may act, why, and what would change it\n"
    "  events              what has happened on this node: starts, deaths and their causes, changes of the ring\n"
    "  metrics             counters and gauges of all processes, as OpenMetrics text for Prometheus\n"
    "  create NODE...      configuration and key of a new cluster; motetctl create --help\n"
    "  lock NAME -- COMMAND\n"
    "                      runs a command on one node at a time; motetctl lock --help\n"
    "  config ...          explain keys, check and convert files; see motetctl config\n"
    "  sam list|show|restart|fail|forget|data|run\n"
    "                      applications under supervision; motetctl sam --help\n"
    "  confdb ...          the object database: get, set, create, delete, watch, dump, load; see motetctl confdb\n"
    "Options:\n"
    "  --json              the same as JSON (schema: docs/motetctl-json.md)\n"
    "  --runtime-dir DIR   of the daemon (default: $MOTET_RUNTIME_DIR, else " MOTET_RUNDIR ")\n"
    "  --timeout SECONDS   how long to wait for the daemon (default: 2.5)\n"
    "  --version, --help\n"
    "Exit codes: 0 done, 1 no answer or nothing there, 2 bad usage.\n";

struct Command {
    const char* name;
    Printed (*print)(const Answer&, bool json);
};
constexpr Command kCommands[] = {{"status", print_status}, {"members", print_members}, {"links", print_links}, {"groups", print_groups},
                                 {"quorum", print_quorum}, {"events", print_events}, {"metrics", print_metrics}};

int run_timing(const Invocation& invocation) {
    if (!invocation.words.empty()) return std::fputs("motetctl: timing takes no words of its own\n", stderr), kUsage;
    const motet::Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    const motet::Result<Answer> values = status ? ask(invocation.runtime_dir, "values", invocation.limit_ms) : status;
    if (!values) return std::fprintf(stderr, "motetctl: %s\n", values.error().text.c_str()), kNoAnswer;
    const Printed printed = print_timing(measured_of(*status, *values), invocation.json);
    std::fputs(printed.text.c_str(), printed.ok ? stdout : stderr);
    return printed.ok && std::fflush(stdout) == 0 ? kOk : kNoAnswer;
}

// Commands with words of their own.
struct Tool {
    const char* name;
    int (*run)(const Invocation&);
    bool helps = false;     // it has a --help of its own
};
constexpr Tool kTools[] = {{"config", run_config, true}, {"create", run_create, true}, {"confdb", run_confdb}, {"lock", run_lock, true}, {"timing", run_timing}, {"top", run_top, true}, {"why", run_why, true}};

std::string default_runtime_dir() {
    const char* given = getauxval(AT_SECURE) == 0 ? getenv("MOTET_RUNTIME_DIR") : nullptr;
    return given != nullptr && *given != '\0' ? given : MOTET_RUNDIR;
}

}  // namespace

int main(int argc, char** argv) {
    if (is_sam_command(argc, argv)) return sam_command(argc, argv);
    static const option known[] = {{"json", no_argument, nullptr, 'j'},    {"runtime-dir", required_argument, nullptr, 'r'},
                                   {"timeout", required_argument, nullptr, 't'}, {"version", no_argument, nullptr, 'v'},
                                   {"help", no_argument, nullptr, 'h'},    {nullptr, 0, nullptr, 0}};
    std::string runtime_dir = default_runtime_dir();
    bool json = false;
    int limit_ms = kConnectLimitMs;
    // In order, so that a command with words of its own is given the options that are not common to all.
    std::vector<std::string> words;
    const auto tool = [&] {
        return std::find_if(std::begin(kTools), std::end(kTools), [&](const Tool& t) { return !words.empty() && words[0] == t.name; });
    };
    opterr = 0;
    for (int c; (c = getopt_long(argc, argv, "-h", known, nullptr)) != -1;) {
        switch (c) {
            case 1: words.emplace_back(optarg); break;
            case 'j': json = true; break;
            case 'r': runtime_dir = optarg; break;
            case 't': {
                char* end = nullptr;
                const double seconds = std::strtod(optarg, &end);
                if (*optarg == '\0' || *end != '\0' || !(seconds > 0 && seconds <= 3600)) {
                    std::fprintf(stderr, "motetctl: --timeout %s: a number of seconds from above 0 to 3600 is needed\n", optarg);
                    return kUsage;
                }
                limit_ms = static_cast<int>(seconds * 1000);
                break;
            }
            case 'v': return std::printf("motetctl %s\n", motet::version()) < 0 ? kNoAnswer : kOk;
            case 'h':
                if (tool() == std::end(kTools) || !tool()->helps) return std::fputs(kHelp, stdout) < 0 ? kNoAnswer : kOk;
                words.emplace_back("--help");
                break;
            default:
                if (tool() == std::end(kTools)) {
                    std::fprintf(stderr, "motetctl: %s: no such option, or its value is missing\n%s", argv[optind - 1], kHelp);
                    return kUsage;
                }
                words.emplace_back(argv[optind - 1]);
        }
    }
    if (!words.empty() && words[0] == "lock") words.emplace_back("--");   // the options of its command are not ours
    words.insert(words.end(), argv + optind, argv + argc);
    if (const Tool* const chosen = tool(); chosen != std::end(kTools))
        return chosen->run({.words = {words.begin() + 1, words.end()}, .runtime_dir = runtime_dir, .json = json, .limit_ms = limit_ms});
    const std::string wanted = words.size() == 1 ? words[0] : "";
    for (const Command& command : kCommands) {
        if (wanted != command.name) continue;
        const motet::Result<Answer> answer = ask(runtime_dir, wanted == "links" ? "members" : wanted == "metrics" ? "values" : wanted, limit_ms);
        if (!answer) {
            std::fprintf(stderr, "motetctl: %s\n", answer.error().text.c_str());
            return kNoAnswer;
        }
        const Printed printed = command.print(*answer, json);
        std::fputs(printed.text.c_str(), printed.ok ? stdout : stderr);
        return printed.ok && std::fflush(stdout) == 0 ? kOk : kNoAnswer;
    }
    if (wanted.empty()) std::fputs(kHelp, stderr);
    else std::fprintf(stderr, "motetctl: %s: no such command; see motetctl --help\n", wanted.c_str());
    return kUsage;
}
