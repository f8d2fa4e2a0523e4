#include "tools/motetctl/commands.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "libs/base/format.h"
#include "libs/health/health.h"
#include "tools/motetctl/change/commands.h"
#include "tools/motetctl/change/create.h"
#include "tools/motetctl/change/follow.h"
#include "tools/motetctl/check/command.h"
#include "tools/motetctl/confdb/confdb.h"
#include "tools/motetctl/config/config.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/help.h"
#include "tools/motetctl/lock/command.h"
#include "tools/motetctl/migrate/check.h"
#include "tools/motetctl/remote/agent.h"
#include "tools/motetctl/remote/surroundings.h"
#include "tools/motetctl/rsm/command.h"
#include "tools/motetctl/rsm/found.h"
#include "tools/motetctl/sam/sam.h"
#include "tools/motetctl/view/explain.h"
#include "tools/motetctl/view/text.h"
#include "tools/motetctl/view/timing.h"
#include "tools/motetctl/view/top.h"
#include "tools/motetctl/view/why_run.h"

namespace motet::ctl {
namespace {

using health::Diagnosis;

constexpr int kOk = 0, kNoAnswer = 1;

int print(const Printed& printed) {
    std::fputs(printed.text.c_str(), printed.ok ? stdout : stderr);
    return printed.ok && std::fflush(stdout) == 0 ? kOk : kNoAnswer;
}

int complain(const std::string& why, int status) {
    return std::fprintf(stderr, "motetctl: %s\n", printable(why).c_str()), status;
}

int show(const Invocation& invocation, const char* request, Printed (*view)(const Answer&, bool json)) {
    Result<Answer> answer =
        view == print_events ? events_here(invocation) : ask(invocation.runtime_dir, request, invocation.limit_ms);
    if (answer && view == print_status) answer->emplace("motetctl", own_flaws(invocation, *answer));
    return answer ? print(view(*answer, invocation.json)) : complain(answer.error().text, kNoAnswer);
}

int run_timing(const Invocation& invocation) {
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
    bool barred = false;
    Result<Answer> answer = ask(invocation.runtime_dir, "status", invocation.limit_ms, &barred);
    if (answer) answer->emplace("motetctl", own_flaws(invocation, *answer));
    barred = barred || (access((invocation.runtime_dir + "/control.sock").c_str(), W_OK) != 0 && errno != ENOENT);
    const TroubleName unanswered = barred ? TroubleName("not-allowed") : TroubleName("not-running");
    const Diagnosis found =
        answer ? health::diagnose(*answer) : Diagnosis{unanswered.row().gravity, {{unanswered, answer.error().text}}, {}};
    std::puts(invocation.json ? dumped({{"schema", kSchema}, {"health", found.as_json()}}).c_str() : found.line().c_str());
    return static_cast<int>(found.health);
}

template <change::Verb verb>
int run_verb(const Invocation& invocation) {
    return run_change_command(invocation, verb);
}

using Options = std::vector<Option>;

Options operator+(Options first, const Options& second) {
    first.insert(first.end(), second.begin(), second.end());
    return first;
}

std::vector<Command> viewing_commands() {
    return {
        {"status", [](const Invocation& i) { return show(i, "status", print_status); }, "",
         "show this node, its ring, and what needs attention", "--json"},
        {.name = "health",
         .run = run_health,
         .about = "show the status in one line; exit status 0 good, 1 warning, 2 critical, 3 unknown",
         .example = "--timeout 10",
         .usage_status = static_cast<int>(Gravity::unknown)},
        {"explain",
         run_explain,
         "[NAME]",
         "tell what a message of Health means, and what to do",
         "link-down",
         "Each message ends with its name in brackets. Without NAME, the names are listed.",
         {},
         Offer::message},
        {"members", [](const Invocation& i) { return show(i, "members", print_members); }, "", "show the nodes of the ring",
         "--json"},
        {"links", [](const Invocation& i) { return show(i, "members", print_links); }, "",
         "show every link to every other node: up or down and why, latency, loss, path MTU", "--json"},
        {"groups", [](const Invocation& i) { return show(i, "groups", print_groups); }, "",
         "show the closed process groups and their members", "--json"},
        {"top",
         run_top,
         "",
         "show a live view of the node, its ring, links and groups",
         "--interval 5",
         "The keys stand in the last line of the view.",
         {{"once", "", "print the view once"}, {"interval", "SECONDS", "the time between two looks (default: 1)"}}},
        {"why",
         run_why,
         "[FILE]...",
         "tell who was away and why",
         "--hours 72",
         "It begins with the newest incident: the cause, the evidence, what to do, and a timeline of all nodes. The other "
         "members are asked over the ring, if that is encrypted. It works "
         "while Motet is down. FILE is what motetctl --json events printed on another node. It may also be the archive of "
         "motetctl report, packed or not, which is then read in the place of this node.",
         {{"all", "", "use ssh too, for the journals and for nodes outside the ring"},
          {"local", "", "ask no member over the ring"},
          {"verbose", "", "add orderly restarts, and the last change of the ring, of quorum and of clients"},
          {"hours", "N", "how far back to list incidents (default: 24)"}},
         Offer::file},
        {"timing", run_timing, "", "tell how long the token was waited for, and whether the token time is long enough",
         "--json"},
        {"quorum", [](const Invocation& i) { return show(i, "status", print_quorum); }, "",
         "tell who counts, whether this part may act, why, and what would change the decision", "--json"},
        {"events", [](const Invocation& i) { return show(i, "events", print_events); }, "",
         "show what has happened on this node: starts, deaths and their causes, changes of the ring", "--json"},
        {"metrics", [](const Invocation& i) { return show(i, "values", print_metrics); }, "",
         "print counters and gauges of all processes, as OpenMetrics text for Prometheus"},
        {"report",
         run_report,
         "[FILE]",
         "write an archive for a request for help, without keys",
         "outage.tar.gz",
         "The archive (default: motet-report-DATE.tar.gz) has the configuration, status, events, flight recorder and logs "
         "of every node that ssh reaches. It holds no key, but names and addresses.",
         {},
         Offer::file},
    };
}

std::vector<Command> changing_commands() {
    using change::Verb;
    const Options risks{
        {"dry-run", "", "show the change and check it on every node, but change nothing"},
        {"stop-members", "", "allow a change that stops members of the ring, and do not ask first"},
        {"lose-quorum", "", "allow a change that costs quorum, or could leave two quorate parts"},
        {"overwrite", "", "allow a change that replaces a newer file, edits, or a node's own settings"},
        {"drop-resources", "", "allow a change that stops resources which cannot move, or drops a machine's own resources"},
        {"allow-fencing", "", "allow a change that gets a node fenced or reset, or adds a node that nothing can fence"},
        {"carry-key", "", "allow a new key that ssh cannot deliver to the witness, so that you have to carry it there"},
        {"force", "", "allow all six"}};
    const auto only = [&risks](const std::set<std::string_view>& names) {
        Options some = risks;
        std::erase_if(some, [&](const Option& one) { return !names.contains(one.name); });
        return some;
    };
    const std::string own = "Without NAME-or-ID it is this node, and no ssh is needed.";
    const std::string node = "NODE is NAME, NAME=ADDRESS, or NAME=ADDRESS,ADDRESS... with an address for each link. ";
    const std::string ssh =
        "Other nodes are reached by ssh, as root or with sudo. If a command was interrupted, run it again.";
    return {
        {"create",
         run_create,
         "NODE...",
         "write configuration and key of a new cluster, and with --start run it",
         "--name demo alpha=192.0.2.1 beta=192.0.2.2 gamma=192.0.2.3",
         node + "The command tells what to do next.",
         {{"name", "NAME", "the name of the cluster (default: motet)"},
          {"transport", "udps|knet", "udps is for Motet nodes (default); Corosync nodes can join over knet",
           Offer::choices},
          {"directory", "DIR",
           "write the files there, if this machine is not one of the nodes (default: " MOTET_SYSCONFDIR "/motet)",
           Offer::directory},
          {"start", "", "give the files to all nodes over ssh, start Motet there, and wait for quorum"},
          {"witness", "HOST", "a machine with motet-witness, which decides between the halves of a split"},
          {"dry-run", "", "show what would be done"},
          {"replace", "", "replace files that are there already, and keep the old files as *.old", {}, 0, "r"},
          {"drop-resources", "", "with --start: take a machine whose Pacemaker has resources, and put its CIB aside"},
          {"overwrite"},
          {"stop-members"}}},
        {"apply", run_verb<Verb::apply>, "[FILE]", "put an edited file into force on all nodes", "--dry-run edited.yaml",
         "Every node gets this node's configuration file, or FILE, and the cluster's key. " + ssh,
         Options{{"restart", "", "also restart the nodes, if a setting needs a restart", {}, 0, "r"}} + risks,
         Offer::configuration},
        {"node", nullptr, "", "change the nodes of the cluster"},
        {"node add", run_verb<Verb::add>, "NODE...", "give machines the cluster's files, and start them as nodes",
         "delta=192.0.2.4", node + ssh, risks},
        {"node remove", run_verb<Verb::remove>, "NAME-or-ID...", "stop nodes, take them off the list, and renew the key",
         "gamma", ssh, risks, Offer::node},
        {"node replace", run_verb<Verb::replace>, "NAME-or-ID [NODE]", "put a new machine in the place of a node",
         "gamma delta=192.0.2.4",
         node + "Without it, the new machine gets the name and the addresses of the old one. " + ssh, risks, Offer::node},
        {"node stop", run_verb<Verb::stop_node>, "[NAME-or-ID]",
         "move the resources off a node, and stop it if the others keep quorum", "--dry-run",
         own + " Of several such commands, one goes on at a time.",
         only({"dry-run", "lose-quorum", "drop-resources", "allow-fencing"}), Offer::node},
        {"node start", run_verb<Verb::start_node>, "[NAME-or-ID]", "start Motet on a node, and with quorum its Pacemaker",
         "gamma", own, only({"dry-run", "allow-fencing"}), Offer::node},
        {"node reset", run_verb<Verb::reset>, "", "take this machine out of service, so that it can join a cluster",
         "--dry-run", "The other nodes are not told.", risks},
        {"witness", nullptr, "", "give the cluster a witness, or take it away"},
        {"witness add", run_verb<Verb::witness>, "HOST", "give the cluster the witness on HOST", "--prefer alpha 192.0.2.9",
         "It takes the place of two_node, a quorum device or another witness. " + ssh,
         Options{{"prefer", "NODE", "the node whose half goes on after a split (default: the lowest id)", Offer::node},
                 {"port", "PORT", "the UDP port of the witness (default: 5402)"}} +
             risks},
        {"witness remove", run_verb<Verb::witness>, "", "take the witness away", "--dry-run",
         "A pair gets two_node. " + ssh, risks},
        {"witness follow",
         run_witness_follow,
         "[RESOURCE]",
         "let the witness prefer the half in which a resource runs",
         "database",
         "Of a promotable clone it follows the primary. This adds the resource motet-serving to Pacemaker, and needs no "
         "ssh.",
         {{"off", "", "follow no resource"}}},
        {"witness serve", run_witness_serve, "FILE"},
        {"witness key", print_witness_key, "", "print the secret line that motet-witness --add takes",
         "| ssh 192.0.2.9 motet-witness --add -", "The line is for the witness in this node's file."},
        {"key", nullptr, "", "give all nodes a new key"},
        {"key rotate", run_verb<Verb::rotate>, "", "put a new key into force on every node, and delete the earlier keys",
         "--dry-run", "No node leaves the ring. " + ssh, risks},
        {"cluster", nullptr, "", "show, check, start or stop all nodes, with their Pacemaker"},
        {"cluster status", run_cluster_status, "", "show all nodes, the resources and the last fencing", "--json",
         "The members of an encrypted ring are asked over the ring. Their units, and nodes outside the ring, need ssh."},
        {.name = "cluster check",
         .run = run_cluster_check,
         .about = "tell whether the loss of each node or network will be survived",
         .example = "--room alpha,beta",
         .details =
             "It changes nothing, and needs no ssh. The exit status is 0 if all is survived or your own choice, 1 if "
             "something needs attention, 2 if this node does not serve now, and 3 if something is unknown.",
         .options = {{"room", "NODE,NODE...", "these nodes can fail together; repeat it for further rooms"}},
         .usage_status = static_cast<int>(Gravity::unknown)},
        {"cluster start", run_verb<Verb::start>, "", "start Motet on all nodes, and then Pacemaker", "--dry-run", ssh,
         risks},
        {"cluster stop", run_verb<Verb::stop>, "", "stop Pacemaker on all nodes, and then Motet", "--stop-members", ssh,
         risks},
        {"cluster restart", run_verb<Verb::restart>, "", "restart node by node, each after its resources have moved",
         "--run 'apt-get -y upgrade' --reboot",
         "With --run or --reboot, a command that fails or a node that does not return ends it, and a repetition skips the "
         "finished nodes. " +
             ssh,
         Options{{"run", "COMMAND", "run this on each node when it is empty, as root by /bin/sh"},
                 {"reboot", "", "reboot each machine"}} +
             risks},
        {"config", nullptr, "", "explain keys, check and convert files"},
        {"config explain",
         run_config,
         "[KEY]...",
         "tell what a key means, its range, default and when a change takes effect",
         "totem.token",
         "A section stands for all its keys. Without KEY, the sections are listed.",
         {},
         Offer::key},
        {"config check",
         run_config,
         "[FILE]",
         "tell everything that is wrong with a file, and what this machine lacks for a start",
         "--node beta edited.yaml",
         "",
         {{"node", "NAME-or-ID", "check it for another node than this machine", Offer::node}},
         Offer::configuration},
        {"config needs",
         run_config,
         "[FILE]",
         "tell what a file needs on this node to come into force",
         "edited.yaml",
         "The exit status is 0 for nothing, 10 for a reload, 11 for a restart, and 1 for a correction.",
         {},
         Offer::configuration},
        {"config convert",
         run_config,
         "FILE",
         "print corosync.conf as motet.yaml, or motet.yaml as corosync.conf",
         "/etc/corosync/corosync.conf",
         "",
         {{"for-corosync", "", "print the file with which Corosync runs this cluster, or tell what has to change first"}},
         Offer::configuration},
        {"config default", run_config, "", "print a commented file with every default", "> defaults.yaml"},
        {"migrate",
         run_migrate,
         "",
         "tell whether this node of Corosync can move to Motet, and the steps",
         "--check",
         "It looks at the file and the key, the quorum without this node, and what runs on Corosync's libraries. The exit "
         "status is 0 if the node can be moved, and 1 if not yet.",
         {{"check", "", "print the steps, and change nothing; this option is required"}}},
    };
}

std::vector<Command> service_commands() {
    const Options supervision{{"policy", "restart|quit", "what follows a failure (default: restart)", Offer::choices},
                              {"always", "", "restart after exit status 0 too"},
                              {"health", "COMMAND", "asked once per interval, by /bin/sh; status 0 is healthy"},
                              {"interval", "SECONDS", "the time between health checks (default: 5 with --health)"},
                              {"warn-signal", "NUMBER", "sent to the program before it is killed (default: 15)"},
                              {"quorum", "", "run the program in a quorate partition only"},
                              {"publish", "", "keep the keys resources.process.PID.* in cmap"},
                              {"timeout", "SECONDS"}};
    const Options ignored{{"timeout", "SECONDS"}};
    const std::string path = "PATH is names joined by dots; name[1] is the second of several objects of one name.";
    return {
        {.name = "lock",
         .run = run_lock,
         .operands = "NAME -- COMMAND [ARGUMENT]...",
         .about = "run a command on one node at a time",
         .example = "--nonblock backup -- /usr/local/bin/backup",
         .details =
             "COMMAND runs while this node holds the lock NAME, with the fencing token in $MOTET_LOCK_TOKEN. The exit "
             "status is the command's, or 75 if it was ended because the lock may be lost, or if what it had left running "
             "was killed unasked.",
         .options = {{"nonblock", "", "fail if the lock is held, or cannot be granted now", {}, 'n'},
                     {"timeout", "SECONDS", "wait at most so long", {}, 'w'},
                     {"conflict-exit-code",
                      "STATUS",
                      "exit status if -n or -w fails because the lock is held (default: 1)",
                      {},
                      'E'},
                     {"at-least", "SECONDS", "keep the lock so long, also if the command ends sooner"},
                     {"linger", "SECONDS|forever",
                      "time for the processes that the command leaves running; then they are killed (default: 10)"},
                     {"lease", "SECONDS", "end the command if the node does not answer for so long (default: 20)"},
                     {"untraced", "", "do not attach to the command, as debuggers and sanitizers need"},
                     {"list", "", "show who holds and who waits; give neither NAME nor COMMAND"},
                     {"serve"},
                     {"nodes", "NODES"},
                     {"directory", "DIR"}},
         .verbatim_from = 2,
         .counts_operands = true},
        {"rsm", nullptr, "", "found, show or copy a replicated state"},
        {"rsm found", run_rsm_found, "GROUP", "make the data of the replica on this node the first state of its group",
         "counter",
         "That data replaces what all other replicas hold. The replica has to run, and a group that has a state is left as "
         "it is."},
        {"rsm show",
         run_rsm,
         "DIRECTORY...",
         "show the directories of replicas, also while those run",
         "/var/lib/counter",
         "Of directories with the same origin, the most recent has the highest term, and among those the highest index. "
         "rsm_overview(3) says how to recover from it.",
         {},
         Offer::directory},
        {"rsm backup",
         run_rsm,
         "DIRECTORY NEW-DIRECTORY",
         "copy the directory of a replica, also while that runs",
         "/var/lib/counter /var/backups/counter",
         "rsm_overview(3) says how to recover from the copy.",
         {},
         Offer::directory},
        {"sam", nullptr, "", "show, control and run applications under supervision", "", "", {{"timeout", "SECONDS"}}},
        {.name = "sam list",
         .run = run_sam,
         .about = "list the applications under supervision on this node",
         .example = "--json",
         .options = ignored,
         .counts_operands = true},
        {"sam show", run_sam, "ID|PID", "show all that is known of one application", "4711", "", ignored},
        {"sam restart", run_sam, "ID|PID", "warn the instance, end it after the health interval, and start a new instance",
         "4711", "", ignored},
        {"sam fail", run_sam, "ID|PID", "end the application at once, without a restart", "4711", "", ignored},
        {"sam forget", run_sam, "ID|PID", "no longer list an application that has ended", "4711", "", ignored},
        {"sam data", run_sam, "ID|PID", "write the application's stored data to standard output", "4711 > saved", "",
         ignored},
        {.name = "sam run",
         .run = run_sam,
         .operands = "-- PROGRAM [ARGUMENT]...",
         .about = "put a program under supervision",
         .example = "--health 'test -e /run/mail.ok' -- /usr/local/bin/mail",
         .details = "Motet need not run. The exit status is the program's, or 128 and the signal that ended it.",
         .options = supervision,
         .verbatim_from = 1},
        {.name = "confdb", .run = nullptr, .about = "read and change the object database", .dashed_operands = true},
        {"confdb get", run_confdb, "PATH...", "print keys, or everything below objects", "totem.cluster_name", path},
        {"confdb set", run_confdb, "PATH=VALUE...", "set a key of an object that is there", "shop.mode=open",
         "A key that is there keeps its type, and a new one is a string. " + path},
        {"confdb create", run_confdb, "PATH[=VALUE]...", "create the objects that are missing along a path, and the key",
         "shop.mode=closed", path},
        {"confdb delete", run_confdb, "PATH...", "delete a key, or an object with everything below it", "shop", path},
        {"confdb watch", run_confdb, "PATH...", "print the changes below objects, until q or the end of input", "shop",
         path},
        {"confdb dump", run_confdb, "[PATH]", "print everything, or everything below an object", "nodelist", path},
        {"confdb load",
         run_confdb,
         "FILE",
         "create what the lines PATH=VALUE of a file name",
         "shop.keys",
         "A comment begins with #, and the FILE - is standard input. " + path,
         {},
         Offer::file},
    };
}

std::vector<Command> own_commands() {
    return {
        {"help",
         run_help,
         "[COMMAND] [VERB]",
         "show the options of a command, and an example",
         "node add",
         "",
         {},
         Offer::command},
        {"agent", run_agent, "[session]"},
        {"list-words", run_completion, "[WORD]..."},
        {"list-synopsis", run_synopsis},
        {"list-site-notes", run_site_notes},
    };
}

const Command* find_command(const std::string& name) {
    const auto found = std::ranges::find(commands(), name, &Command::name);
    return found == commands().end() ? nullptr : &*found;
}

}  // namespace

const std::vector<Command>& commands() {
    static const std::vector<Command> all = [] {
        std::vector<Command> out;
        for (const auto& [group, part] : {std::pair(Group::viewing, &viewing_commands),
                                          {Group::changing, changing_commands},
                                          {Group::services, service_commands},
                                          {Group::own, own_commands}})
            for (Command& command : part()) out.emplace_back(std::move(command)).group = group;
        return out;
    }();
    return all;
}

const std::vector<Option>& common_options() {
    static const Options all{
        {"json", "", "print JSON (schema: motetctl-json(5))"},
        {"runtime-dir", "DIR", "the daemon's runtime directory (default: $MOTET_RUNTIME_DIR, else " MOTET_RUNDIR ")",
         Offer::directory, 0, "r"},
        {"timeout", "SECONDS", "how long to wait for the daemon (default: 2.5)"},
        {"version", "", "print the version"},
        {"help", "", "print this page, or with a command the page of that", {}, 'h'}};
    return all;
}

CommandLine read_command_line(const std::vector<std::string>& words) {
    CommandLine line{.before = parse(words, common_options(), 1), .given = {}};
    const std::vector<std::string> operands = line.before.operands;
    const bool one_word = !operands.empty() && operands[0].find(' ') == std::string::npos;
    line.command = one_word ? find_command(operands[0]) : nullptr;
    if (line.command == nullptr) return line;
    // Options may stand before the verb, so the verb is found with the options of all verbs.
    Options options = line.command->options;
    for (const Command& one : commands())
        if (one.is_verb_of(*line.command)) options = options + one.options;
    options = options + common_options();
    // An option of the command that takes no separate value may even stand before the command's name.
    std::vector<std::string> rest;
    std::erase_if(line.before.refused, [&](const std::string& word) {
        const bool known = parse({word}, options).refused.empty();
        if (known) rest.push_back(word);
        return known;
    });
    rest.insert(rest.end(), operands.begin() + 1, operands.end());
    const bool dashed = line.command->dashed_operands;
    const std::vector<std::string> first = parse(rest, options, 1, dashed).operands;
    const Command* const verb = first.empty() ? nullptr : find_command(formatted("{} {}", operands[0], first[0]));
    if (verb != nullptr) line.command = verb;
    const std::size_t verbatim_from = line.command->verbatim_from;
    line.given =
        parse(rest, options, verb != nullptr && verbatim_from != SIZE_MAX ? verbatim_from + 1 : verbatim_from, dashed);
    if (verb != nullptr) line.given.operands.erase(line.given.operands.begin());
    return line;
}

}  // namespace motet::ctl
