// The options that systemd gives the engine from the files of its unit, read as systemd and the engine read them. Pure.
#pragma once
#include <map>
#include <string>
#include <string_view>

namespace motet::ctl {

// The variables of such a file, which replace those that are there.
void add_variables(std::string_view file, std::map<std::string, std::string>& variables);

struct UnitOptions {
    std::string config, node, state_dir;
};
// Of the value of a variable that stands in the unit's command.
UnitOptions unit_options(std::string_view value);

}  // namespace motet::ctl
