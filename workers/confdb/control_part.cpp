#include "workers/confdb/control_part.h"

#include <array>

#include "libs/base/log.h"
#include "libs/config/changes.h"
#include "libs/config/default_file.h"
#include "libs/config/link_table.h"
#include "libs/config/meeting.h"
#include "libs/feed/feed.h"
#include "workers/confdb/fill.h"

namespace motet::confdb {
namespace {

static_assert(static_cast<std::uint64_t>(cfg::Operation::switch_key) == feed::kOperationSwitchKey &&
              static_cast<std::uint64_t>(cfg::Operation::forget_key) == feed::kOperationForgetKey &&
              static_cast<std::uint64_t>(cfg::Operation::try_links) == feed::kOperationTryLinks);

constexpr std::uint64_t kShutdownTimeout_ms = 5000;
constexpr std::string_view kReloading = "config.reload_in_progress", kTotemReloading = "config.totemconfig_reload_in_progress",
                           kReloadStatus = "config.reload_status", kReloadError = "config.reload_error_message";
// Below these nothing survives a reload but what the file has (Corosync's list).
constexpr std::array<std::string_view, 6> kReplaced{"logging.", "totem.", "nodelist.", "quorum.", "uidgid.config.", "nozzle."};

config::TotemSettings totem_of(const config::Snapshot& snapshot) {
    if (const auto settings = config::totem_settings(snapshot, "")) return *settings;
    return config::derive(snapshot);   // a snapshot without the local node, as tests have it
}

// The one that a node with two transports keeps at its restart, if this reload decides that; or null.
const char* kept_transport(const config::Snapshot& running, const config::Snapshot& merged) {
    const config::TotemSettings before = config::derive(config::as_written(running)), after = config::derive(config::as_written(merged));
    if (!config::derive(running).next_udps || after.next_udps || (!before.next_udps && before.transport == after.transport)) return nullptr;
    return after.transport == config::Transport::udps ? "udps" : "knet";
}

}  // namespace

void replace_configuration(Store& store, const config::Snapshot& before, const config::Snapshot& after) {
    ValueMap fresh = configuration_keys(after), old = configuration_keys(before);
    for (const auto& [key, value] : derived_keys(after)) fresh.emplace(key, value);
    for (const auto& [key, value] : derived_keys(before)) old.emplace(key, value);
    for (const auto& [key, value] : old)
        if (!fresh.contains(key)) store.erase(key);
    for (const std::string_view prefix : kReplaced) {
        std::string last;
        while (const Key* key = store.next(prefix, last)) {
            last = key->flat;
            if (!fresh.contains(last)) store.erase(last);
        }
    }
    std::size_t missing = 0;
    for (auto& [key, value] : fresh) {
        const Stored stored = store.set(key, std::move(value));
        if (stored != Stored::ok && stored != Stored::unchanged && ++missing == 1)
            MOTET_LOG(error, "%s of the new configuration cannot be shown in cmap: there is no room left for the node's own keys", key.c_str());
    }
    for (const config::NodeSettings& node : config::derive(after).nodes)
        if (const std::string key = "runtime.members." + std::to_string(node.id) + ".ip"; store.find(key) != nullptr) store.set(key, member_addresses(node));
    if (missing > 1) MOTET_LOG(error, "%zu keys of the new configuration cannot be shown in cmap", missing);
}

ControlPart::ControlPart(const Shared& shared, worker::Settings& settings, Pages& pages, LiveKeys& live)
    : shared_(shared), settings_(settings), pages_(pages), live_(live),
      core_(std::make_unique<cfg::Core>(totem_of(settings.config), settings.incarnation, static_cast<const cfg::World&>(*this))) {}

void ControlPart::on_request(ConnId conn, std::uint8_t number, std::uint64_t request, ByteView payload) {
    links_ = nullptr;
    core_->on_request(conn, static_cast<wire::cfg_client::Request>(wire::cfg_client::kTypesBegin | number), request, payload, *this);
}

bool ControlPart::is_pure_request(std::uint8_t number) const {
    using Request = wire::cfg_client::Request;
    switch (static_cast<Request>(wire::cfg_client::kTypesBegin | number)) {
        case Request::local:
        case Request::addresses:
        case Request::ring_status:
        case Request::node_status: return true;
        default: return false;
    }
}

void ControlPart::submit(ByteView message, Guarantee guarantee) { shared_.host.submit(0, {&message, 1}, guarantee, true, true); }

void ControlPart::event(ConnId conn, wire::cfg_client::Event type, std::span<const ByteView> pieces) {
    shared_.host.event(conn, static_cast<std::uint16_t>(type), pieces);
}

void ControlPart::close(ConnId conn, Close why) {
    shared_.host.close(conn, why == Close::orderly ? worker::Close::orderly : worker::Close::violation);
}

void ControlPart::operate(cfg::Operation what, std::uint64_t number, std::string_view text) {
    shared_.host.operate(static_cast<std::uint32_t>(what), number, text);
}

std::string ControlPart::digest_in_force() const { return std::string(settings_.config.get_or(config::kFileDigest, "")); }

void ControlPart::reload_begins() {
    shared_.store.set(kReloading, Value::u8(1));
    shared_.store.set(kTotemReloading, Value::u8(1));
}

// The flags fall when every key has its new value; who waits for one of them, waits for the second.
// Whatever the result is, what the daemon has given out is in force.
void ControlPart::reload_ends(cfg::Code result, std::string_view why) {
    if (fresh_) take_configuration(std::move(*fresh_));
    fresh_.reset();
    if (result == cfg::Code::ok) shared_.store.erase(kReloadError);
    else shared_.store.set(kReloadError, Value::text(why));
    shared_.store.set(kReloadStatus, Value::i32(static_cast<std::int32_t>(result)));
    shared_.store.set(kReloading, Value::u8(0));
    shared_.store.set(kTotemReloading, Value::u8(0));
}

void ControlPart::take_configuration(config::Snapshot fresh) {
    live_.pause();
    replace_configuration(shared_.store, settings_.config, fresh);
    live_.resume();
    settings_.config = std::move(fresh);
    core_->on_settings(totem_of(settings_.config));
}

void ControlPart::say(cfg::Say level, std::string_view text) {
    const int length = static_cast<int>(text.size());
    switch (level) {
        case cfg::Say::error: MOTET_LOG(error, "%.*s", length, text.data()); return;
        case cfg::Say::warning: MOTET_LOG(warning, "%.*s", length, text.data()); return;
        case cfg::Say::notice: MOTET_LOG(notice, "%.*s", length, text.data()); return;
    }
}

std::optional<cfg::LinkView> ControlPart::link(NodeId node, unsigned link) const {
    const std::string prefix = "stats.knet.node" + std::to_string(node) + ".link" + std::to_string(link) + ".";
    if (links_ == nullptr) links_ = &pages_.read();
    const ValueMap& all = *links_;
    const auto connected = all.find(prefix + "connected"), enabled = all.find(prefix + "enabled"), mtu = all.find(prefix + "mtu");
    if (connected == all.end()) return std::nullopt;
    return cfg::LinkView{.enabled = enabled == all.end() || enabled->second.integer() != 0,
                         .connected = connected->second.integer() != 0,
                         .mtu = mtu == all.end() ? 0 : static_cast<std::uint32_t>(mtu->second.integer())};
}

std::uint64_t ControlPart::shutdown_timeout_ms() const {
    const Key* key = shared_.store.find("cfg.shutdown_timeout");
    return key != nullptr && is_integer(key->value.type) ? key->value.integer() : kShutdownTimeout_ms;
}

void ControlPart::on_configuration(config::Snapshot fresh) {
    fresh_ = std::move(fresh);
    if (core_->awaits_configuration()) return;   // its keys change when the reload ends
    reload_begins();
    reload_ends(cfg::Code::ok, {});
}

void ControlPart::on_own_change(config::Snapshot changed) {
    settings_.config = std::move(changed);
    core_->on_settings(totem_of(settings_.config));
}

void ControlPart::on_successor(const config::Snapshot& in_force, bool compare) {
    if (!compare || in_force.entries() != settings_.config.entries()) on_configuration(live_.with_pending(in_force));
}

bool ControlPart::runs_dlm() const {
    return std::ranges::any_of(pages_.read(), [](const auto& each) {
        return each.first.starts_with("stats.ipcs.") && each.first.ends_with(".procname") && each.second == Value::text("dlm_controld");
    });
}

ControlPart::LinkMasks ControlPart::links_to(const config::NodeSettings& node, const char* over) const {
    const ValueMap& all = pages_.read();
    LinkMasks masks;
    for (unsigned number = 0; number < node.addresses.size(); ++number) {
        const std::string key = "stats.knet.node" + std::to_string(node.id) + ".link" + std::to_string(number) + ".connected";
        if (const auto found = all.find(over == nullptr ? key : key + "_" + over); found != all.end())
            (found->second.integer() != 0 ? masks.up : masks.down) |= static_cast<std::uint8_t>(1U << number);
    }
    return masks;
}

// A link that keeps its transport and its port joins the restarted node to a peer only if it is up. The links to a node
// that has left the ring go down one after the other, and say nothing.
std::string ControlPart::objection_to_restart(const config::Snapshot& merged) const {
    if (const std::string keys = config::keys_that_part_at_restart(settings_.config, merged); !keys.empty())
        return keys +
               " can change only at a restart, and a node that restarts with this file would not work with the other nodes; "
               "put the old file back, or run motetctl apply --restart, or stop all nodes and then start them with this file";
    const char* const kept = kept_transport(settings_.config, merged);
    std::set<std::uint8_t> judged;
    for (const config::NodeSettings& node : config::derive(settings_.config).nodes) {
        if (!core_->is_member(node.id)) continue;
        const auto [up, down] = links_to(node, kept);
        if (down == 0) continue;
        const std::string peer = "node " + std::to_string(node.id) + " from node " + std::to_string(settings_.self);
        if (up == 0 && kept != nullptr)
            return std::string(kept) + " does not reach " + peer + ", and is the only transport in this file; reload again when " +
                   "motetctl links shows it up, or put the old file back";
        if (up == 0 || !judged.insert(down).second) continue;
        if (const std::string keys = config::keys_that_part_at_restart(settings_.config, merged, down); !keys.empty())
            return keys + " cannot change while a link that stays does not reach " + peer +
                   "; reload again when motetctl links shows it up, or put the old file back";
    }
    return {};
}

void ControlPart::on_prepared(const control::Prepared& answer, std::string_view text, const config::Snapshot* configuration) {
    cfg::Prepared prepared;
    prepared.good = answer.good != 0;
    prepared.rekeyed = (answer.differences & control::Prepared::kRekeyed) != 0;
    prepared.moved = (answer.differences & control::Prepared::kMoved) != 0;
    prepared.key_check = static_cast<std::uint32_t>(answer.key_check);
    prepared.text = text;
    if (prepared.good && configuration == nullptr) {
        prepared.good = false;
        prepared.text = "the configuration that motet has read does not decode";
    } else if (prepared.good) {
        prepared.text = config::shared_settings(*configuration);
        prepared.same_links = config::same_links(settings_.config, *configuration);
        const config::TotemSettings totem = config::derive(*configuration);
        for (const config::NodeSettings& node : totem.nodes) prepared.nodes.push_back(node.id);
        const config::LinkTable links = config::LinkTable::of(totem);
        prepared.loses_link = config::LinkTable::of(config::derive(settings_.config)).loses_link_in(links);
        prepared.links = links.encoded();
        prepared.parting = objection_to_restart(*configuration);
        if (const auto digest = configuration->get_or(config::kFileDigest, ""); digest != digest_in_force()) prepared.file = digest;
        prepared.changes_dlm = config::dlm_takes_tcp(settings_.config) != config::dlm_takes_tcp(*configuration);
        if (prepared.changes_dlm && runs_dlm()) {
            prepared.good = false;
            prepared.text = "totem.rrp_mode cannot change while dlm_controld runs, which has chosen its protocol by it; put the old "
                            "file back, or stop dlm_controld on all nodes and reload again";
        }
    }
    core_->on_prepared(answer.number, prepared, *this);
}

bool ControlPart::on_loaded() {
    core_->on_settings(totem_of(settings_.config));
    return true;
}

}  // namespace motet::confdb
