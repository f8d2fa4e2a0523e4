// motetctl agent: the part of a command that is done on one node. It answers each line of its input (messages.h) with one,
// and ends with that input. The orders are the actions of change/actions.h.
#pragma once
#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/invocation.h"

namespace motet::ctl {

inline constexpr std::chrono::seconds kAgentIdleLimit{60};  // without a line, be it empty
inline constexpr std::chrono::seconds kServiceLimit{1900};  // Pacemaker's unit has 30 minutes to stop its resources
inline constexpr std::chrono::seconds kCommandLimit{3600};  // of a patch night, on one node

int run_agent(const Invocation& invocation);
// Serves the orders of one connection. `invocation` has to outlive it.
std::function<change::Reply(const change::Action&)> make_agent(const Invocation& invocation);

// The files of this node's part of a report, by name.
std::map<std::string, std::string> collect_report(const Invocation& invocation, const std::string& config_file);
// One such file of another node, without what this release keeps back.
std::string censored_again(const std::string& name, const std::string& part);

}  // namespace motet::ctl
