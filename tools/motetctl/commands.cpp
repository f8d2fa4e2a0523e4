#include "tools/motetctl/commands.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "libs/health/health.h"
#include "tools/motetctl/change/commands.h"
#include "tools/motetctl/change/create.h"
#include "tools/motetctl/confdb/confdb.h"
#include "tools/motetctl/config/config.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/lock/command.h"
#include "tools/motetctl/migrate/check.h"
#include "tools/motetctl/remote/agent.h"
#include "tools/motetctl/remote/surroundings.h"
#include "tools/motetctl/rsm/command.h"
#include "tools/motetctl/view/explain.h"
#include "tools/motetctl/view/timing.h"
#include "tools/motetctl/view/top.h"
#include "tools/motetctl/view/why.h"

namespace motet::ctl {
namespace {

using health::Diagnosis;
using health::Health;

constexpr int kOk = 0, kNoAnswer = 1, kUsage = 2;

int print(const Printed& printed) {
    std::fputs(printed.text.c_str(), printed.ok ? stdout : stderr);
    return printed.ok && std::fflush(stdout) == 0 ? kOk : kNoAnswer;
}

int complain(const std::string& why, int status) {
    return std::fprintf(stderr, "motetctl: %s\n", printable(why).c_str()), status;
}

int refuse_words(const Invocation& invocation) {
    return complain(invocation.words[0] + ": this command takes no arguments; see motetctl --help", kUsage);
}

int show(const Invocation& invocation, const char* request, Printed (*view)(const Answer&, bool json)) {
    if (!invocation.words.empty()) return refuse_words(invocation);
    Result<Answer> answer =
        view == print_events ? events_here(invocation) : ask(invocation.runtime_dir, request, invocation.limit_ms);
    if (answer && view == print_status) answer->emplace("motetctl", own_flaws(invocation, *answer));
    return answer ? print(view(*answer, invocation.json)) : complain(answer.error().text, kNoAnswer);
}

int run_timing(const Invocation& invocation) {
    if (!invocation.words.empty()) return refuse_words(invocation);
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    const Result<Answer> values = status ? ask(invocation.runtime_dir, "values", invocation.limit_ms) : status;
    const Result<Answer> events = values ? ask(invocation.runtime_dir, "events", invocation.limit_ms) : values;
    if (!events) return complain(events.error().text, kNoAnswer);
    Measured measured = measured_of(*status, *values);
    add_silences(measured, *events, std::int64_t{std::time(nullptr)} * 1000);
    if (const Result<Answer> file = ask(invocation.runtime_dir, "configuration", invocation.limit_ms))
        add_settings(measured, *file);
    return print(print_timing(measured, invocation.json));
}

// What keeps the probe from looking says nothing about the node.
int run_health(const Invocation& invocation) {
    if (!invocation.words.empty()) return refuse_words(invocation), static_cast<int>(Health::unknown);
    bool barred = false;
    Result<Answer> answer = ask(invocation.runtime_dir, "status", invocation.limit_ms, &barred);
    if (answer) answer->emplace("motetctl", own_flaws(invocation, *answer));
    barred = barred || (access((invocation.runtime_dir + "/control.sock").c_str(), W_OK) != 0 && errno != ENOENT);
    const Diagnosis found = answer   ? health::diagnose(*answer)
                            : barred ? Diagnosis{Health::unknown, {{"not-allowed", answer.error().text}}, {}}
                                     : Diagnosis{Health::critical, {{"not-running", answer.error().text}}, {}};
    std::puts(invocation.json ? dumped({{"schema", kSchema}, {"health", found.as_json()}}).c_str() : found.line().c_str());
    return static_cast<int>(found.health);
}

int run_words(const Invocation& invocation);
int run_synopsis(const Invocation& invocation);

constexpr std::string_view kChanging =
    "--dry-run --stop-members --lose-quorum --overwrite --drop-resources --allow-fencing --carry-key --force";
constexpr std::string_view kApplying =
    "--restart --dry-run --stop-members --lose-quorum --overwrite --drop-resources --allow-fencing --carry-key --force";
constexpr std::string_view kWitnessing =
    "--prefer --port --dry-run --stop-members --lose-quorum --overwrite --drop-resources --allow-fencing --carry-key "
    "--force";
constexpr std::array kCommands{
    Command{"status", [](const Invocation& i) { return show(i, "status", print_status); }, "",
            "this node, its ring, members, processes, and what needs attention"},
    Command{"health", run_health, "", "the status in one line; exit status 0 good, 1 warning, 2 critical, 3 unknown"},
    Command{"explain", run_explain, "[NAME]", "what a message of Health means, how urgent it is, and what to do"},
    Command{"members", [](const Invocation& i) { return show(i, "members", print_members); }, "", "the nodes of the ring"},
    Command{"links", [](const Invocation& i) { return show(i, "members", print_links); }, "",
            "every link to every other node: up or down and why, latency, loss, path MTU"},
    Command{"groups", [](const Invocation& i) { return show(i, "groups", print_groups); }, "",
            "the closed process groups and their members"},
    Command{"top", run_top, "", "a live view of the node, its ring, links and groups", "", "--once --interval", true},
    Command{"why", run_why, "[FILE]...", "who was away, for how long and why; the last change of the ring and of quorum",
            "", "--all --hours", true},
    Command{"timing", run_timing, "", "how long the token was waited for, and whether the token time is long enough"},
    Command{"quorum", [](const Invocation& i) { return show(i, "status", print_quorum); }, "",
            "who counts, whether this part may act, why, and what would change the decision"},
    Command{"events", [](const Invocation& i) { return show(i, "events", print_events); }, "",
            "what has happened on this node: starts, deaths and their causes, changes of the ring"},
    Command{"metrics", [](const Invocation& i) { return show(i, "values", print_metrics); }, "",
            "counters and gauges of all processes, as OpenMetrics text for Prometheus"},
    Command{"report", run_report, "[FILE]", "one archive about all nodes for a request for help, without keys", "", "",
            true},
    Command{"create", run_create, "NODE...", "configuration and key of a new cluster; with --start the running cluster", "",
            "--name --transport --witness --directory --replace --start --drop-resources --dry-run", true},
    Command{"apply", run_apply, "[FILE]", "put an edited file into force on all nodes", "", kApplying, true},
    Command{"node", run_node, "[NODE]...", "change the nodes of the cluster", "add remove replace reset", kChanging, true},
    Command{"witness", run_witness, "", "give the cluster a witness, or take it away", "add remove key", kWitnessing, true},
    Command{"key", run_key, "", "give all nodes a new key", "rotate", kChanging, true},
    Command{"cluster", run_cluster, "", "all nodes at once, with their Pacemaker", "status start stop restart", kChanging,
            true},
    Command{"config", run_config, "[ARGUMENT]...", "explain keys, check and convert files",
            "explain check needs convert default", "--node", true},
    Command{"migrate", run_migrate, "", "whether this node of Corosync can move to Motet, and the steps", "", "--check",
            true},
    Command{"lock", run_lock, "NAME -- COMMAND", "run a command on one node at a time", "",
            "--nonblock --conflict-exit-code --at-least --linger --lease --untraced --list", true},
    Command{"rsm", run_rsm, "DIRECTORY...", "the directory of a replicated state machine", "show backup", "", true},
    Command{"sam", nullptr, "[ARGUMENT]...", "applications under supervision", "list show restart fail forget data run", "",
            true},
    Command{"confdb", run_confdb, "[ARGUMENT]...", "the object database", "get set create delete watch dump load"},
    Command{"agent", run_agent, "", ""},
    Command{"list-words", run_words, "", ""},
    Command{"list-synopsis", run_synopsis, "", ""},
};

std::string replaced(std::string_view text, char old, std::string_view fresh) {
    std::string out;
    for (const char c : text) out += c == old ? fresh : std::string_view(&c, 1);
    return out;
}

// "node add|remove|replace NODE..."
std::string usage_of(const Command& command) {
    std::string out(command.name);
    if (!command.words.empty()) out += " " + replaced(command.words, ' ', "|");
    return command.operands.empty() ? out : out.append(" ").append(command.operands);
}

// For the shell's completion: the commands; behind one its words and options; behind one of those the options.
int run_words(const Invocation& invocation) {
    std::string out = "--json --runtime-dir --timeout --help";
    for (const Command& command : kCommands) {
        if (command.about.empty()) continue;
        if (invocation.words.empty()) out.append(" ").append(command.name);
        if (invocation.words.empty() || invocation.words[0] != command.name) continue;
        if (invocation.words.size() == 1) out.append(" ").append(command.words);
        out.append(" ").append(command.options);
    }
    return print({out + (invocation.words.empty() ? " --version\n" : "\n")});
}

// As it stands in motetctl(8).
int run_synopsis(const Invocation&) {
    std::string out;
    for (const Command& command : kCommands) {
        if (command.about.empty()) continue;
        out += ".TP\n.B motetctl " + replaced(usage_of(command), '-', "\\-") + "\n" + replaced(command.about, '-', "\\-") +
               "\n";
        if (!command.options.empty()) out += ".br\nOptions: " + replaced(command.options, '-', "\\-") + "\n";
    }
    return print({out});
}

}  // namespace

const Command* find_command(std::string_view name) {
    const auto* const found = std::ranges::find(kCommands, name, &Command::name);
    return found == kCommands.end() ? nullptr : found;
}

std::string help() {
    constexpr std::size_t kColumn = 19;
    std::string out = "Usage: motetctl [OPTION]... COMMAND\n";
    for (const Command& command : kCommands) {
        if (command.about.empty()) continue;
        const std::string usage = usage_of(command);
        out += "  " + (usage.size() > kColumn ? usage + "\n  " + padded("", kColumn) : padded(usage, kColumn));
        out.append(command.about).append("\n");
    }
    return out +
           "Options:\n"
           "  --json              print JSON (schema: motetctl-json(5))\n"
           "  --runtime-dir DIR   the daemon's runtime directory (default: $MOTET_RUNTIME_DIR, else " MOTET_RUNDIR
           ")\n"
           "  --timeout SECONDS   how long to wait for the daemon (default: 2.5)\n"
           "  --version, --help   after a command, --help lists the options of that command\n"
           "Exit codes: 0 done, 1 no answer, nothing there, or refused, 2 bad usage.\n";
}

}  // namespace motet::ctl
