// Whether all is well on a node, from what its processes have published. motet-admin and motetctl both ask here.
#pragma once
#include <map>
#include <string>
#include <vector>

#include "libs/base/trouble.h"
#include "libs/health/fields.h"

namespace motet::health {

// Proxmox VE's watchdog resets a node after 60 s, and its manager needs the rest to renew its locks.
inline constexpr std::int64_t kPmxcfsTimeoutMs = 45'000;

// The exit statuses of a monitoring plug-in.
enum class Health : std::uint8_t { good = 0, warning = 1, critical = 2, unknown = 3 };

struct Diagnosis {
    Health health = Health::good;
    Troubles troubles;    // what somebody should look at, the worst first
    std::string summary;  // where there are none
    // What this view could not look at, which is no warning: "pacemaker" or "device", and a phrase that says why.
    std::map<std::string, std::string> unseen = {};

    Json as_json() const;
    std::string line() const;
    // Empty if it has seen everything.
    std::string unseen_text() const;
};

// The fields that write_troubles() makes.
Troubles troubles_in(const Json& object);
Json trouble_fields(const Troubles& troubles);

// The group in which Pacemaker's controllers meet, from the status of cpg; null if none runs in the ring.
Json controllers_in(const Json& cpg);

// Critical: the node does not serve, has no quorum, or its services wait for a fencing. Warning: it serves, with less
// reserve than it should have.
Health gravity_of(TroubleName name);
Diagnosis diagnose(const Answer& answer);

}  // namespace motet::health
