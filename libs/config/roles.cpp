#include "libs/config/roles.h"

#include <algorithm>
#include <charconv>

#include "libs/config/schema.h"

namespace motet::config {
namespace {

constexpr std::string_view kUsers = "uidgid.config.uid.", kGroups = "uidgid.config.gid.";

// Nothing here restarts the machine, bears on its watchdog, runs a command, weakens the protection of a link or takes lines
// out of the log. A * stands for any text.
constexpr std::string_view kForAdmins[] = {
    "cfg.shutdown_timeout",
    "logging.debug",
    "logging.fileline",
    "logging.function_name",
    "logging.logger_subsys.*.debug",
    "logging.logger_subsys.*.subsys",
    "quorum.cancel_wait_for_all",
    "quorum.device.heuristics.interval",
    "quorum.device.heuristics.sync_timeout",
    "quorum.device.heuristics.timeout",
    "quorum.device.master_wins",
    "quorum.device.model",
    "quorum.device.net.algorithm",
    "quorum.device.net.connect_timeout",
    "quorum.device.net.keep_active_partition_tie_breaker",
    "quorum.device.net.tie_breaker",
    "quorum.device.sync_timeout",
    "quorum.device.timeout",
    "quorum.device.votes",
    "quorum.expected_votes",
    "quorum.two_node",
    "quorum.votes",
    "runtime.blackbox.dump_flight_data",
    "runtime.blackbox.dump_state",
    "runtime.force_gather",
    "stats.clear.*",
    "totem.cancel_token_hold_on_retransmit",
    "totem.config_version",
    "totem.consensus",
    "totem.downcheck",
    "totem.fail_recv_const",
    "totem.heartbeat_failures_allowed",
    "totem.hold",
    "totem.join",
    "totem.knet_mtu",
    "totem.knet_pmtud_interval",
    "totem.max_messages",
    "totem.max_network_delay",
    "totem.merge",
    "totem.miss_count_const",
    "totem.send_join",
    "totem.seqno_unchanged_const",
    "totem.token",
    "totem.token_coefficient",
    "totem.token_retransmit",
    "totem.token_retransmits_before_loss_const",
    "totem.token_warning",
    "totem.window_size",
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

std::string as_list(const Rights::Words& words) {
    std::string list;
    for (const std::string& word : words) list += (list.empty() ? "" : " ") + word;
    return list;
}

}  // namespace

std::string_view name(Role role) {
    switch (role) {
        case Role::read: return "read";
        case Role::member: return "member";
        case Role::admin: return "admin";
        case Role::root: return "root";
        case Role::none: break;
    }
    return "none";
}

std::optional<Role> role_of_item(std::string_view word) {
    for (const Role role : {Role::read, Role::member, Role::admin})
        if (word == name(role)) return role;
    return std::nullopt;
}

Rights::Words words_in(std::string_view list) {
    Rights::Words words;
    while (!list.empty()) {
        const std::size_t end = std::min(list.find_first_of(" ,"), list.size());
        if (end > 0) words.emplace(list.substr(0, end));
        list.remove_prefix(std::min(end + 1, list.size()));
    }
    return words;
}

bool Rights::may_join(std::string_view group) const {
    if (role != Role::member) return role > Role::member;
    return std::ranges::any_of(cpg_groups, [group](std::string_view listed) {
        if (listed == "motet-locks" && group.starts_with("motet-locks/")) return true;  // each lock has groups of its own
        return listed.ends_with('*') ? group.starts_with(listed.substr(0, listed.size() - 1)) : group == listed;
    });
}

bool Rights::lists_key(std::string_view key) const {
    if (role != Role::member) return role > Role::member;
    return std::ranges::any_of(cmap_prefixes, [key](const std::string& prefix) { return key.starts_with(prefix); });
}

bool Rights::includes(const Rights& other) const {
    return role >= other.role &&
           std::ranges::all_of(other.cpg_groups, [this](const std::string& group) { return may_join(group); }) &&
           std::ranges::all_of(other.cmap_prefixes, [this](const std::string& prefix) { return lists_key(prefix); });
}

void Rights::add(const Rights& other) {
    role = std::max(role, other.role);
    cpg_groups.insert(other.cpg_groups.begin(), other.cpg_groups.end());
    cmap_prefixes.insert(other.cmap_prefixes.begin(), other.cmap_prefixes.end());
}

Roles::Roles(const Snapshot& snapshot) {
    for (const auto& [key, value] : snapshot.entries()) {
        if (!key.starts_with(kUsers) && !key.starts_with(kGroups)) continue;
        const char* const last = key.data() + key.size();
        std::uint32_t id = 0;
        const auto [end, problem] = std::from_chars(key.data() + kUsers.size(), last, id);
        if (problem != std::errc{}) continue;
        const Of which = key.starts_with(kUsers) ? Of::user : Of::group;
        if (end == last && snapshot.flag(key, false)) add(which, id, {.role = Role::admin});
        if (std::string_view(end, last) != ".role") continue;
        const std::string item(key.data(), end);
        add(which, id,
            {.role = role_of_item(value).value_or(Role::none),
             .cpg_groups = words_in(snapshot.get_or(item + ".cpg_groups", "")),
             .cmap_prefixes = words_in(snapshot.get_or(item + ".cmap_prefixes", ""))});
    }
}

void Roles::add(Of which, std::uint32_t id, const Rights& rights) { items_[{which, id}].add(rights); }

void Roles::write(Snapshot& snapshot) const {
    for (const auto& [who, rights] : items_) {
        const std::string item = std::string(who.first == Of::user ? kUsers : kGroups) + std::to_string(who.second);
        if (rights.role == Role::admin) {
            snapshot.set(item, "1");
            continue;
        }
        snapshot.set(item + ".role", std::string(name(rights.role)));
        if (!rights.cpg_groups.empty()) snapshot.set(item + ".cpg_groups", as_list(rights.cpg_groups));
        if (!rights.cmap_prefixes.empty()) snapshot.set(item + ".cmap_prefixes", as_list(rights.cmap_prefixes));
    }
}

const Rights* Roles::find(Of which, std::uint32_t id) const {
    const auto found = items_.find({which, id});
    return found == items_.end() ? nullptr : &found->second;
}

const Rights* Roles::find(std::uint32_t uid, std::uint32_t gid) const {
    const Rights* own = find(Of::user, uid);
    return own != nullptr ? own : find(Of::group, gid);
}

Role role_to_write(std::string_view key) {
    if (!is_the_nodes(key)) return Role::member;
    const bool listed = std::ranges::any_of(kForAdmins, [key](std::string_view pattern) { return matches(pattern, key); });
    return listed ? Role::admin : Role::root;
}

}  // namespace motet::config
