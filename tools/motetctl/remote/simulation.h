// What Pacemaker's own scheduler makes of a CIB. The cluster notices nothing of it.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/pacemaker_xml.h"
#include "tools/motetctl/remote/fencing.h"

namespace motet::ctl::pacemaker {

// For each CIB the status after its next transition, in which every action and every fencing succeeds. They run side by
// side.
std::vector<Result<change::Managed>> outcomes_of(const std::vector<Result<std::string>>& cibs, std::chrono::seconds limit);

// Fills in `given_up`, and leaves in `failed_devices` only those that Pacemaker has given up too.
void find_given_up(change::Managed& now, std::chrono::seconds limit);

// Which fencers have each device although it does not run on their node. `xml` is the text of `cib`.
Result<AllowedNodes> nodes_allowed_for_devices(const Result<std::string>& xml, const Cib& cib, std::chrono::seconds limit);

// The fence devices for this node that no other node may use, although all are online.
std::set<std::string> devices_tied_to(NodeId node, const Cib& cib, const change::Managed& now, std::size_t nodes,
                                      std::chrono::seconds limit);

}  // namespace motet::ctl::pacemaker
