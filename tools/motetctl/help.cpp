#include "tools/motetctl/help.h"

#include <algorithm>
#include <cstdio>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/base/trouble.h"
#include "libs/config/schema.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/view/layout.h"
#include "tools/motetctl/view/why_run.h"

namespace motet::ctl {
namespace {

using Words = std::vector<std::string>;

constexpr std::size_t kHelpColumn = 24;

int print_text(const std::string& text) { return std::fputs(text.c_str(), stdout) < 0 || std::fflush(stdout) != 0 ? 1 : 0; }

std::string entry(const std::string& term, const std::string& about) {
    const std::string begun = "  " + term;
    if (begun.size() + 2 > kHelpColumn) return formatted("{}\n{}", begun, hanging(std::string(kHelpColumn, ' '), about));
    return hanging(begun + std::string(kHelpColumn - begun.size(), ' '), about);
}

std::vector<Option> listed_options(std::vector<Option> options) {
    std::erase_if(options, [](const Option& one) { return one.about.empty(); });
    return options;
}

std::string option_entries(const std::vector<Option>& options) {
    std::string out;
    for (const Option& one : listed_options(options)) {
        const std::string letter = one.letter == 0 ? "" : std::string{'-', one.letter, ',', ' '};
        out += entry(formatted("{}--{}{}", letter, one.name, one.value.empty() ? "" : " " + one.value), one.about);
    }
    return out;
}

// The verbs of a command; for null, the commands.
std::vector<const Command*> listed_below(const Command* parent) {
    std::vector<const Command*> out;
    for (const Command& one : commands())
        if (!one.about.empty() && (parent == nullptr ? one.name == one.last_word() : one.is_verb_of(*parent)))
            out.push_back(&one);
    return out;
}

// "node add|remove|replace|reset", or "node add NODE...".
std::string usage_of(const Command& command, const std::string& options = "") {
    std::string verbs;
    for (const Command* verb : listed_below(&command)) verbs.append(verbs.empty() ? " " : "|").append(verb->last_word());
    return command.name + verbs + options + (command.operands.empty() ? "" : " " + command.operands);
}

std::string example_of(const Command& command) {
    return formatted("  motetctl {}{}\n", command.name, command.example.empty() ? "" : " " + command.example);
}

std::string for_troff(const std::string& text) {
    std::string out;
    for (const char c : text) out.append(c == '-' ? "\\" : "").push_back(c);
    return out;
}

// The names come from a file, so only those are offered that a shell reads as they are.
Words node_names(const Invocation& invocation) {
    constexpr int kCompletionLimitMs = 500;
    const Result<Answer> status = ask(invocation.runtime_dir, "status", kCompletionLimitMs);
    const Json membership = status ? section(*status, "membership") : members_at_rest();
    Words out;
    for (const Json& member : list_of(membership, "members")) {
        const std::string name = text_of(member, "name");
        out.push_back(is_host(name) ? name : std::to_string(number_of(member, "id")));
    }
    return out;
}

Words key_names() {
    Words out;
    for (const config::Section& one : config::sections())
        if (!one.path.empty()) out.emplace_back(one.in_file);
    for (const config::Key& key : config::keys())
        if (key.name.find('<') == std::string_view::npos)
            out.push_back(std::string(key.section).append(key.section.empty() ? "" : ".").append(key.name));
    return out;
}

Words last_words_below(const Command* parent) {
    Words out;
    for (const Command* one : listed_below(parent)) out.push_back(one->last_word());
    return out;
}

Words offered(Offer offer, const Invocation& invocation, const std::string& choices = "") {
    switch (offer) {
        case Offer::nothing: return {};
        case Offer::file: return {":file"};
        case Offer::configuration: return {":configuration"};
        case Offer::directory: return {":directory"};
        case Offer::node: return node_names(invocation);
        case Offer::message: return {kTroubleNames.begin(), kTroubleNames.end()};
        case Offer::key: return key_names();
        case Offer::choices: return split(choices, '|');
        case Offer::command: return last_words_below(read_command_line(invocation.given.operands).command);
    }
    return {};
}

Words completions(Invocation typed) {
    const Words words = typed.given.operands;
    const CommandLine line = read_command_line(words);
    const Command* const command = line.command;
    typed.given = line.given;
    typed.runtime_dir = line.given.value("runtime-dir", line.before.value("runtime-dir", typed.runtime_dir));
    if (command == nullptr ? !line.before.operands.empty() : line.given.operands.size() >= command->verbatim_from)
        return {};
    std::vector<Option> options = command == nullptr ? std::vector<Option>() : listed_options(command->options);
    options.insert(options.end(), common_options().begin(), common_options().end());
    Words out;
    for (const Option& one : options) {
        out.push_back(std::string("--") + one.name);
        const bool last = !words.empty() && (words.back() == out.back() || words.back() == std::string{'-', one.letter});
        if (last && !one.value.empty()) return offered(one.offer, typed, one.value);
    }
    const bool needs_verb = command == nullptr || command->run == nullptr;
    for (std::string& word : needs_verb ? last_words_below(command) : offered(command->offer, typed))
        out.push_back(std::move(word));
    return out;
}

// One screen, which begins with what somebody on call needs.
std::string first_page() {
    const Words first{"status", "cluster status", "why", "explain", "report"};
    std::string out = "Usage: motetctl [OPTION]... COMMAND\nWhen something is wrong:\n";
    for (const std::string& name : first) {
        const Command& command = *std::ranges::find(commands(), name, &Command::name);
        out += entry(usage_of(command), command.about);
    }
    std::map<Group, Words> groups;
    for (const Command* one : listed_below(nullptr))
        if (std::ranges::count(first, one->name) == 0) groups[one->group].push_back(one->name);
    return out + "\nMore commands; `motetctl help COMMAND` describes each:\n" +
           entry("to look closer", joined(groups[Group::viewing])) +
           entry("to change a cluster", joined(groups[Group::changing])) +
           entry("for applications", joined(groups[Group::services])) + "\nOptions:\n" + option_entries(common_options()) +
           "Exit codes: 0 done, 1 no answer, nothing there, or refused, 2 bad usage.\n";
}

}  // namespace

std::string help_page(const Command* command) {
    if (command != nullptr && command->about.empty()) command = nullptr;
    if (command == nullptr) return first_page();
    std::string below, examples;
    for (const Command* one : listed_below(command)) {
        below += entry(usage_of(*one), one->about);
        examples += example_of(*one);
    }
    std::string about = command->about + ".";
    about[0] = static_cast<char>(std::toupper(about[0]));
    std::string out = formatted("Usage: motetctl {}\n{}", usage_of(*command, " [OPTION]..."), hanging("", about));
    if (!command->details.empty()) out += "\n" + hanging("", command->details);
    if (!below.empty())
        return out + formatted("\n{}\nExamples:\n{}\nmotetctl help {} VERB shows the options of a verb.\n", below, examples,
                               command->name);
    if (const std::string options = option_entries(command->options); !options.empty()) out += "\nOptions:\n" + options;
    return out +
           formatted("\nExample:\n{}\nmotetctl help shows the options that all commands have.\n", example_of(*command));
}

int run_help(const Invocation& invocation) {
    const CommandLine topic = read_command_line(invocation.given.operands);
    const Words& rest = topic.command == nullptr ? invocation.given.operands : topic.given.operands;
    if (rest.empty()) return print_text(help_page(topic.command));
    return bad_usage({.command = topic.command == nullptr ? "" : topic.command->name, .runtime_dir = {}},
                     rest[0] + ": no such command");
}

int run_synopsis(const Invocation&) {
    std::string out;
    for (const Command& command : commands()) {
        if (command.about.empty() || command.run == nullptr) continue;
        out += formatted(".TP\n.B motetctl {}\n{}\n", for_troff(usage_of(command)), for_troff(command.about));
        std::string options;
        for (const Option& one : listed_options(command.options)) options.append(" --").append(one.name);
        if (!options.empty()) out += formatted(".br\nOptions:{}\n", for_troff(options));
    }
    return print_text(out);
}

int run_completion(const Invocation& invocation) {
    std::string out;
    for (const std::string& word : completions(invocation)) out.append(word).append("\n");
    return print_text(out);
}

}  // namespace motet::ctl
