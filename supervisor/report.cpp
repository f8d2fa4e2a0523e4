// What the administrator is told: answers of the control socket, and SIGUSR1.
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

#include "libs/base/json.h"
#include "libs/base/log.h"
#include "libs/base/text.h"
#include "libs/base/version.h"
#include "libs/config/changes.h"
#include "libs/config/totem_settings.h"
#include "libs/metrics/openmetrics.h"
#include "libs/metrics/publishers.h"
#include "supervisor/audit.h"
#include "supervisor/events.h"
#include "supervisor/keyfile.h"
#include "supervisor/logging.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

std::string section(std::string_view section_name, std::string_view body, std::int64_t age_ms) {
    return "section " + std::string(section_name) + " " + std::to_string(body.size()) + " " + std::to_string(age_ms) + "\n" + std::string(body) + "\n";
}

}  // namespace

std::string Supervisor::answer(const std::string& request, const ControlServer::Peer& peer) const {
    // Only flight-data does more than read: it writes a file.
    if (const config::Role needs = request == "flight-data" ? config::Role::admin : config::Role::read; peer.role < needs) {
        note_request(peer.credentials, peer.role == config::Role::none ? control::Action::connect : control::Action::other, false, "motetctl", request);
        return "error permission denied. Ask as root, or as a user whom uidgid gives at least the role " + std::string(name(needs)) + ".\n";
    }
    std::string out;
    if (request == "status" || request == "members" || request == "groups" || request == "quorum") {
        out = own_section();
        for (std::size_t i = 0; i < plan_.size(); ++i)
            if (request == "status" || (request == "members") == (i == kMembership)) out += child_section(i);
    } else if (request == "values") {
        out = values_section("supervisor", own_page_);
        for (std::size_t i = 0; i < plan_.size(); ++i) out += values_section(plan_[i].name, children_[i].page);
    } else if (request == "events") {
        // A line each, for what stands in a file may be damaged.
        out = section("events", audit::merged_with(events::kept()), 0);
    } else if (request == "configuration") {
        out = section("file", start_.config_file, 0) + section("snapshot", as_text(start_.configuration.snapshot.encode()), 0);
    } else if (request == "ignored-config") {
        if (const auto ignored = ignored_file()) out = section("warning", ignored->text, 0);
    } else if (request == "flight-data") {
        const Result<std::string> path = save_flight_data();
        if (!path) return "error " + path.error().text + "\n";
        out = section("file", *path, 0);
    } else {
        return "error unknown request; known are status, members, groups, quorum, events, values, configuration, ignored-config, flight-data\n";
    }
    return out + "end\n";
}

// With what the children have recorded for themselves, which is more than they log.
Result<std::string> Supervisor::save_flight_data() const {
    for (std::size_t i = 0; i < plan_.size(); ++i)
        for (const std::string& event : children_[i].page.recorded()) logging::record(log::Level::debug, plan_[i].program, event);
    return logging::write_flight_data(start_.options.state_dir);
}

std::string Supervisor::own_section() const {
    JsonWriter json;
    json.open('{').field("version", version()).field("pid", getpid());
    json.field("uptime_ms", (now_ - started_at_).ms()).field("node", start_.node_id).field("node_name", start_.node_name);
    json.field("config", start_.config_file).field("runtime_dir", runtime_.path()).field("state_dir", start_.options.state_dir);
    if (const auto ignored = ignored_file()) json.field("ignored_config", ignored->text);
    const std::string exposed = key_exposure(start_.configuration.snapshot, start_.config_file);
    key_exposed_ = !exposed.empty();
    if (key_exposed_) json.field("key_exposed", exposed);
    json.field("key_file", start_.configuration.snapshot.get_or(config::kKeyfile, "")).field("key_fingerprint", fingerprint(key_));
    json.field("config_version", start_.configuration.snapshot.number_or("totem.config_version", 0)).open("last_changes", '[');
    for (const std::string& change : last_changes_) json.value(change);
    json.close().field("stopping", state_.stopping()).field("refused_clients", refused_);
    json.open("unenforced", '[');
    for (const std::string& one : unenforced_) json.value(one);
    for (std::size_t i = 0; i < plan_.size(); ++i)
        for (const std::string& one : children_[i].unenforced) json.value(std::string(plan_[i].name) + ": " + one);
    json.close().open("restart_needed_for", '[');
    for (const std::string& key : config::waiting_for_restart(start_.configuration.snapshot)) json.value(key);
    if (const pid_t membership = children_[kMembership].process.pid; membership > 0 && is_outdated(membership)) json.value("the program motet-membership");
    json.close().field("reloads", reloads_).field("last_reload", last_reload_).open("children", '[');
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        const Child& child = children_[i];
        const bool running = state_.running(i);
        json.open('{').field("name", plan_[i].name).field("pid", running ? child.process.pid : 0);
        json.field("state", state_.failed(i) ? "failed" : name(state_.phase(i)));
        json.field("uptime_ms", running ? (now_ - state_.launched_at(i)).ms() : 0).field("restarts", state_.restarts(i));
        json.field("last_exit", child.last_exit);
        if (plan_[i].socket != nullptr) json.field("clients", clients_[i].size());
        json.close();
    }
    json.close().close();
    return section("supervisor", json.str(), 0);
}

// Read by motet-confdb, which shows it under these names.
void Supervisor::publish_values() {
    if (!values_) {
        (void)ignored_file();
        key_exposed_ = !key_exposure(start_.configuration.snapshot, start_.config_file).empty();
        if (!own_page_) {
            Result<StatusPage> page = StatusPage::create();
            if (!page) return;
            own_page_ = std::move(*page);
        }
        void* at = mmap(nullptr, metrics::kPageSize, PROT_READ | PROT_WRITE, MAP_SHARED, own_page_.fd(), 0);
        if (at == MAP_FAILED) return;
        values_.emplace(metrics::values_area(at));   // for life
    }
    values_->begin();
    values_->u32("stats.supervisor.pid", static_cast<std::uint32_t>(getpid()));
    values_->u64("stats.supervisor.uptime", static_cast<std::uint64_t>((now_ - started_at_).ms() / 1000));
    values_->u64("stats.supervisor.refused_clients", refused_);
    values_->u32("stats.supervisor.troubles", (state_.stopping() ? 1U : 0U) + (two_files_ ? 1U : 0U) + (key_exposed_ ? 1U : 0U));
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        const std::string base = "stats.worker." + std::string(plan_[i].name) + ".";
        values_->u64(base + "restarts", state_.restarts(i));
        values_->text(base + "state", state_.failed(i) ? "failed" : name(state_.phase(i)));
    }
    values_->commit(now_.ns);
}

// The child's own text, as it stands on its page; whoever reads it trusts it no more than we do. Age -1: nothing yet.
std::string Supervisor::child_section(std::size_t index) const {
    const std::optional<metrics::StatusText>& status = children_[index].page.read();
    if (!status || !state_.running(index)) return section(plan_[index].name, "", -1);
    return section(plan_[index].name, status->text, std::max<std::int64_t>((loop::monotonic_now() - Instant{std::max<std::int64_t>(status->written_ns, 0)}).ms(), 0));
}

// A line each: type (a number of ValueType), name, value. Also of a process that hangs or is gone: its last ones.
std::string Supervisor::values_section(const char* process, const StatusPage& page) const {
    const std::optional<metrics::Values> values = page.values();
    if (!values) return section(process, "", -1);
    std::string body;
    for (const metrics::NamedValue& value : values->all) {
        if (!metrics::may_publish(&page == &own_page_ ? "motet" : process, value.name)) continue;
        const std::string shown = printable(metrics::shown(value));
        body += std::to_string(static_cast<unsigned>(value.type)) + " " + value.name + " " + shown + "\n";
    }
    return section(process, body, std::max<std::int64_t>((loop::monotonic_now() - Instant{std::max<std::int64_t>(values->written_ns, 0)}).ms(), 0));
}

void Supervisor::dump() {
    MOTET_LOG(notice, "state: motet %s, pid %d, node %u, up %lld s, configuration %s", version(), static_cast<int>(getpid()), start_.node_id,
              static_cast<long long>((now_ - started_at_).ms() / 1000), start_.config_file.c_str());
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        const Child& child = children_[i];
        MOTET_LOG(notice, "state: %s: %s, pid %d, %u restarts, %zu clients, last exit: %s", plan_[i].name, name(state_.phase(i)),
                  static_cast<int>(child.process.pid), state_.restarts(i), clients_[i].size(), child.last_exit.empty() ? "none" : child.last_exit.c_str());
        if (state_.has_links(i)) control::send(child.control.get(), control::header_of(control::Type::dump));
    }
}

}  // namespace motet::supervisor
