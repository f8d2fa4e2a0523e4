// Orders and replies as lines of JSON. Texts and keys are hexadecimal, as JSON holds only UTF-8. Nodes are upgraded one
// by one, so a field keeps its name and meaning.
#pragma once
#include "tools/motetctl/change/agents.h"

namespace motet::ctl {

std::string line_of(change::Action action);
std::string line_of(const change::Reply& reply);
std::optional<change::Action> action_in(const std::string& line);
// Login scripts may have printed something in front of it.
std::optional<change::Reply> reply_in(const std::string& line);

}  // namespace motet::ctl
