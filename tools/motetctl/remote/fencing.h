// What this machine knows about which nodes Pacemaker's devices serve.
#pragma once
#include "tools/motetctl/change/agents.h"
#include "tools/motetctl/pacemaker_xml.h"

namespace motet::ctl::pacemaker {

// Whether Pacemaker would need a device to fence a node. A CIB that is not complete cannot show that it would not.
bool needs_devices(const Cib& cib);

bool is_fencing_off(const Cib& cib);
// Whether Pacemaker takes that node for reset by sbd when some time has passed.
bool has_watchdog(const Cib& cib, const std::string& node);

struct FenceDevice {
    std::string id;
    change::Words targets;  // empty: its agent is asked
    bool serves_all;
    bool lists(const std::string& node) const;
    bool may_serve(const std::string& node) const { return targets.empty() || lists(node); }
};
std::vector<FenceDevice> devices_in(const Cib& cib);
// The devices of each fencing level of that node.
std::vector<change::Words> levels_of(const Cib& cib, const std::string& name);
// Each way to fence that node, with all the devices that it needs. `able`: those that can fence the node.
std::vector<change::Words> ways_to_fence(const Cib& cib, const std::string& node, const change::Words& able);

// The devices that Pacemaker has given up, and those that cannot fence one node because no other node may use them.
struct Unfit {
    std::set<std::string> failed;
    std::string node;
    std::set<std::string> tied;
};

// A node is left out if the CIB is complete and the fencer does not answer before `limit` has passed.
std::map<std::string, change::Fencers> fencers_of(const change::Words& nodes, const Cib& cib, const Unfit& unfit,
                                                  std::chrono::seconds limit);

}  // namespace motet::ctl::pacemaker
