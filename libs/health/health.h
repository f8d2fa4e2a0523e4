// Whether all is well on a node, from what its processes have published. motet-admin and motetctl both ask here.
#pragma once
#include <map>
#include <string>
#include <vector>

#include "libs/health/pages.h"

namespace motet::health {

// Proxmox VE's watchdog resets a node after 60 s, and its manager needs the rest to renew its locks.
inline constexpr std::int64_t kPmxcfsTimeoutMs = 45'000;

using Health = Gravity;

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

// The fields that status::Warnings writes.
Json trouble_fields(const Troubles& troubles);

// The group in which Pacemaker's controllers meet; nothing if none runs in the ring.
std::optional<status::Cpg::Group> controllers_in(const Answer& answer);

Diagnosis diagnose(const Answer& answer);

}  // namespace motet::health
