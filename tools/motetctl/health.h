// Whether all is well on a node, from the answer to "status".
#pragma once
#include <string>
#include <vector>

#include "libs/metrics/health.h"
#include "tools/motetctl/fields.h"

namespace motet::ctl {

using metrics::Health;

struct Diagnosis {
    Health health = Health::good;
    std::vector<std::string> troubles;  // what somebody should look at, the worst first
    std::string summary;                // where there are none

    Json as_json() const;
    std::string line() const;
};

// Critical: the node does not serve, or has no quorum. Warning: it serves, with less reserve than it should have.
Diagnosis diagnose(const Answer& answer);

}  // namespace motet::ctl
