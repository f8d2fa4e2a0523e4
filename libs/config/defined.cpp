#include "libs/config/defined.h"

#include <algorithm>
#include <utility>

#include "libs/config/key_access.h"
#include "libs/config/schema.h"

namespace motet::config {
namespace {

// Beside the schema's keys: how the names of statuses and commands begin and end.
constexpr std::pair<std::string_view, std::string_view> kOtherNames[] = {
    {"config.reload_", "_message"},
    {"config.reload_", "_status"},
    {"nodelist.local_", "_pos"},
    {"resources.process.", ".instance"},
    {"resources.process.", ".last_failure"},
    {"resources.process.", ".last_updated"},
    {"resources.process.", ".name"},
    {"resources.process.", ".pid"},
    {"resources.process.", ".restarts"},
    {"resources.process.", ".supervision"},
    {"resources.process.", ".poll_period"},
    {"resources.process.", ".recovery"},
    {"resources.process.", ".state"},
    {"resources.system.", ".current"},
    {"resources.system.", ".last_updated"},
    {"resources.system.", ".state"},
    {"runtime.members.", ".config_version"},
    {"runtime.members.", ".ip"},
    {"runtime.members.", ".join_count"},
    {"runtime.members.", ".status"},
    {"runtime.votequorum.", ".atb_type"},
    {"runtime.votequorum.", ".qdevice_can_operate"},
    {"runtime.votequorum.", ".two_node"},
    {"runtime.votequorum.", ".wait_for_all_status"},
    {"runtime.votequorum.", "_barrier"},
    {"runtime.votequorum.", "_node_id"},
};

}  // namespace

bool defines(std::string_view flat) {
    if (const Key* row = find_key(flat)) return !row->name.starts_with("exec_");
    const auto is_it = [flat](const auto& name) { return flat.starts_with(name.first) && flat.ends_with(name.second); };
    if (std::ranges::any_of(kOtherNames, is_it) || role_to_write(flat) == Role::admin) return true;
    // In a section of the file, a foreign key may be read-only too.
    return !is_section(flat.substr(0, flat.find('.'))) && is_read_only(flat);
}

}  // namespace motet::config
