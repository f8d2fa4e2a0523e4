// What this machine knows about which nodes Pacemaker's devices serve.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/pacemaker_xml.h"

namespace motet::ctl::pacemaker {

// Whether Pacemaker would need a device to fence a node. A CIB that is not complete cannot show that it would not.
bool needs_devices(const Cib& cib);

struct FenceDevice {
    std::string id;
    change::Words targets;  // empty: its agent is asked
    bool serves_all;
};
std::vector<FenceDevice> devices_in(const Cib& cib);

// A node is left out if the CIB is complete and the fencer does not answer before `limit` has passed.
std::map<std::string, change::Fencers> fencers_of(const change::Words& nodes, const Cib& cib, std::chrono::seconds limit);

}  // namespace motet::ctl::pacemaker
