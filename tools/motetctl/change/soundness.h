// What a sound node is: for the end of a command, for cluster status and for Health. Pure.
#pragma once
#include "libs/base/trouble.h"
#include "tools/motetctl/change/agents.h"

namespace motet::change {

struct Flaw {
    enum class Kind : std::uint8_t { files, stopped, disabled, fencing, pacemaker, loop, device } kind;
    TroubleName name;  // none for what only a command expects
    std::string text;
};

using Sights = std::vector<const Seen*>;

// `cluster`: all of its nodes that were looked at, this one too. Whether a unit runs or is enabled is the administrator's
// choice, so only a command expects anything of that.
std::vector<Flaw> flaws_of(const Seen& node, const Sights& cluster, const State& expected = {});

// What is wrong with its Pacemaker, unless an ordinary start or election is under way.
Troubles stalls_of(const Seen& node);
// What Pacemaker calls a node at its start.
std::string pacemaker_name(const Node& node, const std::string& host_name);
// Empty unless a running Pacemaker has another name for it.
std::string about_other_name(const Seen& node);
std::string about_given_up(const Managed& managed);
std::string about_unclean(const std::string& name);
// The program that takes a node out of the CIB of a Pacemaker that does not run.
Words removal_from_stored_cib(const std::string& name);

// False only if Pacemaker would need to, and no device is left that might.
bool can_be_fenced(const std::string& name, const Sights& cluster);

// Whether corosync-qdevice serves this configuration.
bool has_arbiter(const Settings& settings);
// The keys of which the device that runs there has another value than `settings`.
Words stale_device_keys(const Seen& node, const Settings& settings);

}  // namespace motet::change
