#include "tools/motetctl/change/commands.h"

#include <unistd.h>

#include <filesystem>

#include "tools/motetctl/change/create.h"
#include "tools/motetctl/change/run.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/sessions.h"

namespace motet::ctl {
namespace {

using change::Request;
using change::Verb;
using change::Verdict;
using change::Words;

constexpr int kUsage = 2;
constexpr std::chrono::minutes kAnswerLimit{5};  // the nodes are locked meanwhile
constexpr const char* kOptions =
    "  --dry-run         show the change and check it on every node, but change nothing\n"
    "  --stop-members    allow a change that stops members of the ring, and do not ask first\n"
    "  --lose-quorum     allow a change that costs quorum, or could leave two quorate parts\n"
    "  --overwrite       allow a change that replaces a newer file, edits, or a node's own settings\n"
    "  --drop-resources  allow a change that stops resources which cannot move, or drops a machine's own resources\n"
    "  --allow-fencing   allow a change that gets a node fenced or reset, or adds a node that nothing can fence\n"
    "  --carry-key       allow a new key that ssh cannot deliver to the witness, so that you have to carry it there\n"
    "  --force           allow all six\n"
    "Other nodes are reached by ssh, as root or with sudo. If a command was interrupted, run it again.\n";
constexpr const char* kApplyHelp =
    "Usage: motetctl apply [OPTION]... [FILE]\n"
    "Copies this node's configuration file, or FILE, and the cluster's key to every node, and puts both into force.\n"
    "  --restart         also restart the nodes, if a setting needs a restart\n";
constexpr const char* kNodeHelp =
    "Usage: motetctl node add [OPTION]... NODE...\n"
    "       motetctl node remove [OPTION]... NAME-or-ID...\n"
    "       motetctl node replace [OPTION]... NAME-or-ID [NODE]\n"
    "       motetctl node reset [OPTION]...\n"
    "  NODE              NAME, NAME=ADDRESS, or NAME=ADDRESS,ADDRESS... with an address for each link.\n"
    "                    Without NODE, replace gives the new machine the name and the addresses of the old machine\n"
    "reset takes this machine out of service without telling the other nodes, so that the machine can join a cluster.\n";
constexpr const char* kKeyHelp =
    "Usage: motetctl key rotate [OPTION]...\n"
    "Gives every node a new key, puts it into force, and deletes the earlier keys. No node leaves the ring.\n";
constexpr const char* kWitnessHelp =
    "Usage: motetctl witness add [OPTION]... HOST\n"
    "       motetctl witness remove [OPTION]...\n"
    "       motetctl witness key\n"
    "add gives the cluster the witness on HOST, in the place of two_node, a quorum device or another witness.\n"
    "key prints the line that motet-witness --add takes, for the witness in this node's file.\n"
    "  --prefer NODE     the node whose half goes on after a split (default: the lowest id)\n"
    "  --port PORT       the UDP port of the witness (default: 5402)\n";
constexpr const char* kClusterHelp =
    "Usage: motetctl cluster status|start|stop|restart [OPTION]...\n"
    "Shows, starts or stops all nodes with their Pacemaker. restart goes node by node, and moves the resources first.\n";

class Terminal final : public change::Console {
public:
    Terminal(Sessions* sessions, std::string command, bool json)
        : sessions_(sessions), command_(std::move(command)), json_(json) {}

    void say(List list, const std::string& line) override {
        constexpr std::array kNames{"", "changes", "quorum", "done", "missed", "notes", "steps"};
        if (list != List::heading) lists_[kNames.at(static_cast<std::size_t>(list))].push_back(line);
        if (json_) return;
        std::printf("%s%s\n", list == List::changes || list == List::steps ? "  " : "", printable_lines(line).c_str());
        std::fflush(stdout);
    }

    std::optional<bool> confirm(const std::string& question) override {
        if (json_ || isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0) return std::nullopt;
        std::fprintf(stderr, "%s [y/N] ", printable_lines(question).c_str());
        std::array<char, 256> answer{};
        return sessions_->wait_for_input(STDIN_FILENO, kAnswerLimit) &&
               read(STDIN_FILENO, answer.data(), answer.size()) > 0 && (answer[0] == 'y' || answer[0] == 'Y');
    }

    int end(const Verdict& verdict) const;

private:
    Sessions* sessions_;
    std::string command_;
    bool json_;
    Json lists_{{"changes", Json::array()}, {"quorum", Json::array()}, {"done", Json::array()},
                {"missed", Json::array()},  {"notes", Json::array()},  {"steps", Json::array()}};
};

int Terminal::end(const Verdict& verdict) const {
    constexpr std::array kResults{"done", "dry-run", "refused", "refused", "unfinished"};
    constexpr std::array kLast{"Done.", "Nothing was changed (--dry-run).", "Nothing was changed.",
                               "Everything was taken back.", "The change is not finished."};
    const auto kind = static_cast<std::size_t>(verdict.kind);
    Words advice;
    for (const Verdict::Next& next : verdict.advice) {
        std::string& line = advice.emplace_back("motetctl");
        for (const std::string& word : next.words) line += " " + quoted(word);
        if (!next.machine.empty()) line += "     # on " + next.machine;
    }
    if (json_) {
        Json out{{"schema", kSchema},
                 {"command", command_},
                 {"result", kResults.at(kind)},
                 {"error", verdict.error.empty() ? Json() : Json(verdict.error)},
                 {"advice", advice},
                 {"worse", verdict.worse},
                 {"undone", verdict.kind == Verdict::Kind::undone}};
        out.update(lists_);
        std::puts(dumped(out).c_str());
    } else if (verdict.kind == Verdict::Kind::done && verdict.error.empty() && lists_["done"].empty()) {
        std::puts(lists_["missed"].empty() ? "Nothing to do." : "Nothing to do on the nodes that were reached.");
    } else if (verdict.error.empty()) {
        std::puts(kLast.at(kind));
    } else {
        const std::string next = advice.empty() ? "" : " To go on:\n  " + change::joined(advice, "\nor\n  ");
        std::fprintf(stderr, "motetctl %s: %s\n%s%s\n", command_.c_str(), printable_lines(verdict.error).c_str(),
                     kLast.at(kind), printable_lines(next).c_str());
    }
    return verdict.error.empty() ? 0 : 1;
}

int refuse(const Invocation& invocation, const std::string& command, const std::string& why) {
    return Terminal(nullptr, command, invocation.json).end({Verdict::Kind::refused, why});
}

// The words that fit are those for which `verb_of` has an answer.
int run(const Invocation& invocation, const std::string& name, const char* help,
        std::optional<Verb> (*verb_of)(const Words&)) {
    const Arguments given = parse(invocation.words, {{"dry-run"},
                                                     {"force"},
                                                     {"restart"},
                                                     {"prefer", true},
                                                     {"port", true},
                                                     {"lose-quorum"},
                                                     {"overwrite"},
                                                     {"stop-members"},
                                                     {"drop-resources"},
                                                     {"allow-fencing"},
                                                     {"carry-key"},
                                                     {"help"}});
    const Words& words = given.operands;
    const std::optional<Verb> found = verb_of(words);
    const Verb verb = found.value_or(Verb::look);
    const bool adds_witness = verb == Verb::witness && words.size() == 2;
    if (given.has("help") || !found || ((given.has("prefer") || given.has("port")) && !adds_witness) ||
        !given.refused.empty() || (given.has("restart") && verb != Verb::apply)) {
        std::fprintf(given.has("help") ? stdout : stderr, "%s%s", help, kOptions);
        return given.has("help") ? 0 : kUsage;
    }
    if (verb == Verb::look) return run_cluster_status(invocation);
    Request request{.verb = verb, .words = words, .dry_run = given.has("dry-run"), .restart = given.has("restart")};
    for (std::size_t risk = 0; risk < change::kRiskOptions.size(); ++risk)
        if (given.has("force") || given.has(change::kRiskOptions.at(risk)))
            request.allowed.insert(static_cast<change::Risk>(risk));
    const std::string command = verb == Verb::apply ? name : name + " " + words[0];
    if (verb == Verb::apply && !words.empty()) {
        const Result<std::string> text = read_file(words[0]);
        if (!text || text->empty()) return refuse(invocation, command, text ? words[0] + " is empty" : text.error().text);
        std::error_code ignored;
        request.text = *text;
        request.words = {std::filesystem::absolute(words[0], ignored)};
    }
    if (adds_witness) {
        request.witness = words[1];
        request.witness_port = given.value("port", "");
        request.prefer = given.value("prefer", "");
        for (const char* option : {"port", "prefer"})
            if (given.has(option)) request.words.push_back(std::string("--") + option + "=" + given.value(option, ""));
    }
    for (std::size_t i = 1; i < words.size() && !adds_witness; ++i) {
        if (verb == Verb::remove || (verb == Verb::replace && i == 1)) {
            request.leaving.push_back(words[i]);
        } else if (const Result<config::NewNode> node = node_with_address(words[i])) {
            request.coming.push_back(*node);
        } else {
            (void)refuse(invocation, command, node.error().text);
            return kUsage;
        }
    }
    request.words.insert(request.words.begin(), name);
    return run_change(invocation, command, request);
}

int print_witness_key(const Invocation& invocation) {
    Sessions sessions(invocation, true, "witness key");
    // An agent hands the key only to the holder of its lock.
    change::Reply here =
        sessions.ask({{"", change::act::Lock{"motetctl witness key"}}}, "Waiting for another change to end").at(0);
    if (here.error.empty()) here = sessions.ask({{"", change::act::Look{.secrets = true}}}, "Reading").at(0);
    const change::File& file = here.seen.disk;
    const std::string fault = !here.error.empty()   ? here.error
                              : !file.fault.empty() ? file.fault
                                                    : "this node's file names no witness; see motetctl witness add";
    const change::Contents files{{}, file.settings.value_or(change::Settings()), file.key};
    // A membership process of release 0.5 does not know which key has worked, and its line has to replace any.
    const bool older = here.seen.running && !here.seen.tries_links;
    const Words used = older                           ? Words()
                       : here.seen.witness_key.empty() ? keys_used_at_rest(files, file.self)
                                                       : Words{here.seen.witness_key};
    const Result<std::string> line =
        file.settings && change::has_witness(*file.settings) ? witness_key(files, used) : Error{fault};
    if (!line) return refuse(invocation, "witness key", line.error().text);
    const std::string text =
        invocation.json ? dumped({{"schema", kSchema}, {"command", "witness key"}, {"line", *line}}) + "\n" : *line;
    return std::fputs(text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0 ? 0 : 1;
}

}  // namespace

int run_change(const Invocation& invocation, const std::string& command, Request request) {
    const Result<std::string> random = new_key();
    if (!random) return refuse(invocation, command, random.error().text);
    request.random = *random;
    request.by_sudo = person() != 0;
    Sessions sessions(invocation, true,
                      change::joined(request.with_options(), " ") + (request.dry_run ? " --dry-run" : ""));
    Terminal terminal(&sessions, command, invocation.json);
    return terminal.end(change::carry_out(sessions, terminal, std::move(request)));
}

int run_apply(const Invocation& invocation) {
    return run(invocation, "apply", kApplyHelp,
               [](const Words& words) { return words.size() <= 1 ? std::optional(Verb::apply) : std::nullopt; });
}

int run_node(const Invocation& invocation) {
    return run(invocation, "node", kNodeHelp, [](const Words& words) -> std::optional<Verb> {
        if (words == Words{"reset"}) return Verb::reset;
        if (words.size() < 2) return std::nullopt;
        if (words[0] == "add") return Verb::add;
        if (words[0] == "remove") return Verb::remove;
        return words[0] == "replace" && words.size() <= 3 ? std::optional(Verb::replace) : std::nullopt;
    });
}

int run_key(const Invocation& invocation) {
    return run(invocation, "key", kKeyHelp,
               [](const Words& words) { return words == Words{"rotate"} ? std::optional(Verb::rotate) : std::nullopt; });
}

int run_witness(const Invocation& invocation) {
    if (invocation.words == Words{"key"}) return print_witness_key(invocation);
    return run(invocation, "witness", kWitnessHelp, [](const Words& words) {
        const bool fits = words == Words{"remove"} || (words.size() == 2 && words[0] == "add" && is_host(words[1]));
        return fits ? std::optional(Verb::witness) : std::nullopt;
    });
}

int run_cluster(const Invocation& invocation) {
    return run(invocation, "cluster", kClusterHelp, [](const Words& words) -> std::optional<Verb> {
        for (const auto& [word, verb] :
             {std::pair("status", Verb::look), {"start", Verb::start}, {"stop", Verb::stop}, {"restart", Verb::restart}})
            if (words == Words{word}) return verb;
        return std::nullopt;
    });
}

}  // namespace motet::ctl
