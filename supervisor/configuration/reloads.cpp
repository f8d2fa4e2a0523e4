#include "supervisor/configuration/reloads.h"

#include <algorithm>
#include <utility>

#include "libs/base/status_words.h"
#include "libs/base/text.h"
#include "libs/config/key_file.h"
#include "supervisor/log/logging.h"
#include "supervisor/machine/scheduling.h"

namespace motet::supervisor {
namespace {

constexpr Duration kTakeMax = seconds(5);  // for membership to confirm a new configuration
// For a new membership process to be in a ring with it.
constexpr Duration kTakeBySuccessorMax = seconds(10);
// Further ones are dropped with a line in the log. Changes that follow each other are one task.
constexpr std::size_t kTasksMax = 64, kChangeBytesMax = std::size_t{1} << 20;

std::string lines_that_fit(const std::vector<std::string>& lines) {
    std::string out;
    for (const std::string& line : lines) {
        if (out.size() + line.size() > control::kBodyMax / 4) break;
        out += (out.empty() ? "" : "\n") + line;
    }
    return out;
}

Result<UniqueFd> key_of(Configuration& configuration) {
    const std::string text = std::exchange(configuration.key, {});
    if (!configuration.report.needs_key) return UniqueFd();
    return open_key(std::string(configuration.snapshot.get_or(config::kKeyfile, "")), text);
}

}  // namespace

Status Reloads::open() {
    Result<UniqueFd> key = key_of(node_.configuration);
    if (!key) return key.error();
    node_.key = std::move(*key);
    look_after_key();
    if (const auto ignored = ignored_file()) MOTET_LOG(warning, "%s", ignored->text.c_str());
    return Done{};
}

void Reloads::look_after_key() {
    key_lock_ = lock_key(node_.key);
    if (const std::string exposed = key_exposure(); !exposed.empty()) MOTET_LOG(warning, "%s", exposed.c_str());
}

std::string Reloads::key_exposure() const {
    return node_.key ? supervisor::key_exposure(std::string(node_.snapshot().get_or(config::kKeyfile, node_.config_file)))
                     : "";
}

// Who names a file with --config has chosen.
std::optional<config::IgnoredFile> Reloads::ignored_file() const {
    return node_.options.config.empty() ? config::ignored_file(node_.config_file) : std::nullopt;
}

void Reloads::on_hup() {
    const std::size_t worker = children_.plan().serving(kCfgService);
    if (children_.state().stopping()) return;
    if (children_.state().phase(worker) == Phase::ready &&
        control::send(children_[worker].control.get(), control::header_of(control::Type::reload)))
        return;
    MOTET_LOG(error, "%s does not serve at the moment, so nobody can ask the ring to reload; send the signal again",
              children_.plan()[worker].program);
}

void Reloads::change(ByteView keys) {
    const bool joins =
        tasks_.size() > 1 && tasks_.back().step == Step::change && tasks_.back().changes.size() < kChangeBytesMax;
    Task task{Step::change};
    Writer out(joins ? tasks_.back().changes : task.changes);
    out.u32(static_cast<std::uint32_t>(keys.size()));
    out.bytes(keys);
    if (!joins) add(std::move(task));
}

void Reloads::look_up(ByteView links) {
    if (tasks_.empty()) add({Step::look_up, 0, Bytes(links.begin(), links.end())});
}

void Reloads::add(Task task) {
    if (children_.state().stopping()) return;
    if (run_ && tasks_.front().step == Step::look_up) run_->give_up();
    if (tasks_.size() == kTasksMax) {
        MOTET_LOG(error, "a change of the configuration is dropped: %zu others wait for motet-config", kTasksMax);
        return;
    }
    tasks_.push_back(std::move(task));
    work();
}

void Reloads::work() {
    while (!run_ && !tasks_.empty()) {
        begin(tasks_.front());
        if (!run_) tasks_.pop_front();
    }
}

void Reloads::begin(const Task& task) {
    if (task.step == Step::commit) return switch_over(task.number);
    if (task.step == Step::discard) {
        if (prepared_ && prepared_->number == task.number) prepared_.reset();
        return;
    }
    if (task.step == Step::prepare) {
        prepared_.reset();
        MOTET_LOG(notice, "reading %s again", node_.config_file.c_str());
    }
    const Bytes running = node_.snapshot().encode();
    const char* mode = task.step == Step::prepare ? "--running" : task.step == Step::change ? "--changes" : "--look-up";
    // With less weight than the workers it would starve on a node that they keep busy.
    const int nice = scheduling_of(node_.snapshot()).worker_nice;
    Result<ConfigurationRun> run = ConfigurationRun::begin(node_.programs, node_.config_file, node_.options.node, node_.now,
                                                           running, mode, task.changes, nice);
    if (!run) return finish(task, {.errors = {run.error().text}});
    run_.emplace(std::move(*run));
    node_.watch_end(run_->pidfd(), Part::reloads, 0);
    node_.watch(run_->errors_fd(), Part::reloads, 1);
}

void Reloads::on_ready(const loop::Ready& ready) {
    if (!run_) return;
    if (Node::number_of(ready.tag) == 1) {
        run_->read_errors();
        if (ready.hung_up) node_.poller->remove(run_->errors_fd());
        return;
    }
    std::optional<Reading> reading = run_->look();
    if (!reading) return;
    run_.reset();
    const Task task = std::move(tasks_.front());
    tasks_.pop_front();
    finish(task, std::move(*reading));
    work();
}

void Reloads::on_time() {
    if (run_ && node_.now >= run_->deadline()) run_->give_up();
    if (node_.now >= taking_due_) on_taken({taking_, 0}, "membership has not confirmed the change within 5 s");
}

void Reloads::finish(const Task& task, Reading reading) {
    if (task.step == Step::prepare) return finish_prepare(task.number, std::move(reading));
    const bool by_names = task.step == Step::look_up;
    if (!by_names || !reading.early) reading.log_problems();
    if (!reading.configuration || (by_names && reading.configuration->report.changes.empty())) return;
    node_.configuration = std::move(*reading.configuration);
    put_into_force_();
    for (const std::string& change : node_.configuration.report.changes)
        MOTET_LOG(notice, "%s: %s", by_names ? "a host name has another address" : "changed by a client", change.c_str());
    if (!node_.configuration.report.changes.empty()) (void)spread(0, true);
}

void Reloads::refuse(std::uint64_t number, const std::string& why) {
    last_outcome_ = "refused: " + why.substr(0, why.find('\n'));
    MOTET_LOG(error, "%s is refused; the configuration in force stays", node_.config_file.c_str());
    answer(control::header_of(control::Prepared{.number = number}), why);
}

void Reloads::finish_prepare(std::uint64_t number, Reading reading) {
    // This process looks at files only when motet-config has just shown that their disk answers.
    if (const auto ignored = reading.early ? std::nullopt : ignored_file()) {
        MOTET_LOG(warning, "%s", ignored->text.c_str());
        if (ignored->newer) return refuse(number, "the file that was changed last is not the one in use: " + ignored->text);
    }
    reading.log_problems();
    if (!reading.configuration) return refuse(number, lines_that_fit(reading.errors));
    Result<UniqueFd> key = key_of(*reading.configuration);
    if (!key) {
        MOTET_LOG(error, "%s", key.error().text.c_str());
        return refuse(number, key.error().text);
    }
    const config::Report& report = reading.configuration->report;
    const bool rekeyed = report.encryption_changed || !same_key(*key, node_.key);
    const control::Prepared good{
        .number = number,
        .good = 1,
        .differences = (rekeyed ? control::Prepared::kRekeyed : 0) | (report.moved ? control::Prepared::kMoved : 0),
        .key_check = key_check(node_.key, *key)};
    prepared_.emplace(Prepared{number, std::move(*reading.configuration), std::move(*key), rekeyed});
    prepared_->key_lock = lock_key(prepared_->key);
    answer(control::header_of(good), {});
}

// The ring waits for what this node says, so an answer that was lost with the worker of cfg is given to its successor. One
// that it knows already changes nothing.
void Reloads::answer(const control::Header& header, std::string_view body) {
    answer_ = Answer{header, std::string(body)};
    answer_again();
}

void Reloads::answer_again() {
    const std::size_t worker = children_.plan().serving(kCfgService);
    if (!answer_ || children_.state().phase(worker) != Phase::ready) return;
    const Answer last = *answer_;
    const bool with_file = last.header.type == static_cast<std::uint32_t>(control::Type::prepared) && prepared_ &&
                           prepared_->number == control::fields_of<control::Prepared>(last.header).number;
    const int file = with_file ? prepared_->configuration.file.get() : -1;
    children_.tell(worker, last.header, as_bytes(last.body), {&file, with_file ? 1U : 0U});
}

void Reloads::switch_over(std::uint64_t number) {
    if (!prepared_ && number == taking_ && number != 0) {  // the successor of a worker asks again
        if (!under_way()) answer(control::header_of(control::Applied{number, last_outcome_ == kReloadDone}), last_outcome_);
        return;
    }
    if (!prepared_ || prepared_->number != number)
        return answer(control::header_of(control::Applied{number, 0}), "nothing was prepared under this number");
    node_.configuration = std::move(prepared_->configuration);
    const bool rekeyed = prepared_->rekeyed;
    if (rekeyed) node_.key = std::move(prepared_->key);
    look_after_key();
    prepared_.reset();
    ++count_;
    last_outcome_ = kReloadDone;
    const config::Report& report = node_.configuration.report;
    last_changes_ = report.changes;
    if (rekeyed && node_.key) last_changes_.push_back("the key is now " + fingerprint(node_.key));
    std::vector<std::string> audited = report.audited;
    if (rekeyed && node_.key) audited.push_back(last_changes_.back());
    for (const std::string& changes : audited)
        logging::note({.is = {.kind = spool::Kind::audit, .allowed = true}, .process = "motet", .text = "\n" + changes});
    for (const std::string& change : last_changes_) MOTET_LOG(notice, "reload: %s", change.c_str());
    if (last_changes_.empty())
        MOTET_LOG(notice, "%s: no setting has changed that can change while the node runs", node_.config_file.c_str());
    if (!report.waiting.empty())
        MOTET_LOG(warning, "restart motet to use the new value of: %s", joined(report.waiting).c_str());
    put_into_force_();
    // A successor has it from its start.
    if (const int key = node_.key.get(); rekeyed && node_.key)
        children_.tell(kMembership, control::header_of(control::Type::key), {}, {&key, 1});
    taking_ = number;
    // Where membership cannot be asked its successor answers, with its first ring.
    taking_due_ = node_.now + (spread(number, false) ? kTakeMax : kTakeBySuccessorMax);
}

// To membership first: it alone can fail, and is asked whether it did. A child that kept the old configuration would
// disagree with all others: it is replaced, and its successor starts with the new one.
bool Reloads::spread(std::uint64_t number, bool by_client) {
    const int file = node_.configuration.file.get();
    bool asked = false;
    for (std::size_t i = 0; i < children_.plan().size(); ++i) {
        const std::uint64_t level = log::packed(logging::level_of(children_.plan()[i].program), log::shown_places());
        const bool sent = children_.tell(i, control::header_of(control::Config{number, level, by_client}), {}, {&file, 1});
        if (i == kMembership) asked = sent;
    }
    return asked;
}

void Reloads::on_taken(const control::ConfigTaken& taken, std::string_view why) {
    if (taking_due_ == kNever || taken.number != taking_) return;
    taking_due_ = kNever;
    const std::string reason(why.substr(0, control::kLineMax));
    if (taken.done != 0) {
        MOTET_LOG(notice, "the new configuration is in force");
    } else {
        last_outcome_ = "not carried out: " + reason;
        MOTET_LOG(error, "the new configuration is in force, but not in membership: %s", reason.c_str());
    }
    answer(control::header_of(control::Applied{taken.number, taken.done != 0}), reason);
}

void Reloads::on_child_ready(std::size_t index) {
    if (index == kMembership) on_taken({taking_, 1}, {});  // it has begun with the new configuration
    if (index == children_.plan().serving(kCfgService)) answer_again();
}

void Reloads::on_membership_exit() {
    if (taking_due_ != kNever) taking_due_ = node_.now + kTakeBySuccessorMax;
}

void Reloads::resume() {
    look_after_key();
    if (prepared_) prepared_->key_lock = lock_key(prepared_->key);
}

}  // namespace motet::supervisor
