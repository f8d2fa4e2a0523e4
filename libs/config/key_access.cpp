#include "libs/config/key_access.h"

#include <algorithm>
#include <span>

#include "libs/config/schema.h"

namespace motet::config {
namespace {

// The rights to the keys of the schema stand in their rows. These lists are for the other names in cmap. A * stands for any
// text.
constexpr std::string_view kReadOnlyNames[] = {
    "config.reload_in_progress",
    "config.totemconfig_reload_in_progress",
    "internal_configuration.*",
    "logging*.logfile",
    "logging*.to_file",
    "logging*.to_logfile",
    "nodelist.*",
    "quorum.device.heuristics.exec_*",
    "runtime.config.*",
    "runtime.services.*",
    "runtime.totem.*",
    "runtime.votequorum.this_node_id",  // with Corosync it can be overwritten, which breaks corosync-quorumtool
    "system.*",
    "uidgid.config.*",
};
constexpr std::string_view kNamesForAdmins[] = {
    "cfg.shutdown_timeout",
    "logging.logger_subsys.*.debug",
    "logging.logger_subsys.*.subsys",
    "quorum.cancel_wait_for_all",
    "runtime.blackbox.dump_flight_data",
    "runtime.blackbox.dump_state",
    "runtime.force_gather",
    "stats.clear.*",
    "uidgid.gid.*",
    "uidgid.uid.*",
};

// The node's own, beside the sections of the configuration.
constexpr std::string_view kOwnSections[] = {"cfg", "config", "internal_configuration", "motet", "runtime", "stats"};

bool matches(std::string_view pattern, std::string_view text) {
    const std::size_t star = pattern.find('*');
    if (star == std::string_view::npos) return pattern == text;
    return text.size() + 1 >= pattern.size() && text.starts_with(pattern.substr(0, star)) &&
           text.ends_with(pattern.substr(star + 1));
}

bool is_the_nodes(std::string_view key) {
    if (key.starts_with("resources.process.")) return false;  // libsam shows its applications there
    const std::size_t dot = key.find('.');
    if (dot == std::string_view::npos) return find_key("", key) != nullptr;
    const std::string_view section = key.substr(0, dot);
    return is_section(section) || std::ranges::count(kOwnSections, section) != 0;
}

// Of one of the node's own keys.
bool has(std::string_view key, Trait trait, std::span<const std::string_view> other_names) {
    const Key* row = find_key(key);
    return (row != nullptr && row->has(trait)) ||
           std::ranges::any_of(other_names, [key](std::string_view pattern) { return matches(pattern, key); });
}

}  // namespace

bool is_read_only(std::string_view flat) { return is_the_nodes(flat) && has(flat, kReadOnly, kReadOnlyNames); }

bool may_take_effect_from_client(std::string_view key) {
    const Key* known = find_key(key);
    return known != nullptr && !is_read_only(key) && (known->type != Type::text || known->has(kHarmless));
}

Role role_to_write(std::string_view key) {
    if (!is_the_nodes(key)) return Role::member;
    return has(key, kForAdmins, kNamesForAdmins) ? Role::admin : Role::root;
}

}  // namespace motet::config
