#include "tools/motetctl/remote/agent.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/base/unique_fd.h"
#include "libs/base/version.h"
#include "libs/config/changes.h"
#include "libs/config/default_file.h"
#include "libs/config/host.h"
#include "libs/config/key_file.h"
#include "libs/health/health.h"
#include "tools/motetctl/config/reading.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/lock/groups.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/cfg_requests.h"
#include "tools/motetctl/remote/own_files.h"
#include "tools/motetctl/remote/pacemaker.h"
#include "tools/motetctl/remote/surroundings.h"
#include "tools/motetctl/remote/units.h"
#include "tools/motetctl/view/journal.h"
#include "tools/motetctl/view/why_run.h"

namespace motet::ctl {
namespace {

using namespace change;

constexpr int kLockTries = 100, kLockPauseMs = 100;  // an interrupted command's agent may still be at its last order
constexpr const char *kMark = "/change.unfinished", *kFinished = "/night.finished", *kStoppedUnits = "/units.stopped";
// A night that was given up must not let next month's skip a node, or start a unit.
constexpr std::chrono::hours kNightMax{24};
constexpr std::size_t kOutputLinesShown = 12;

// As a start of the unit would read it.
File read_at_rest(const std::string& text, const std::string& path, bool as_pair) {
    File file = read_configuration(text, path, 0, as_pair);
    const std::string word = node_at_rest();
    const std::optional<Node> named = file.settings && !word.empty() ? file.settings->node_called(word) : std::nullopt;
    return named ? read_configuration(text, path, named->id, as_pair) : file;
}

bool lacks_certificates(const Seen& seen) {
    std::error_code ignored;
    return seen.disk.settings && seen.disk.settings->get("quorum.device.net.tls") != "off" &&
           !std::filesystem::exists(kCertificates, ignored);
}

std::string recent_note(const std::string& path) {
    std::error_code missing;
    const auto written = std::filesystem::last_write_time(path, missing);
    const Result<std::string> note = read_state_file(path);
    return note && !missing && std::filesystem::file_time_type::clock::now() - written < kNightMax ? *note : "";
}

Status set_state_file(const std::string& path, const std::string& text) {
    if (!text.empty()) return replace_state_file(path, text, 0644);
    return unlink(path.c_str()) == 0 || errno == ENOENT ? Status(Done{})
                                                        : Error{formatted("{}: {}", path, std::strerror(errno))};
}

// Pacemaker and the quorum device have orders of their own, and sbd starts with the engine only.
bool is_other_dependent(const std::string& unit) {
    return unit != kEngineUnit && unit != kPacemakerUnit && unit != kDeviceUnit && unit != "sbd";
}

class Agent {
public:
    explicit Agent(const Invocation& invocation) : invocation_(invocation) {}
    Reply serve(const Action& action);

private:
    Status look_at_engine(Seen& seen);
    Status look(Seen& seen);
    Status write(NodeId node, const Contents& contents, const Seen& seen, const Files* fetched);
    void remember_units(const Seen& seen);
    static Status start(const char* unit, Boot boot);
    static Status start_device(Boot boot, const Seen& seen);
    static Status answer(const Result<Words>& names, Reply& reply) {
        return names ? (reply.names = *names, Status(Done{})) : names.error();
    }

    // These answer.
    Status run(const act::Look& action, Reply& reply);
    Status run(const act::CollectReport& action, Reply& reply);
    Status run(const act::CollectEvents& action, Reply& reply) const;
    Status run(const act::Lock& action, Reply& reply);
    static Status run(const act::PredictMove& action, Reply& reply);
    static Status run(const act::PredictShutdown& action, Reply& reply);
    Status run(const act::TryLinks& action, Reply& reply) const;
    Status run(const act::Mark& action, Reply& reply);
    Status run(const act::Finish& action, Reply&) const { return set_state_file(state_dir_ + kFinished, action.night); }
    static Status run(const act::RunCommand& action, Reply& reply);
    static Status run(const act::Reboot& action, Reply& reply);
    Status run(const act::Reload& action, Reply&) const { return reload_ring(invocation_.runtime_dir, action.untried); }
    Status run(const act::Commit&, Reply&) { return files_.commit(), units_.clear(), Done{}; }
    Status run(const act::Undo& action, Reply& reply);
    static Status run(const act::Fetch&, Reply& reply) { return reply.files = companion_files(), Done{}; }
    static Status run(const act::Settle& action, Reply&) { return pacemaker::settle(action.idle); }
    static Status run(const act::Forget& action, Reply& reply) {
        return answer(pacemaker::forget(action.nodes, action.in_stored_cib), reply);
    }

    // These are refused if the machine cannot be looked at.
    Status run(const act::Check& action, const Seen& seen) const;
    Status run(const act::FindLinks& action, const Seen& seen);
    static Status run(const act::Propose& action, const Seen& seen);
    Status run(const act::Write& action, const Seen& seen) { return write(action.node, action.contents, seen, nullptr); }
    Status run(const act::Join& action, const Seen& seen) {
        return write(action.node, action.contents, seen, &action.fetched);
    }
    Status run(const act::StopEngine& action, const Seen& seen);
    Status run(const act::StartEngine& action, const Seen& seen);
    Status run(const act::RestartEngine&, const Seen& seen) {
        return remember_units(seen), systemctl("restart", kEngineUnit);
    }
    static Status run(const act::StopDevice& action, const Seen& seen);
    static Status run(const act::StartDevice&, const Seen& seen) { return start_device(Boot::as_before, seen); }
    Status run(const act::StopPacemaker& action, const Seen& seen);
    static Status run(const act::StartPacemaker& action, const Seen& seen);
    Status run(const act::StartDependents& action, const Seen& seen) const;
    Status run(const act::Retire& action, const Seen& seen);
    static Status run(const act::Purge&, const Seen& seen) { return purge(seen.disk); }

    const Invocation& invocation_;
    std::string path_, state_dir_, mark_path_;
    config::Snapshot in_force_;
    UniqueFd lock_;
    std::shared_ptr<void> turn_;     // among the nodes that are to stop
    std::string text_, known_text_;  // on the disk; as the command has seen or written it
    OwnFiles files_;
    config::LinkTable links_;                          // for their trial
    std::string links_digest_;                         // of the file on the disk, if it has them
    std::vector<std::pair<std::string, Unit>> units_;  // as they were, once one has been touched
};

Status Agent::look_at_engine(Seen& seen) {
    const Result<Answer> status = ask(invocation_.runtime_dir, "status", invocation_.limit_ms);
    if (!status) return is_down(invocation_.runtime_dir) ? Status(Done{}) : status.error();
    Result<Answer> answer = ask(invocation_.runtime_dir, "configuration", invocation_.limit_ms);
    const auto snapshot = answer ? config::Snapshot::decode(as_bytes((*answer)["snapshot"].body)) : answer.error();
    if (!snapshot) return Error{"the motet that runs does not tell its configuration: " + snapshot.error().text};
    const Json supervisor = section(*status, "supervisor"), membership = section(*status, "membership"),
               quorum = section(*status, "quorum");
    in_force_ = *snapshot;
    path_ = (*answer)["file"].body;
    state_dir_ = text_of(supervisor, "state_dir");
    seen.running = true;
    seen.release = text_of(supervisor, "version");
    seen.id = static_cast<NodeId>(number_of(supervisor, "node"));
    seen.in_force = Settings::of(in_force_);
    seen.loaded = Settings::of(config::as_written(in_force_));
    seen.ignored_config = text_of(supervisor, "ignored_config");
    seen.held_mounts = text_of(supervisor, "held_mounts");
    if (seen.held_mounts.empty() && flag_of(supervisor, "may_hold_mounts", false))
        seen.held_mounts = "Motet is still looking for mounts that it holds from before the upgrade; try again in a moment";
    seen.key_in_force = seen.loaded.needs_key() ? text_of(supervisor, "key_fingerprint") : "";
    seen.file_changed = flag_of(supervisor, "file_changed", false);
    seen.not_in_force = text_of(membership, "not_in_force");
    seen.quorate = flag_of(quorum, "quorate", false);
    const auto votes = [&](const char* voter) {
        return quorum.is_object() && flag_of(quorum.value(voter, Json()), "votes_for_us", false);
    };
    seen.device_votes = votes("device") || votes("witness");
    const Json witness = membership.is_object() ? membership.value("witness_state", Json()) : Json();
    seen.witness_identity = text_of(witness, "identity");
    seen.witness_key = text_of(witness, "key");
    seen.witness_lacks_key = flag_of(witness, "lacks_key", false);
    seen.witness_sees_copy = flag_of(witness, "cluster_copy", false);
    for (const Json& one : list_of(witness, "addresses"))
        if (flag_of(one, "answers", false)) seen.witness_at.push_back(text_of(one, "address"));
    seen.ring = ring_in(*status);
    seen.controllers = nodes_with_pacemaker(*status);
    for (const Json& link : list_of(membership, "links"))
        seen.links[{number_of(link, "node"), number_of(link, "link")}] = flag_of(link, "connected", false);
    for (const Json& key : list_of(supervisor, "restart_needed_for"))
        if (key.is_string()) seen.waiting.push_back(key.get<std::string>());
    for (const Json& group : list_of(section(*status, "cpg"), "groups")) {
        constexpr std::string_view kLockspace = "dlm:ls:";
        const std::string name = text_of(group, "name");
        const auto is_here = [&](const Json& member) { return number_of(member, "node") == seen.id; };
        // DLM's names end with a zero byte.
        if (name.starts_with(kLockspace) && std::ranges::any_of(list_of(group, "members"), is_here))
            seen.lockspaces.push_back(name.substr(kLockspace.size(), name.find_first_of("?\\") - kLockspace.size()));
    }
    const health::Diagnosis diagnosis = health::diagnose(*status);
    seen.health = static_cast<int>(diagnosis.health);
    for (const Trouble& trouble : diagnosis.troubles) {
        seen.troubles.push_back(trouble.text);
        seen.trouble_names.push_back(trouble.name.str());
    }
    return Done{};
}

Status Agent::look(Seen& seen) {
    const config::Host host = config::this_host();
    seen.release = version();
    seen.host_name = host.name;
    seen.addresses = host.addresses;
    seen.proxmox = under_proxmox();
    Status good = look_at_engine(seen);
    if (!seen.running) {
        path_ = config_at_rest();
        state_dir_ = state_dir_at_rest();
    }
    const Result<std::string> text = read_file(path_);
    text_ = text ? *text : "";
    if (text)
        seen.disk = seen.running ? read_configuration(*text, path_, seen.id, seen.loaded.nodes().size() == 2)
                                 : read_at_rest(*text, path_, true);
    if (good && !text && access(path_.c_str(), F_OK) == 0) good = text.error();
    // A node that needs a key only after its restart has not read one yet, and will take that on its disk.
    if (seen.running && seen.loaded.needs_key() && !seen.in_force.needs_key())
        seen.key_in_force = seen.disk.key_fingerprint;
    // Users from uidgid.d are in force without being in the file.
    const auto whole = seen.file_changed ? compile(text_, path_, seen.id, Scrutiny::folder) : Error{""};
    for (const std::string& key :
         seen.disk.settings&& seen.running ? differing_keys(*seen.disk.settings, seen.loaded) : Words())
        if (key.starts_with("uidgid.") && (!seen.file_changed || (whole && whole->get_or(key, "") == seen.loaded.get(key))))
            for (Settings* settings : {&seen.loaded, &seen.in_force}) settings->set(key, seen.disk.settings->get(key));
    if (const Result<std::string> mark = read_state_file(state_dir_ + kMark)) seen.unfinished = *mark;
    seen.finished = recent_note(state_dir_ + kFinished);
    if (const Result<std::string> id = read_file("/proc/sys/kernel/random/boot_id")) seen.boot_id = *id;
    pacemaker::look(seen);
    seen.engine = unit_state(kEngineUnit);
    seen.qdevice = unit_state(kDeviceUnit);
    if (!good && geteuid() != 0)
        return Error{good.error().text + " A change needs root, or a user whom sudo lets run motetctl."};
    return good;
}

Status Agent::run(const act::Lock& action, Reply&) {
    const std::string path = invocation_.runtime_dir + "/change.lock";
    (void)mkdir(invocation_.runtime_dir.c_str(), 0755);
    UniqueFd file(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file)
        return Error{
            formatted("{}: {}; this needs root, or a user whom sudo lets run motetctl", path, std::strerror(errno))};
    for (int tries = 0; flock(file.get(), LOCK_EX | LOCK_NB) != 0; poll(nullptr, 0, kLockPauseMs))
        if (const Result<std::string> other = read_file(path); ++tries == kLockTries)
            return Error{formatted("another change is under way ({}); run this command when that change has ended",
                                   other ? *other : "")};
    if (ftruncate(file.get(), 0) == 0) (void)!pwrite(file.get(), action.holder.data(), action.holder.size(), 0);
    if (action.in_turn && !is_down(invocation_.runtime_dir)) {
        const auto turn =
            lock::await_turn(invocation_.runtime_dir, "motetctl-node-stop", static_cast<int>(kServiceLimit.count()));
        if (!turn) return turn.error();
        turn_ = *turn;
    }
    lock_ = std::move(file);
    return Done{};
}

Status Agent::run(const act::Check& action, const Seen& seen) const {
    const Result<Prepared> files = prepare(seen.disk, action.contents, action.node);
    if (!files) return files.error();
    if (Status good = can_write(*files); !good) return good;
    const std::string key(files->snapshot.get_or(config::kKeyfile, ""));
    // A key that is missing or unfit is about to be replaced, and a look at the machine would fail over it.
    struct stat file{};
    const bool mends_key = !files->key.empty() && !key.empty() &&
                           (stat(key.c_str(), &file) != 0 || !config::key_file_fault(key, file, true).empty());
    if (const auto here = compile(files->text, files->path, action.node, mends_key ? Scrutiny::folder : Scrutiny::machine);
        !here)
        return here.error();
    const Node self = Settings::of(files->snapshot).node(action.node).value_or(Node());
    const Node was =
        (seen.state() != nullptr && !action.starts ? seen.state()->node(action.node) : std::nullopt).value_or(Node());
    for (const std::string& address : self.addresses)
        if (!address.empty() && !was.has_any({address}) && !Node{0, "", {}, seen.addresses}.has_any({address}))
            return Error{formatted("this machine ({}) does not have the address {}", seen.host_name, address)};
    if (action.starts) {
        if (const NodeId taken = read_at_rest(files->text, files->path, false).self; taken != action.node && taken != 0)
            return Error{
                formatted("this machine is called {}, so it would take itself for node {}", seen.host_name, taken)};
        return systemctl("cat", kEngineUnit)
                   ? Status(Done{})
                   : Error{"systemd does not know the service motet here; install Motet's package"};
    }
    config::Snapshot fresh = files->snapshot;
    fresh.erase("totem.key");
    // A reload that follows a restart is judged by the reader when its turn comes.
    if (seen.running && seen.id == action.node && fresh.get("totem.transport") == in_force_.get("totem.transport"))
        for (const config::Finding& finding : config::merge(in_force_, fresh).findings)
            if (!finding.warning) return Error{formatted("{}: {}", finding.key, finding.text)};
    return Done{};
}

// Host names get the addresses that a reload would give them.
Status Agent::run(const act::FindLinks& action, const Seen& seen) {
    const Result<Prepared> files = prepare(seen.disk, action.contents, action.node);
    const Result<config::Snapshot> next =
        files ? as_reloaded(files->text, files->path, action.node, in_force_) : files.error();
    if (!next) return next.error();
    links_ = config::LinkTable::of(config::derive(*next));
    const auto written = [](const Settings& settings) {
        std::map<NodeId, Words> all;
        for (const Node& node : settings.nodes()) all[node.id] = node.written;
        return all;
    };
    const bool on_disk = seen.disk.settings && written(*seen.disk.settings) == written(Settings::of(files->snapshot));
    links_digest_ = on_disk ? config::key_fingerprint(as_bytes(text_)) : "";
    return Done{};
}

Status Agent::run(const act::TryLinks&, Reply& reply) const {
    const Result<std::string> failure = ctl::try_links(invocation_.runtime_dir, links_, links_digest_);
    if (failure && !failure->empty()) reply.names = {*failure};
    return failure ? Status(Done{}) : failure.error();
}

// With `fetched` the machine becomes a new node.
Status Agent::write(NodeId node, const Contents& contents, const Seen& seen, const Files* fetched) {
    if (text_ != known_text_) return Error{path_ + " has changed since motetctl read it; is somebody editing the file?"};
    const Result<Prepared> files = prepare(seen.disk, contents, node);
    if (!files) return files.error();
    Status good = Done{};
    if (fetched != nullptr) {
        remember_units(seen);
        good = systemctl("stop", kEngineUnit);
        if (good) good = files_.make_room(seen.disk, *files, *fetched);
    }
    if (good) good = files_.write(*files, contents.old_text);
    known_text_ = files->text;
    return good;
}

void Agent::remember_units(const Seen& seen) {
    if (!units_.empty()) return;
    units_.emplace_back(kEngineUnit, Unit{true, seen.engine.enabled, seen.running});
    for (const std::string& unit : units_needing_engine()) units_.emplace_back(unit, unit_state(unit));
}

// Disabled first, so that a machine which boots half way stays quiet.
Status Agent::run(const act::StopEngine& action, const Seen& seen) {
    remember_units(seen);
    for (const auto& [unit, state] : units_)
        if (Status good = action.disables ? systemctl("disable", unit) : Done{}; !good && state.installed) return good;
    // The command that starts the node may be another one. A full disk must not keep the node from stopping.
    Words stopped = lines_of(recent_note(state_dir_ + kStoppedUnits));
    for (const auto& [unit, state] : units_)
        if (state.active && !state.enabled && is_other_dependent(unit) && !std::ranges::contains(stopped, unit))
            stopped.push_back(unit);
    (void)set_state_file(state_dir_ + kStoppedUnits, action.disables ? "" : joined(stopped, "\n"));
    return systemctl("stop", kEngineUnit);
}

Status Agent::run(const act::StopDevice& action, const Seen&) {
    const Status disabled = action.disables ? systemctl("disable", kDeviceUnit) : Done{};
    return disabled ? systemctl("stop", kDeviceUnit) : disabled;
}

Status Agent::run(const act::StopPacemaker& action, const Seen& seen) {
    remember_units(seen);
    if (Status good = action.hands_over && seen.pacemaker.active ? pacemaker::hand_over(seen.id) : Done{}; !good)
        return good;
    if (!action.together.empty()) {
        pacemaker::stand_by(action.together);
        if (Status good = action.even_if_it_hangs ? Done{} : pacemaker::await_stops(action.together); !good) return good;
    }
    return systemctl("stop", kPacemakerUnit);
}

Status Agent::start(const char* unit, Boot boot) {
    const Status good = boot == Boot::as_before ? Done{} : systemctl(boot == Boot::enabled ? "enable" : "disable", unit);
    return good ? systemctl("start", unit) : good;
}

// A node that boots into the cluster needs its device's vote then, too.
Status Agent::start_device(Boot boot, const Seen& seen) {
    if (boot == Boot::as_before && (unit_state(kEngineUnit).enabled || seen.pacemaker.enabled)) boot = Boot::enabled;
    (void)systemctl("reset-failed", kDeviceUnit);  // of its limit of starts
    if (Status good = start(kDeviceUnit, boot); good || !lacks_certificates(seen)) return good;
    return Error{"corosync-qdevice does not start without certificates; see corosync-qdevice-net-certutil(8)"};
}

Status Agent::run(const act::StartEngine& action, const Seen& seen) {
    remember_units(seen);
    const Status good = start(kEngineUnit, action.boot);
    return good && action.with_device ? start_device(action.boot, seen) : good;
}

Status Agent::run(const act::StartPacemaker& action, const Seen& seen) {
    if (seen.pacemaker.active) pacemaker::end_standby();
    return start(kPacemakerUnit, action.boot);
}

Status Agent::run(const act::StartDependents&, const Seen&) const {
    // After a boot systemd has not loaded a unit that is not enabled, and does not list it.
    Words units = units_needing_engine();
    const Words stopped = lines_of(recent_note(state_dir_ + kStoppedUnits));
    units.append_range(stopped);
    for (const std::string& unit : units) {
        if (!is_other_dependent(unit)) continue;
        const Unit state = unit_state(unit);
        if (Status good = (state.enabled || (state.installed && std::ranges::contains(stopped, unit))) && !state.active
                              ? systemctl("start", unit)
                              : Done{};
            !good)
            return good;
    }
    unlink((state_dir_ + kStoppedUnits).c_str());
    return Done{};
}

// What was begun must be taken back also when Motet hangs.
Status Agent::run(const act::Undo& action, Reply&) {
    Seen seen;
    (void)look(seen);
    Status good = units_.empty() ? Done{} : systemctl("stop", kEngineUnit);
    if (good) good = files_.undo();
    if (const Result<std::string> text = read_file(seen.disk.path); good && text && action.contents) {
        const Result<Prepared> files =
            prepare(read_configuration(*text, seen.disk.path, action.node, true), *action.contents, action.node);
        good = files ? files_.write(*files, std::nullopt) : files.error();
    }
    for (const auto& [unit, state] : units_) {
        if (good && state.installed && state.enabled != unit_state(unit).enabled)
            good = systemctl(state.enabled ? "enable" : "disable", unit);
        if (good && state.active) good = systemctl("start", unit);
    }
    if (good && !units_.empty()) unlink((state_dir_ + kStoppedUnits).c_str());
    units_.clear();
    return good;
}

Status Agent::run(const act::Look& action, Reply& reply) {
    Seen& seen = reply.seen;
    Status good = look(seen);
    if (!action.given.empty())
        seen.given =
            read_configuration(action.given, seen.disk.path.empty() || seen.unused() ? place_for_config(true) : path_, 0,
                               seen.loaded.nodes().size() == 2);
    if (!action.fenced.empty()) examine(invocation_, seen, action.fenced, pacemaker::Depth::thorough);
    seen.has_primary = seen.managed && seen.managed->primaries.contains(seen.id);
    seen.pacemaker_ends_dlm = !action.fenced.empty() && seen.pacemaker.active && !seen.lockspaces.empty() &&
                              !unit_state("dlm").active && pacemaker::may_end_dlm(seen.id);
    const bool secrets = action.secrets && lock_;
    if (secrets) known_text_ = text_;
    for (File* file : {&seen.disk, &seen.given})
        if (!secrets) file->text = file->key = "";
    return good;
}

// A report is wanted most when Motet hangs.
Status Agent::run(const act::CollectReport&, Reply& reply) {
    Seen seen;
    (void)look(seen);
    reply.files = collect_report(invocation_, path_);
    return Done{};
}

Status Agent::run(const act::CollectEvents&, Reply& reply) const {
    const Outcome events = run_one({{"/proc/self/exe", "--runtime-dir", invocation_.runtime_dir, "--json", "events"}},
                                   std::chrono::seconds(10));
    reply.files = {
        {"events", events.output}, {"fencing", fencing_history(invocation_)}, {"warnings", journal_warnings(invocation_)}};
    return events.status == 0 ? Status(Done{}) : Error{events.complaint()};
}

Status Agent::run(const act::PredictMove& action, Reply& reply) {
    reply.obstacle = pacemaker::obstacle_to_stop(action.nodes, false);
    return answer(pacemaker::stranded(action.nodes, action.they_return, reply.resources, reply.moves), reply);
}

Status Agent::run(const act::PredictShutdown& action, Reply& reply) {
    reply.obstacle = pacemaker::obstacle_to_stop(action.nodes, true);
    return Done{};
}

Status Agent::run(const act::Mark& action, Reply&) {
    const std::string path = state_dir_ + kMark;
    // A restart may have brought another state directory.
    if (const std::string earlier = std::exchange(mark_path_, path); earlier != path) unlink(earlier.c_str());
    return set_state_file(path, action.text);
}

// Its output goes where its errors go, which is no pipe that a daemon started by it could hold open.
Status Agent::run(const act::RunCommand& action, Reply&) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{"no temporary folder can be made"};
    const std::string log = scratch.path() + "/output";
    const Outcome done = run_one({{"timeout", "--kill-after=10", std::to_string(kCommandLimit.count()), "/bin/sh", "-c",
                                   R"(/bin/sh -c "$1" >"$2" 2>&1)", "sh", action.text, log}},
                                 kCommandLimit + std::chrono::minutes(1));
    if (done.status == 0) return Done{};
    const Result<std::string> output = read_file(log, kOutputLinesShown * 200);
    Words lines = lines_of(output ? *output : done.errors);
    lines.erase(lines.begin(), lines.end() - static_cast<std::ptrdiff_t>(std::min(lines.size(), kOutputLinesShown)));
    return Error{formatted("the command has ended with status {}{}{}", done.status, lines.empty() ? "" : ":\n  ",
                           joined(lines, "\n  "))};
}

Status Agent::run(const act::Reboot&, Reply&) {
    const Outcome done = run_one({{"systemctl", "reboot"}}, std::chrono::minutes(1));
    return done.status == 0 ? Status(Done{}) : Error{"systemctl reboot: " + done.complaint()};
}

Status Agent::run(const act::Propose& action, const Seen& seen) {
    const Result<Prepared> files = prepare(seen.disk, action.contents, 0);
    return files ? propose(*files) : files.error();
}

Status Agent::run(const act::Retire&, const Seen& seen) {
    unlink((formatted("{}/witness_{}", state_dir_, seen.disk.self)).c_str());  // it has the key for the witness
    return files_.retire(seen.disk);
}

Reply Agent::serve(const Action& action) {
    Reply reply;
    const auto carry_out = [&](const auto& one) {
        if constexpr (requires { run(one, reply); }) {
            return run(one, reply);
        } else {
            Seen seen;
            const Status good = look(seen);
            return good ? run(one, seen) : good;
        }
    };
    const Status good =
        needs_lock(action) && !lock_ ? Error{"the command does not hold this node's lock"} : std::visit(carry_out, action);
    if (!good) reply.error = good.error().text;
    return reply;
}

}  // namespace

std::function<Reply(const Action&)> make_agent(const Invocation& invocation) {
    return [agent = std::make_shared<Agent>(invocation)](const Action& action) { return agent->serve(action); };
}

}  // namespace motet::ctl
