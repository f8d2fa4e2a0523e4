#include "supervisor/status.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <set>
#include <utility>

#include "libs/base/json.h"
#include "libs/base/status_words.h"
#include "libs/base/version.h"
#include "libs/config/key_file.h"

namespace motet::supervisor {
namespace {

constexpr const char* kPmxcfs = "/usr/bin/pmxcfs";
constexpr Duration kLookEvery = seconds(10);
constexpr Duration kLookWait = milliseconds(250);  // a slower disk's answer is for the next one who asks
constexpr std::size_t kFileMax = std::size_t{1} << 20, kUnfinishedMax = 400, kHeldMax = 4000;
constexpr std::size_t kMapsMax = std::size_t{4} << 20, kReplacedMax = 12;

// Empty if it cannot be read.
std::string beginning_of(const std::string& path, std::size_t most, int flags = 0) {
    const UniqueFd file(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_NOCTTY | flags));
    std::string text;
    std::array<char, 4096> part{};
    for (ssize_t size = 0; text.size() < most && (size = read(file.get(), part.data(), part.size())) > 0;)
        text.append(part.data(), static_cast<std::size_t>(size));
    return text.substr(0, most);
}

// Its digest, if that is another one.
std::string other_digest(std::string_view path, std::string_view digest, std::size_t most = kFileMax + 1) {
    if (path.empty() || digest.empty()) return {};
    const std::string found = config::key_fingerprint(as_bytes(beginning_of(std::string(path), most)));
    return found == digest ? "" : found;
}

// Adds the programs and libraries that the process runs, and that an update has taken off the disk.
void add_replaced(pid_t process, std::set<std::string>& names) {
    constexpr std::string_view kDeleted = " (deleted)\n";
    const std::string maps = "\n" + beginning_of("/proc/" + std::to_string(process) + "/maps", kMapsMax);
    for (std::size_t end = 0; (end = maps.find(kDeleted, end + 1)) != std::string::npos && names.size() < kReplacedMax;) {
        const std::string_view line = std::string_view(maps).substr(0, end).substr(maps.rfind('\n', end));
        if (line.find(" r-xp ") != line.npos && line.find(" /memfd:") == line.npos)
            names.emplace(line.substr(line.rfind('/') + 1));
    }
}

// What motet-mounts could not detach, with the remedy.
std::string held_mounts(const Node& node) {
    SpawnRequest request{node.libexec + "/motet-mounts",
                         {std::to_string(getppid()), node.program, node.libexec, node.config_file, node.options.state_dir,
                          node.options.runtime_dir}};
    for (const auto& [key, value] : node.snapshot().entries())
        if (value.starts_with('/')) request.arguments.push_back(value);
    const Result<Process> process = spawn(request);
    int status = 0;
    if (!process || waitpid(process->pid, &status, 0) < 0 || WIFSIGNALED(status) || WEXITSTATUS(status) > 1)
        return "motet-mounts has failed, so an umount may not be real; install all of Motet, or mend a mount that hangs";
    if (WEXITSTATUS(status) == 0) return {};
    const std::string said = beginning_of("/proc/self/fd/" + std::to_string(process->errors.get()), kHeldMax);
    return said.substr(0, said.find('\n'));
}

}  // namespace

const char* OwnStatus::state_of(std::size_t index) const {
    const State& state = children_.state();
    return state.failed(index) && state.phase(index) != Phase::ready ? "failed" : name(state.phase(index));
}

// In a copy of this process, which has none of its descriptors.
config::Snapshot OwnStatus::on_disk(const std::string& key) const {
    config::Snapshot found;
    if (const std::string held = mounts_released_ ? "" : held_mounts(node_); !held.empty()) found.set("held_mounts", held);
    const std::string mark = node_.options.state_dir + Disk::kAuditIncomplete;
    const std::string change = beginning_of(node_.options.state_dir + "/change.unfinished", kUnfinishedMax, O_NOFOLLOW);
    if (const std::string line(change.c_str(), std::strcspn(change.c_str(), "\n")); !line.empty())
        found.set("unfinished_change", line);
    if (const auto ignored = reloads_.ignored_file()) found.set("ignored_config", ignored->text);
    if (const std::string exposed = reloads_.key_exposure(); !exposed.empty()) found.set("key_exposed", exposed);
    if (access(mark.c_str(), F_OK) == 0) found.set("audit_incomplete", mark);
    const std::string file = other_digest(node_.config_file, node_.snapshot().get_or(config::kFileDigest, ""));
    if (!file.empty()) found.set("file_changed", file);
    if (!other_digest(node_.snapshot().get_or(config::kKeyfile, ""), key, config::kKeyBytesMax).empty())
        found.set("key_changed", "");
    if (!file.empty() && access(node_.config_file.c_str(), F_OK) != 0 && errno == ENOENT)
        found.set("missing_file", node_.config_file);
    if (access(kPmxcfs, F_OK) == 0) found.set("pmxcfs", kPmxcfs);
    std::set<std::string> replaced;
    add_replaced(getppid(), replaced);
    for (std::size_t i = 0; i < children_.plan().size(); ++i)
        if (children_.state().running(i)) add_replaced(children_[i].process.pid, replaced);
    if (!replaced.empty()) found.set("replaced", list_of(std::vector(replaced.begin(), replaced.end())));
    return found;
}

void OwnStatus::look_at_disk() {
    if (std::exchange(looked_at_, node_.now) == node_.now) return;
    const std::string key = fingerprint(node_.key);
    const auto take = [this, reloads = reloads_.count()](config::Snapshot found) {
        found_ = std::move(found);
        mounts_released_ = !found_.get("held_mounts");
        reloads_seen_ = reloads;
    };
    disk_.look([&] { return on_disk(key); }, take, kLookWait);
}

void OwnStatus::on_tick() {
    const bool due = looked_at_ == Instant() || node_.now - looked_at_ >= kLookEvery || reloads_seen_ != reloads_.count();
    if (due && !children_.state().stopping()) look_at_disk();
    publish();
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
    for (const auto& [name, text] : found_.entries()) {
        if (!name.ends_with("_changed")) json.field(name, text);
        if (name.ends_with("_changed") && reloads_seen_ == reloads_.count()) json.field(name, true);  // still so
    }
    json.field("changed_file", found_.get_or("file_changed", ""));
    json.field("key_file", node_.snapshot().get_or(config::kKeyfile, "")).field("key_fingerprint", fingerprint(node_.key));
    json.field("config_version", node_.snapshot().number_or("totem.config_version", 0))
        .list("last_changes", reloads_.last_changes());
    json.list("objections", lines_of(std::string(node_.snapshot().get_or(config::kObjections, ""))));
    json.field("stopping", state.stopping()).field("refused_clients", clients_.refused());
    json.list("granted_users", clients_.access().granted(Access::Of::user));
    json.list("granted_groups", clients_.access().granted(Access::Of::group));
    std::vector<std::string> unenforced = node_.unenforced, waiting = node_.configuration.report.waiting;
    for (std::size_t i = 0; i < plan.size(); ++i)
        for (const std::string& one : children_[i].unenforced) unenforced.push_back(plan[i].name + (": " + one));
    if (is_outdated(children_[kMembership].process.pid)) waiting.emplace_back(kOutdatedMembership);
    if (!mounts_released_ && is_outdated(children_[kMembership].process.pid)) json.field("may_hold_mounts", true);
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
        page_ = mmap(nullptr, metrics::kPageSize, PROT_READ | PROT_WRITE, MAP_SHARED, children_.own_page().fd(), 0);
        if (page_ == MAP_FAILED) return;
        values_.emplace(metrics::values_area(page_));
    }
    metrics::StatusWriter(page_, metrics::kStatusArea).publish(as_json(), node_.now.ns);
    values_->begin();
    values_->u32("stats.supervisor.pid", static_cast<std::uint32_t>(getpid()));
    values_->u64("stats.supervisor.uptime", static_cast<std::uint64_t>((node_.now - started_at).ms() / 1000));
    values_->u64("stats.supervisor.refused_clients", clients_.refused());
    const unsigned more = (children_.state().stopping() ? 1U : 0U) + (node_.snapshot().get(config::kObjections) ? 1U : 0U);
    const std::size_t details = found_.entries().count("pmxcfs") + found_.entries().count("missing_file");
    values_->u32("stats.supervisor.troubles", static_cast<std::uint32_t>(found_.entries().size() - details) + more);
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
