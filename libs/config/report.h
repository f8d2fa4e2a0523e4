// What motet-config tells the supervisor beside a snapshot, so that root needs neither the schema nor its rules.
#pragma once
#include <cstdint>
#include <string>
#include <vector>

#include "libs/base/fields.h"
#include "libs/base/time.h"

namespace motet::config {

struct Report {
    std::uint32_t node_id = 0;  // of this machine; at a start only
    std::string node_name;
    Duration patience{};  // token + consensus
    bool needs_key = false;
    bool encryption_changed = false, moved = false;  // as in changes.h, from the running configuration
    std::vector<std::string> changes;                // for people
    std::vector<std::string> waiting;                // keys that need a restart
    std::vector<std::string> warnings, audited;      // the second as in audited_changes.h
    MOTET_FIELDS(node_id, node_name, patience, needs_key, encryption_changed, moved, changes, waiting, warnings, audited)
};

}  // namespace motet::config
