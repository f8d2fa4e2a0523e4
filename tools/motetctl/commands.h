// The commands of motetctl. Its help, its completion and the synopsis of its manual page are printed from this one table.
#pragma once
#include <string>
#include <string_view>

#include "tools/motetctl/invocation.h"

namespace motet::ctl {

struct Command {
    std::string_view name;
    int (*run)(const Invocation&);  // null: it reads the whole command line itself
    std::string_view operands;
    std::string_view about;         // empty: it is for programs, and is listed nowhere
    std::string_view words = {};    // what may follow its name first
    std::string_view options = {};  // its own
    bool helps = false;             // it has a --help of its own
};

const Command* find_command(std::string_view name);
std::string help();

int run_report(const Invocation& invocation);

}  // namespace motet::ctl
