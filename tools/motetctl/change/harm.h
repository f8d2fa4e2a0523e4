// Whether a command has left the cluster worse: the same observation before and after, for all commands. Pure.
#pragma once
#include "tools/motetctl/change/survey.h"

namespace motet::change {

struct Harm {
    Words to_ring;                 // quorum, members, links, and the vote of a witness or a device
    Words to_services;             // Pacemaker's nodes, its rest, instances and primaries
    bool pacemaker_works = false;  // it is in the middle of its actions, so that time may mend the second

    Words all() const;
};

struct Allowance {
    bool loss_of_quorum = false, fencing = false, any_resource = false;
    Words resources = {};
};

// That of the members, if their Pacemaker has one that can be compared with a later one.
const Managed* status_before(const Survey& survey);

// Both surveys have the same machines, and are examined. `staying`: those that were to go on as the nodes they are.
Harm harm_between(const Survey& before, const Survey& after, const Indexes& staying, const Allowance& allowed);

}  // namespace motet::change
