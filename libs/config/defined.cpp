#include "libs/config/defined.h"

#include <algorithm>

#include "libs/base/text.h"
#include "libs/config/schema.h"

namespace motet::config {
namespace {

// Beside the schema's keys. Between two dots, # is a number, and | parts the words that may stand there.
constexpr std::string_view kOtherNames[] = {
    "cfg.shutdown_timeout",
    "config.reload_error_message|reload_in_progress|reload_status|totemconfig_reload_in_progress",
    "internal_configuration.service.#.name|ver",
    "nodelist.local_node_pos",
    "quorum.cancel_wait_for_all",
    "resources.process.#.instance|last_failure|last_updated|name|pid|poll_period|recovery|restarts|state|supervision",
    "resources.system.load_15min|memory_used.current|last_updated|poll_period|state",
    "runtime.blackbox.dump_flight_data|dump_state",
    "runtime.force_gather",
    "runtime.members.#.config_version|ip|join_count|status",
    "runtime.services.cfg|cmap|cpg|mon|pload|quorum|votequorum|wd.#.rx|tx",
    "runtime.services.cfg|cmap|cpg|mon|pload|quorum|votequorum|wd.service_id",
    "runtime.votequorum.atb_type|ev_barrier|ev_tracking_barrier|highest_node_id|lowest_node_id",
    "runtime.votequorum.qdevice_can_operate|this_node_id|two_node|wait_for_all_status",
    "uidgid.gid|uid.#",
};

bool fits(const std::string& pattern, const std::string& word) {
    if (pattern == "#") return !word.empty() && word.find_first_not_of("0123456789") == std::string::npos;
    return std::ranges::contains(split(pattern, '|'), word);
}

}  // namespace

bool defines(std::string_view flat) {
    constexpr std::string_view kInForce = "runtime.config.";
    if (const Key* row = find_key(flat.starts_with(kInForce) ? flat.substr(kInForce.size()) : flat))
        return !row->name.starts_with("exec_");
    const std::vector<std::string> words = split(flat, '.');
    return std::ranges::any_of(kOtherNames, [&](std::string_view name) {
        return name.starts_with(flat.substr(0, flat.find('.'))) && std::ranges::equal(split(name, '.'), words, fits);
    });
}

}  // namespace motet::config
