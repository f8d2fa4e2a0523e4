#include "tools/motetctl/change/commands.h"

#include <unistd.h>

#include <filesystem>

#include "libs/base/format.h"
#include "libs/base/text.h"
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
        const std::string next = advice.empty() ? "" : " To go on:\n  " + joined(advice, "\nor\n  ");
        std::fprintf(stderr, "motetctl %s: %s\n%s%s\n", command_.c_str(), printable_lines(verdict.error).c_str(),
                     kLast.at(kind), printable_lines(next).c_str());
    }
    return verdict.error.empty() ? 0 : 1;
}

int refuse(const Invocation& invocation, const std::string& command, const std::string& why) {
    return Terminal(nullptr, command, invocation.json).end({Verdict::Kind::refused, why});
}

}  // namespace

int tell_outcome(const Invocation& invocation, const Verdict& verdict, const std::string& done) {
    Terminal terminal(nullptr, invocation.command, invocation.json);
    if (!done.empty()) terminal.say(change::Console::List::done, done);
    return terminal.end(verdict);
}

int run_change_command(const Invocation& invocation, Verb verb) {
    const std::string& command = invocation.command;
    const Arguments& given = invocation.given;
    const Words& words = given.operands;
    // A --dry-run behind -- must not be taken for a node, while the other nodes are really changed.
    for (const std::string& word : words)
        if (word.starts_with("--")) return bad_usage(invocation, word + ": options have to stand before --");
    Request request{.verb = verb, .words = words, .dry_run = given.has("dry-run"), .restart = given.has("restart")};
    for (std::size_t risk = 0; risk < change::kRiskOptions.size(); ++risk)
        if (given.has("force") || given.has(change::kRiskOptions.at(risk)))
            request.allowed.insert(static_cast<change::Risk>(risk));
    if (verb == Verb::apply && !words.empty()) {
        const Result<std::string> text = read_file(words[0]);
        if (!text || text->empty()) return refuse(invocation, command, text ? words[0] + " is empty" : text.error().text);
        std::error_code ignored;
        request.text = *text;
        request.words = {std::filesystem::absolute(words[0], ignored)};
    }
    if (verb == Verb::witness && !words.empty()) {
        if (!is_host(words[0])) return bad_usage(invocation, words[0] + " is neither a host name nor an address");
        request.witness = words[0];
        request.witness_port = given.value("port", "");
        request.prefer = given.value("prefer", "");
        for (const char* option : {"port", "prefer"})
            if (given.has(option)) request.words.push_back(formatted("--{}={}", option, given.value(option, "")));
    }
    if (request.of_one_node() && !words.empty()) request.node = words[0];
    if (given.has("run") && given.value("run").empty()) return bad_usage(invocation, "--run needs a command");
    request.run = given.value("run");
    request.reboot = given.has("reboot");
    if (given.has("run")) request.words.push_back("--run=" + request.run);
    if (request.reboot) request.words.emplace_back("--reboot");
    for (std::size_t i = 0; i < words.size() && (verb == Verb::add || verb == Verb::remove || verb == Verb::replace); ++i) {
        if (verb == Verb::remove || (verb == Verb::replace && i == 0)) {
            request.leaving.push_back(words[i]);
        } else if (const Result<config::NewNode> node = node_with_address(words[i])) {
            request.coming.push_back(*node);
        } else {
            (void)refuse(invocation, command, node.error().text);
            return kUsage;
        }
    }
    const std::size_t blank = command.find(' ');
    if (blank != std::string::npos) request.words.insert(request.words.begin(), command.substr(blank + 1));
    request.words.insert(request.words.begin(), command.substr(0, blank));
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
    const Words used = here.seen.witness_key.empty() ? keys_used_at_rest(files, file.self) : Words{here.seen.witness_key};
    const Result<std::string> line =
        file.settings && change::has_witness(*file.settings) ? witness_key(files, used) : Error{fault};
    if (!line) return refuse(invocation, "witness key", line.error().text);
    const std::string text =
        invocation.json ? dumped({{"schema", kSchema}, {"command", "witness key"}, {"line", *line}}) + "\n" : *line;
    return std::fputs(text.c_str(), stdout) >= 0 && std::fflush(stdout) == 0 ? 0 : 1;
}

int run_change(const Invocation& invocation, const std::string& command, Request request) {
    const Result<std::string> random = new_key();
    if (!random) return refuse(invocation, command, random.error().text);
    request.random = *random;
    request.by_sudo = person() != 0;
    Sessions sessions(invocation, true, joined(request.with_options(), " ") + (request.dry_run ? " --dry-run" : ""));
    Terminal terminal(&sessions, command, invocation.json);
    return terminal.end(change::carry_out(sessions, terminal, std::move(request)));
}

}  // namespace motet::ctl
