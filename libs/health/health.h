// Whether all is well on a node, from what its processes have published. motet-admin and motetctl both ask here.
#pragma once
#include <string>
#include <vector>

#include "libs/base/trouble.h"
#include "libs/health/fields.h"

namespace motet::health {

// The exit statuses of a monitoring plug-in.
enum class Health : std::uint8_t { good = 0, warning = 1, critical = 2, unknown = 3 };

struct Diagnosis {
    Health health = Health::good;
    Troubles troubles;    // what somebody should look at, the worst first
    std::string summary;  // where there are none

    Json as_json() const;
    std::string line() const;
};

// The fields that write_troubles() makes.
Troubles troubles_in(const Json& object);
Json trouble_fields(const Troubles& troubles);

// Critical: the node does not serve, or has no quorum. Warning: it serves, with less reserve than it should have.
Diagnosis diagnose(const Answer& answer);

}  // namespace motet::health
