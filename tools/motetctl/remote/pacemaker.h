// Pacemaker on this machine, through its own tools.
#pragma once
#include "libs/base/result.h"
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/pacemaker_xml.h"

namespace motet::ctl::pacemaker {

inline constexpr const char* kCibFolder = "/var/lib/pacemaker/cib";

void look(change::Seen& seen);
// The stored CIB, or that of the running Pacemaker if the file cannot be read. It is not complete if no answer comes.
Result<Cib> current_cib(const change::Seen& seen, std::chrono::seconds limit);
void look_at_cib(change::Seen& seen, const Result<Cib>& cib);
// Adds the remote nodes whose connection is deleted, and which a running Pacemaker still knows.
void look_at_former_remotes(change::Seen& seen);
// The instances and primaries, without fence devices, that would run nowhere if these nodes stopped. If they `return_soon`,
// what is not managed just goes on.
Result<change::Words> stranded(const change::Words& nodes, bool return_soon, change::Words& going_on, change::Words& moves);
// Why the orderly shutdown of these nodes would hang, or leave resources stopped; "" also if Pacemaker cannot tell.
std::string obstacle_to_stop(const change::Words& nodes, bool all);
// False in maintenance mode, and while the resource of dlm_controld is not managed.
bool may_end_dlm(NodeId node);
// For nodes that stop together: the last to ask for its shutdown would get the resources of the others.
void stand_by(const change::Words& ids);
// After that. It fails if a stop has failed, or if Pacemaker makes no progress.
Status await_stops(const change::Words& ids);
// For a node that stops alone. If a resource then runs nowhere, the node takes its resources back, and this fails.
Status hand_over(NodeId node);
// After such a stop was interrupted.
void end_standby();
// Waits until this node is online; with `idle` also until nothing is left to do.
Status settle(bool idle);
// The nodes that are kept, as they may still run resources. `stopped`: no Pacemaker runs.
Result<change::Words> forget(const change::Words& nodes, bool stopped);

}  // namespace motet::ctl::pacemaker
