// The commands of motetctl. This one table decides how a command line is read, and the help, the shell's completion and
// the synopsis of the manual page are printed from it.
#pragma once
#include <string>
#include <vector>

#include "tools/motetctl/invocation.h"

namespace motet::ctl {

enum class Group : std::uint8_t { viewing, changing, services, own };

struct Command {
    std::string name;               // "status", "node" or "node add"
    int (*run)(const Invocation&);  // null: one of its verbs has to follow
    std::string operands = {};      // as the help shows them: brackets make one optional, and dots repeat it
    std::string about = {};         // empty: it is for programs, and is listed nowhere
    std::string example = {};       // behind its name
    std::string details = {};
    std::vector<Option> options = {};
    Offer offer = Offer::nothing;          // for its operands
    std::size_t verbatim_from = SIZE_MAX;  // this operand is a program, and the words behind it are not ours
    bool counts_operands = false;          // it does that itself
    int usage_status = 2;
    bool dashed_operands = false;  // the operands of its verbs may begin with a dash
    Group group = Group::own;

    bool is_verb_of(const Command& other) const { return name.starts_with(other.name + " "); }
    std::string last_word() const { return name.substr(name.rfind(' ') + 1); }
};

const std::vector<Command>& commands();
const std::vector<Option>& common_options();

struct CommandLine {
    const Command* command = nullptr;  // as far as the words name one; without one they are all in `before`
    Arguments before, given;           // before the command's name, and behind it without its verb
};
// `words`: behind "motetctl".
CommandLine read_command_line(const std::vector<std::string>& words);

int run_report(const Invocation& invocation);

}  // namespace motet::ctl
