#include "supervisor/status.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <ranges>
#include <set>
#include <utility>

#include "libs/base/archive.h"
#include "libs/base/files.h"
#include "libs/base/status_words.h"
#include "libs/base/text.h"
#include "libs/base/version.h"
#include "libs/config/key_file.h"

namespace motet::supervisor {
namespace {

constexpr const char* kPmxcfs = "/usr/bin/pmxcfs";
constexpr Duration kLookEvery = seconds(10);
constexpr Duration kLookWait = milliseconds(250);  // a slower disk's answer is for the next one who asks
constexpr std::size_t kFileMax = std::size_t{1} << 20, kUnfinishedMax = 400, kHeldMax = 4000;
constexpr std::size_t kReplacedMax = 12;

// Its digest, if that is another one.
std::string other_digest(std::string_view path, std::string_view digest, std::size_t most = kFileMax + 1) {
    if (path.empty() || digest.empty()) return {};
    const std::string found = config::key_fingerprint(as_bytes(beginning_of(std::string(path), most)));
    return found == digest ? "" : found;
}

// What motet-mounts could not detach, with the remedy.
std::string held_mounts(const Node& node) {
    SpawnRequest request{node.programs["motet-mounts"],
                         {std::to_string(getppid()), node.program, node.programs.folder, node.config_file,
                          node.options.state_dir, node.options.runtime_dir}};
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

// In a copy of this process, which has none of its descriptors. It sets only optional fields.
status::Supervisor OwnStatus::on_disk(const std::string& key) const {
    status::Supervisor found;
    if (const std::string held = mounts_released_ ? "" : held_mounts(node_); !held.empty()) found.held_mounts = held;
    const std::string mark = node_.options.state_dir + Disk::kAuditIncomplete;
    const std::string change = beginning_of(node_.options.state_dir + "/change.unfinished", kUnfinishedMax, O_NOFOLLOW);
    if (const std::string line(change.c_str(), std::strcspn(change.c_str(), "\n")); !line.empty())
        found.unfinished_change = line;
    if (const auto ignored = reloads_.ignored_file()) found.ignored_config = ignored->text;
    if (const std::string exposed = reloads_.key_exposure(); !exposed.empty()) found.key_exposed = exposed;
    if (const std::string unused(node_.snapshot().get_or(config::kDecidingKey, ""));
        !node_.snapshot().get("totem.crypto_cipher") &&
        (unused == "totem.key" || faccessat(AT_FDCWD, unused.c_str(), F_OK, AT_SYMLINK_NOFOLLOW) == 0))
        found.unused_key = unused;
    if (access(mark.c_str(), F_OK) == 0) found.audit_incomplete = mark;
    const std::string file = other_digest(node_.config_file, node_.snapshot().get_or(config::kFileDigest, ""));
    if (!file.empty()) found.changed_file = file;
    if (!other_digest(node_.snapshot().get_or(config::kKeyfile, ""), key, config::kKeyBytesMax).empty())
        found.key_changed = true;
    if (!file.empty() && access(node_.config_file.c_str(), F_OK) != 0 && errno == ENOENT)
        found.missing_file = node_.config_file;
    if (access(kPmxcfs, F_OK) == 0) found.pmxcfs = kPmxcfs;
    std::set<std::string> replaced = replaced_code(getppid());
    for (std::size_t i = 0; i < children_.plan().size(); ++i)
        if (children_.state().running(i)) replaced.merge(replaced_code(children_[i].process.pid));
    if (!replaced.empty()) found.replaced = joined(std::vector(std::from_range, replaced | std::views::take(kReplacedMax)));
    return found;
}

void OwnStatus::look_at_disk() {
    if (std::exchange(looked_at_, node_.now) == node_.now) return;
    const std::string key = fingerprint(node_.key);
    const auto take = [this, reloads = reloads_.count()](ByteView bytes) {
        status::Supervisor found;
        if (!load(bytes, found)) return;
        found_ = std::move(found);
        faults_found_ = 0;
        found_.each_field([this](std::string_view name, const auto& field) {
            if constexpr (requires { field.has_value(); })
                if (field && name != "pmxcfs" && name != "missing_file") ++faults_found_;
        });
        mounts_released_ = !found_.held_mounts;
        reloads_seen_ = reloads;
    };
    disk_.look([&] { return saved(on_disk(key)); }, take, kLookWait);
}

void OwnStatus::on_tick() {
    const bool due = looked_at_ == Instant() || node_.now - looked_at_ >= kLookEvery || reloads_seen_ != reloads_.count();
    if (due && !children_.state().stopping()) look_at_disk();
    publish();
}

std::string OwnStatus::as_json() const {
    const Plan& plan = children_.plan();
    const State& state = children_.state();
    status::Supervisor page = found_;
    if (page.changed_file) page.file_changed = true;
    if (reloads_seen_ != reloads_.count()) page.file_changed = page.key_changed = std::nullopt;  // may be so no longer
    page.changed_file = page.changed_file.value_or("");
    page.version = version();
    page.pid = getpid();
    page.uptime_ms = (node_.now - started_at).ms();
    page.node = node_.id;
    page.node_name = node_.name;
    page.config = node_.config_file;
    page.runtime_dir = node_.options.runtime_dir;
    page.state_dir = node_.options.state_dir;
    page.key_file = node_.snapshot().get_or(config::kKeyfile, "");
    page.key_fingerprint = fingerprint(node_.key);
    page.config_version = node_.snapshot().number_or("totem.config_version", 0);
    page.last_changes = reloads_.last_changes();
    page.objections = words_of(node_.snapshot().get_or(config::kObjections, ""), '\n');
    page.stopping = state.stopping();
    page.refused_clients = clients_.refused();
    std::ranges::copy(clients_.access().granted(Access::Of::user), std::back_inserter(page.granted_users));
    std::ranges::copy(clients_.access().granted(Access::Of::group), std::back_inserter(page.granted_groups));
    page.unenforced = node_.unenforced;
    page.restart_needed_for = node_.configuration.report.waiting;
    if (is_outdated(children_[kMembership].process.pid)) {
        page.restart_needed_for.emplace_back(kOutdatedMembership);
        if (!mounts_released_) page.may_hold_mounts = true;
    }
    page.reloads = reloads_.count();
    page.last_reload = reloads_.last_outcome();
    for (std::size_t i = 0; i < plan.size(); ++i) {
        for (const std::string& one : children_[i].unenforced) page.unenforced.push_back(plan[i].name + (": " + one));
        status::Child& child = page.children.emplace_back();
        child.name = plan[i].name;
        child.state = state_of(i);
        child.pid = state.running(i) ? children_[i].process.pid : 0;
        child.uptime_ms = state.running(i) ? (node_.now - state.launched_at(i)).ms() : 0;
        child.restarts = state.restarts(i);
        child.last_exit = children_[i].last_exit;
        if (plan[i].socket != nullptr && i != plan.admin()) child.clients = clients_.connected(i);
    }
    return status::to_json(page);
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
    values_->u32("stats.supervisor.troubles", static_cast<std::uint32_t>(faults_found_) + more);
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
    return awaited.empty() ? "all services are ready" : joined(awaited);
}

}  // namespace motet::supervisor
