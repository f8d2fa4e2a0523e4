#include "libs/config/key_access.h"

#include <algorithm>
#include <array>

#include "libs/config/schema.h"

namespace motet::config {
namespace {

constexpr std::array<std::string_view, 7> kPrefixes{
    "internal_configuration.", "runtime.services.", "runtime.config.", "runtime.totem.",
    "uidgid.config.",          "system.",           "nodelist."};
constexpr std::array<std::string_view, 26> kKeys{
    "config.reload_in_progress",
    "config.totemconfig_reload_in_progress",
    "nodelist.local_node_pos",
    "quorum.allow_downscale",
    "quorum.auto_tie_breaker",
    "quorum.auto_tie_breaker_node",
    "quorum.expected_votes_tracking",
    "quorum.last_man_standing",
    "quorum.last_man_standing_window",
    "quorum.wait_for_all",
    "runtime.votequorum.this_node_id",  // with Corosync it can be overwritten, which breaks corosync-quorumtool
    "totem.clear_node_high_bit",
    "totem.cluster_name",
    "totem.crypto_cipher",
    "totem.crypto_hash",
    "totem.crypto_model",
    "totem.ip_version",
    "totem.key",
    "totem.keyfile",
    "totem.netmtu",
    "totem.nodeid",
    "totem.rrp_mode",
    "totem.secauth",
    "totem.threads",
    "totem.transport",
    "totem.version",
};
static_assert(std::ranges::is_sorted(kKeys));

// What names a file, a device, a host or a command comes from the configuration file alone: programs with more rights than
// a client's use it.
constexpr std::array<std::string_view, 3> kLogFile{"logfile", "to_file", "to_logfile"};
// Free text that takes effect at once and names nothing of that kind. A new key with free text is the file's until it
// stands here.
constexpr std::array<std::string_view, 4> kHarmlessTexts{"quorum.device.net.algorithm", "quorum.device.net.tie_breaker",
                                                         "resources.system.load_15min.max",
                                                         "resources.system.memory_used.max"};
bool names_something_outside(std::string_view flat) {
    if (flat == "resources.watchdog_device" || flat == "quorum.device.net.host" ||
        flat.starts_with("quorum.device.heuristics.exec_"))
        return true;
    return flat.starts_with("logging.") && std::ranges::binary_search(kLogFile, flat.substr(flat.rfind('.') + 1));
}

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

}  // namespace

bool is_read_only(std::string_view flat) {
    return std::ranges::binary_search(kKeys, flat) || names_something_outside(flat) ||
           std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return flat.starts_with(prefix); });
}

bool may_take_effect_from_client(std::string_view key) {
    const Key* known = find_key(key);
    return known != nullptr && !is_read_only(key) &&
           (known->type != Type::text || std::ranges::binary_search(kHarmlessTexts, key));
}

Role role_to_write(std::string_view key) {
    if (!is_the_nodes(key)) return Role::member;
    const bool listed = std::ranges::any_of(kForAdmins, [key](std::string_view pattern) { return matches(pattern, key); });
    return listed ? Role::admin : Role::root;
}

}  // namespace motet::config
