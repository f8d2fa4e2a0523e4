// What the worker of cfg asks of the daemon: stop, die, log files, and a new configuration in two steps. First the file is
// read and nothing changes; then, when the ring has agreed, what was read is put into force and given to every child.
// Whether to do any of this is not decided here.
#include <algorithm>
#include <csignal>
#include <utility>

#include "libs/base/log.h"
#include "libs/config/changes.h"
#include "supervisor/keyfile.h"
#include "supervisor/logging.h"
#include "supervisor/parts.h"
#include "supervisor/supervisor.h"

namespace motet::supervisor {
namespace {

constexpr Duration kTakeMax = seconds(5);         // for membership to confirm a new configuration
constexpr std::size_t kChangesShown = 64;         // lines in the log; further changes are counted
constexpr int kExitKilled = 255;                  // as Corosync

// Numbers of cfg::Operation, which the worker's room defines; a worker's word, so unknown ones are possible.
enum Operation : std::uint64_t { kStop = 1, kDie, kReopenLogs, kPrepare, kCommit, kDiscard };

std::string joined(const std::vector<std::string>& lines) {
    std::string out;
    for (const std::string& line : errors_of(lines)) {
        if (out.size() + line.size() > control::kBodyMax / 4) break;
        out += (out.empty() ? "" : "\n") + line;
    }
    return out;
}

}  // namespace

// The child that serves cfg; plan_.size() if there is none.
std::size_t Supervisor::cfg_worker() const {
    for (std::size_t i = 0; i < plan_.size(); ++i)
        if (contains(plan_[i].services, kCfgService)) return i;
    return plan_.size();
}

void Supervisor::on_operation(const control::Message& message) {
    const std::uint64_t number = message.header.b;
    const std::string text(as_text(message.body));
    switch (message.header.a) {
        case kStop: return stop_with(kExitOk, ("request of a client: " + text).c_str());
        case kDie: return die(text);
        case kReopenLogs:
            logging::reopen();
            MOTET_LOG(notice, "log files reopened");
            return;
        case kPrepare: return prepare(number);
        case kCommit: return commit(number);
        case kDiscard:
            if (prepared_ && prepared_->number == number) prepared_.reset();
            return;
        default: MOTET_LOG(error, "the worker of cfg asks for unknown operation %llu", static_cast<unsigned long long>(message.header.a));
    }
}

// Without leaving the ring: who kills a node wants it silent, not polite.
void Supervisor::die(const std::string& why) {
    MOTET_LOG(error, "%s; exiting with status 255 and not to be started again by itself", why.c_str());
    notify_.say("STOPPING=1\nSTATUS=killed\n");
    for (const Child& child : children_)
        if (child.process.pid > 0) send_signal(child.process, SIGKILL);
    quit_ = kExitKilled;
}

// The ring is asked to reload, as a client would; where nobody serves cfg this node reloads alone.
void Supervisor::on_hup() {
    if (state_.stopping()) return;
    const std::size_t worker = cfg_worker();
    if (worker == plan_.size()) return prepare(0);
    if (state_.phase(worker) == Phase::ready && control::send(children_[worker].control.get(), control::header_of(control::Type::reload))) return;
    MOTET_LOG(error, "%s does not serve at the moment, so nobody can ask the ring to reload; send the signal again", plan_[worker].program);
}

// Who names a file with --config has chosen.
std::optional<config::IgnoredFile> Supervisor::ignored_file() const {
    const auto ignored = start_.options.config.empty() ? config::ignored_file(start_.config_file) : std::nullopt;
    two_files_ = ignored.has_value();
    return ignored;
}

void Supervisor::prepare(std::uint64_t number) {
    if (state_.stopping()) return;
    prepared_.reset();
    if (reload_) {
        prepare_next_ = number;   // the file may have changed since the run began
        return;
    }
    if (const auto ignored = ignored_file()) {
        MOTET_LOG(warning, "%s", ignored->text.c_str());
        if (ignored->newer) return refuse(number, "the file that was changed last is not the one in use: " + ignored->text);
    }
    MOTET_LOG(notice, "reading %s again", start_.config_file.c_str());
    const Bytes running = start_.configuration.snapshot.encode();
    Result<ConfigurationRun> run = ConfigurationRun::begin(start_.libexec, start_.config_file, start_.options.node, now_, running);
    if (!run) return refuse(number, run.error().text);
    preparing_ = number;
    reload_.emplace(std::move(*run));
    watch_reload();
}

void Supervisor::refuse(std::uint64_t number, const std::string& why) {
    last_reload_ = "refused: " + why.substr(0, why.find('\n'));
    MOTET_LOG(error, "%s is refused; the configuration in force stays", start_.config_file.c_str());
    if (number != 0) answer_cfg(control::header_of(control::Type::prepared, number, 0), why);
}

void Supervisor::on_reload() {
    if (!reload_) return;
    const ConfigurationRun::State state = reload_->look();
    if (state == ConfigurationRun::State::running) return;
    const std::vector<std::string> lines = reload_->problems();
    std::optional<Configuration> fresh;
    if (state == ConfigurationRun::State::good) fresh = reload_->take();
    reload_.reset();   // its descriptors leave the poller with it
    for (const std::string& line : fresh ? fresh->warnings : lines) log_problem(line);
    if (prepare_next_) {
        const std::uint64_t next = *prepare_next_;
        prepare_next_.reset();
        return prepare(next);
    }
    if (!fresh) return refuse(preparing_, joined(lines));

    Result<UniqueFd> key = open_key(fresh->snapshot, std::exchange(fresh->key, {}));
    if (!key) {
        MOTET_LOG(error, "%s", key.error().text.c_str());
        return refuse(preparing_, key.error().text);
    }
    const config::Snapshot& running = start_.configuration.snapshot;
    const bool rekeyed = config::encryption_changed(running, fresh->snapshot) || !same_key(*key, key_);
    const std::uint64_t flags = (rekeyed ? 1u : 0u) | (config::moved(running, fresh->snapshot) ? 2u : 0u);
    const std::uint32_t check = key_check(key_, *key);
    prepared_.emplace(Prepared{preparing_, std::move(*fresh), std::move(*key), rekeyed});
    prepared_->key_lock = lock_key(prepared_->key);
    if (preparing_ == 0) return commit(0);
    answer_cfg(control::header_of(control::Type::prepared, preparing_, 1, flags, check), {});
}

// The ring waits for what this node says, so an answer that was lost with the worker of cfg is given to its successor. One that it
// knows already changes nothing.
void Supervisor::answer_cfg(const control::Header& header, std::string_view body) {
    answer_ = Answer{header, std::string(body)};
    answer_cfg_again();
}

void Supervisor::answer_cfg_again() {
    const std::size_t worker = cfg_worker();
    if (!answer_ || worker == plan_.size() || state_.phase(worker) != Phase::ready) return;
    const Answer answer = *answer_;
    const bool file = answer.header.type == static_cast<std::uint32_t>(control::Type::prepared) && prepared_ && prepared_->number == answer.header.a;
    const int fds[] = {file ? prepared_->configuration.file.get() : -1};
    tell(worker, answer.header, as_bytes(answer.body), std::span(fds, file ? 1 : 0));
}

void Supervisor::commit(std::uint64_t number) {
    if (!prepared_ || prepared_->number != number)
        return answer_cfg(control::header_of(control::Type::applied, number, 0), "nothing was prepared under this number");
    const config::Snapshot before = std::move(start_.configuration.snapshot);
    start_.configuration = std::move(prepared_->configuration);
    const bool rekeyed = prepared_->rekeyed;
    if (rekeyed) key_ = std::move(prepared_->key);
    look_after_key();
    prepared_.reset();
    ++reloads_;
    last_reload_ = "done";
    const std::vector<config::Change> changed = config::changes(before, start_.configuration.snapshot);
    last_changes_.clear();
    for (std::size_t i = 0; i < changed.size() && i < kChangesShown; ++i) last_changes_.push_back(config::describe(changed[i]));
    if (changed.size() > kChangesShown) last_changes_.push_back("and " + std::to_string(changed.size() - kChangesShown) + " more changes");
    if (rekeyed && key_) last_changes_.push_back("the key is now " + fingerprint(key_));
    for (const std::string& change : last_changes_) MOTET_LOG(notice, "reload: %s", change.c_str());
    if (last_changes_.empty()) MOTET_LOG(notice, "%s: nothing that can change while the node runs has changed", start_.config_file.c_str());
    std::string waiting;
    for (const std::string& key : config::waiting_for_restart(start_.configuration.snapshot)) waiting += (waiting.empty() ? "" : ", ") + key;
    if (!waiting.empty()) MOTET_LOG(warning, "restart motet to use the new value of: %s", waiting.c_str());
    const Access access_before = access_;
    access_.configure(start_.configuration.snapshot);
    review_clients(access_before);
    put_into_force();
    if (rekeyed && key_) {
        const int key[] = {key_.get()};
        tell(kMembership, control::header_of(control::Type::key), {}, key);   // a successor has it from its start
    }
    taking_ = number;
    // Where membership cannot be asked its successor answers, with its first ring.
    taking_due_ = now_ + (spread_configuration(number, false) ? kTakeMax : kTakeBySuccessorMax);
}

void Supervisor::look_after_key() {
    key_lock_ = lock_key(key_);
    if (const std::string exposed = key_exposure(start_.configuration.snapshot, start_.config_file); !exposed.empty()) MOTET_LOG(warning, "%s", exposed.c_str());
}

// What of the configuration is the supervisor's own.
void Supervisor::put_into_force() {
    limits_ = ConnectionLimits::of(start_.configuration.snapshot);
    configure_patience();
    configure_watchdog();
    logging::configure(start_.configuration.snapshot, start_.options.log_level);
}

// To membership first: it alone can fail, and is asked whether it did. A child that kept the old configuration would disagree with all
// others: it is replaced, and its successor starts with the new one.
bool Supervisor::spread_configuration(std::uint64_t number, bool by_client) {
    const int fds[] = {start_.configuration.file.get()};
    bool asked = false;
    for (std::size_t i = 0; i < plan_.size(); ++i) {
        const std::uint64_t level = log::packed(logging::level_of(plan_[i].program), log::shown_places());
        const bool sent = tell(i, control::header_of(control::Type::config, number, level, by_client ? 1 : 0), {}, fds);
        if (i == kMembership) asked = sent;
    }
    return asked;
}

void Supervisor::on_config_taken(std::uint64_t number, bool good, std::string_view why) {
    if (taking_due_ == kNever || number != taking_) return;
    taking_due_ = kNever;
    if (!good) last_reload_ = "not carried out: " + std::string(why);
    if (good) MOTET_LOG(notice, "the new configuration is in force");
    else MOTET_LOG(error, "the new configuration is in force, but not in membership: %.*s", static_cast<int>(why.size()), why.data());
    if (number != 0) answer_cfg(control::header_of(control::Type::applied, number, good ? 1 : 0), why);
}

}  // namespace motet::supervisor
