// The supervisor's page; motetctl-json(5) explains the fields.
#pragma once
#include <cstdint>

#include "libs/status/fields.h"

namespace motet::status {

struct Child {
    std::string name, state, last_exit;
    std::int64_t pid = 0, uptime_ms = 0, restarts = 0;
    std::optional<std::uint64_t> clients;
    MOTET_FIELDS(name, pid, state, uptime_ms, restarts, last_exit, clients)
};

struct Supervisor {
    std::string version, node_name, config, runtime_dir, state_dir, key_file, key_fingerprint, last_reload;
    std::int64_t pid = 0, uptime_ms = 0, node = 0;
    std::uint64_t config_version = 0, refused_clients = 0, reloads = 0;
    std::optional<std::string> audit_incomplete, held_mounts, ignored_config, key_exposed, missing_file, pmxcfs, replaced,
        unfinished_change, unused_key, changed_file;
    std::optional<bool> file_changed, key_changed, may_hold_mounts;
    bool stopping = false;
    std::vector<std::string> last_changes, objections, unenforced, restart_needed_for;
    std::vector<std::uint32_t> granted_users, granted_groups;
    std::vector<Child> children;
    MOTET_FIELDS(version, pid, uptime_ms, node, node_name, config, runtime_dir, state_dir, audit_incomplete, file_changed,
                 held_mounts, ignored_config, key_changed, key_exposed, missing_file, pmxcfs, replaced, unfinished_change,
                 unused_key, changed_file, key_file, key_fingerprint, config_version, last_changes, objections, stopping,
                 refused_clients, granted_users, granted_groups, may_hold_mounts, unenforced, restart_needed_for, reloads,
                 last_reload, children)
};

}  // namespace motet::status
