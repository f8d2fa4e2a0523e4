#include "supervisor/status.h"

#include <sys/mman.h>
#include <unistd.h>

#include "libs/base/json.h"
#include "libs/base/version.h"
#include "libs/config/key_file.h"
#include "supervisor/log/disk.h"

namespace motet::supervisor {

const char* OwnStatus::state_of(std::size_t index) const {
    const State& state = children_.state();
    return state.failed(index) && state.phase(index) != Phase::ready ? "failed" : name(state.phase(index));
}

void OwnStatus::look_at_disk() {
    const auto ignored = reloads_.ignored_file();
    ignored_file_ = ignored ? ignored->text : "";
    key_exposure_ = reloads_.key_exposure();
    audit_incomplete_ = audit_incomplete_ && access((node_.options.state_dir + Disk::kAuditIncomplete).c_str(), F_OK) == 0;
}

std::string OwnStatus::as_json() const {
    const Plan& plan = children_.plan();
    const State& state = children_.state();
    JsonWriter json;
    json.open('{').field("version", version()).field("pid", getpid());
    json.field("uptime_ms", (node_.now - started_at).ms()).field("node", node_.id).field("node_name", node_.name);
    json.field("config", node_.config_file)
        .field("runtime_dir", node_.options.runtime_dir)
        .field("state_dir", node_.options.state_dir);
    if (!ignored_file_.empty()) json.field("ignored_config", ignored_file_);
    if (audit_incomplete_) json.field("audit_incomplete", node_.options.state_dir + Disk::kAuditIncomplete);
    if (!key_exposure_.empty()) json.field("key_exposed", key_exposure_);
    json.field("key_file", node_.snapshot().get_or(config::kKeyfile, "")).field("key_fingerprint", fingerprint(node_.key));
    json.field("config_version", node_.snapshot().number_or("totem.config_version", 0))
        .list("last_changes", reloads_.last_changes());
    json.field("stopping", state.stopping()).field("refused_clients", clients_.refused());
    json.list("granted_users", clients_.access().granted(Access::Of::user));
    json.list("granted_groups", clients_.access().granted(Access::Of::group));
    std::vector<std::string> unenforced = node_.unenforced, waiting = node_.configuration.report.waiting;
    for (std::size_t i = 0; i < plan.size(); ++i)
        for (const std::string& one : children_[i].unenforced) unenforced.push_back(plan[i].name + (": " + one));
    if (is_outdated(children_[kMembership].process.pid)) waiting.emplace_back("the program motet-membership");
    json.list("unenforced", unenforced).list("restart_needed_for", waiting);
    json.field("reloads", reloads_.count()).field("last_reload", reloads_.last_outcome()).open("children", '[');
    for (std::size_t i = 0; i < plan.size(); ++i) {
        json.open('{').field("name", plan[i].name).field("pid", state.running(i) ? children_[i].process.pid : 0);
        json.field("state", state_of(i)).field("uptime_ms", state.running(i) ? (node_.now - state.launched_at(i)).ms() : 0);
        json.field("restarts", state.restarts(i)).field("last_exit", children_[i].last_exit);
        if (plan[i].socket != nullptr && i != plan.admin()) json.field("clients", clients_.connected(i));
        json.close();
    }
    return json.close().close().str();
}

// motet-confdb shows the values under these names.
void OwnStatus::publish() {
    if (!values_) {
        look_at_disk();
        page_ = mmap(nullptr, metrics::kPageSize, PROT_READ | PROT_WRITE, MAP_SHARED, children_.own_page().fd(), 0);
        if (page_ == MAP_FAILED) return;
        values_.emplace(metrics::values_area(page_));
    }
    metrics::StatusWriter(page_, metrics::kStatusArea).publish(as_json(), node_.now.ns);
    values_->begin();
    values_->u32("stats.supervisor.pid", static_cast<std::uint32_t>(getpid()));
    values_->u64("stats.supervisor.uptime", static_cast<std::uint64_t>((node_.now - started_at).ms() / 1000));
    values_->u64("stats.supervisor.refused_clients", clients_.refused());
    values_->u32("stats.supervisor.troubles", (children_.state().stopping() ? 1U : 0U) + (ignored_file_.empty() ? 0U : 1U) +
                                                  (key_exposure_.empty() ? 0U : 1U));
    for (std::size_t i = 0; i < children_.plan().size(); ++i) {
        const std::string base = "stats.worker." + std::string(children_.plan()[i].name) + ".";
        values_->u64(base + "restarts", children_.state().restarts(i));
        values_->text(base + "state", state_of(i));
    }
    values_->commit(node_.now.ns);
}

void OwnStatus::dump() const {
    MOTET_LOG(notice, "state: motet %s, pid %d, node %u, up %lld s, configuration %s", version(),
              static_cast<int>(getpid()), node_.id, static_cast<long long>((node_.now - started_at).ms() / 1000),
              node_.config_file.c_str());
    for (std::size_t i = 0; i < children_.plan().size(); ++i) {
        const Child& child = children_[i];
        MOTET_LOG(notice, "state: %s: %s, pid %d, %u restarts, %zu clients, last exit: %s", children_.plan()[i].name,
                  state_of(i), static_cast<int>(child.process.pid), children_.state().restarts(i), clients_.connected(i),
                  child.last_exit.empty() ? "none" : child.last_exit.c_str());
        if (children_.state().has_links(i) && i != children_.plan().admin())
            control::send(child.control.get(), control::header_of(control::Type::dump));
    }
}

std::string OwnStatus::summary() const {
    std::vector<std::string> awaited;
    for (std::size_t i = 0; i < children_.plan().size(); ++i)
        if (children_.state().phase(i) != Phase::ready)
            awaited.push_back(children_.plan()[i].name + std::string(": ") + state_of(i));
    return awaited.empty() ? "all services are ready" : list_of(awaited);
}

}  // namespace motet::supervisor
