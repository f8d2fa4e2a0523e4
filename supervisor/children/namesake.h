// The process called "corosync". `pcs cluster kill`, crm_report, monitors and fencing tests find the engine by that name,
// and the supervisor keeps its own. So motet-namesake runs under it and does nothing, and a signal that ends it ends the
// node as it would end Corosync.
#pragma once
#include "supervisor/children/spawn.h"
#include "supervisor/node.h"

namespace motet::supervisor {

class Namesake {
public:
    void start(Node& node);
    // A successor of the supervisor starts its own.
    void stop();
    Ended on_ready();

private:
    Process process_;
};

}  // namespace motet::supervisor
