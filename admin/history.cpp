#include "admin/history.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <deque>
#include <thread>
#include <utility>

#include "admin/render.h"
#include "libs/base/event_files.h"
#include "libs/loop/loop.h"

namespace motet::admin {
namespace {

using File = control::OpenFile::File;

constexpr off_t kReadMax = off_t{2} << 20;  // of the end of a file
constexpr std::size_t kWaitingShownMax = 512;
constexpr Duration kSyncEvery = milliseconds(100);

off_t size_of(int fd) {
    struct stat st{};
    return fstat(fd, &st) == 0 ? st.st_size : 0;
}

std::int64_t time_of(std::string_view line) {
    constexpr std::string_view kTime = "{\"time_ms\":";
    std::int64_t time = 0;
    if (line.starts_with(kTime)) std::from_chars(line.data() + kTime.size(), line.data() + line.size(), time);
    return time;
}

std::string end_of(int fd, off_t size) {
    std::string text(static_cast<std::size_t>(std::min(size, kReadMax)), '\0');
    text.resize(static_cast<std::size_t>(
        std::max<ssize_t>(pread(fd, text.data(), text.size(), size - static_cast<off_t>(text.size())), 0)));
    return text;
}

// Only lines that look like whole objects: a machine may have died while one was written.
template <class Take>
void each_object(std::string_view text, Take take) {
    for (std::size_t from = 0, end = 0; from < text.size(); from = end + 1) {
        end = std::min(text.find('\n', from), text.size());
        if (end > from + 1 && text[from] == '{' && text[end - 1] == '}') take(std::string(text.substr(from, end - from)));
    }
}

}  // namespace

void History::load(std::string_view text) {
    cut_ = !text.empty() && text.back() != '\n';
    const std::lock_guard lock(mutex_);
    each_object(text, [this](std::string line) { keep(std::move(line)); });
}

bool History::succeeded(int failure) {
    const std::string now = failure == 0 ? ""
                                         : std::string(name_) +
                                               " in the state directory cannot be written: " + std::strerror(failure) +
                                               ". New entries wait in memory; make room, or mend the disk";
    const std::lock_guard lock(mutex_);
    if (std::exchange(trouble_, now).empty() && failure != 0) MOTET_LOG(error, "%s", now.c_str());
    return failure == 0;
}

// What is kept in memory stays; the old file is somebody else's now.
int History::reopen() {
    caught_up();
    Shared::Answer opened = open(which_file());
    if (opened.file) file_ = std::move(opened.file), synced_ = -1;
    return opened.error;
}

bool History::prepare() {
    if (file_) return !is_deleted(file_.get()) || succeeded(reopen());
    const int failure = open_file();
    loaded_ = true;
    return succeeded(failure);
}

bool History::take(const spool::Record& record) {
    if (loop::monotonic_now() - unsynced_since_ >= kSyncEvery) caught_up();
    taken_ = wants(record) ? as_event(record) : "";
    if (taken_.empty()) return record.is.kind != spool::Kind::reopen || succeeded(reopen());
    if (progress().writing != progress().position + 1) {
        if (!succeeded(shorten(size_of(file_.get()))) || !succeeded(cut_ ? write_whole(file_.get(), "\n") : 0))
            return false;
        cut_ = false;
    }
    unsynced_since_ = std::min(unsynced_since_, loop::monotonic_now());
    return succeeded(write_once(file_.get(), taken_ + "\n", progress()));
}

bool History::caught_up() {
    unsynced_since_ = kNever;
    const off_t size = size_of(file_.get());
    if (size == synced_ || size == 0) return true;
    before_sync();
    if (!succeeded(fdatasync(file_.get()) == 0 ? 0 : errno)) return false;
    synced_ = size;
    return true;
}

void History::advance(std::uint64_t position) {
    const std::lock_guard lock(mutex_);
    // A record that was overwritten while its write failed may have left half a line.
    cut_ = cut_ || (progress().writing == progress().position + 1 && !trouble_.empty());
    if (!taken_.empty() && trouble_.empty()) keep(taken_);
    taken_.clear();
    progress().position = position;
}

std::vector<std::string> History::kept_now() const {
    const std::lock_guard lock(mutex_);
    return kept();
}

std::vector<std::string> History::lines() const {
    std::unique_lock lock(mutex_);
    std::vector<std::string> all = kept();
    const std::uint64_t position = progress().position, head = shared_.spool.head();
    lock.unlock();
    std::deque<spool::Record> waiting;
    for (auto at = shared_.spool.read(position); at && at->position < head; at = shared_.spool.read(at->next)) {
        if (wants(at->record)) waiting.push_back(std::move(at->record));
        if (waiting.size() > kWaitingShownMax) waiting.pop_front();
    }
    for (const spool::Record& record : waiting) all.push_back(as_event(record));
    return all;
}

std::string History::trouble() const {
    const std::lock_guard lock(mutex_);
    return trouble_;
}

bool EventLog::wants(const spool::Record& record) const {
    if (record.is.kind != spool::Kind::line) return record.is.kind == spool::Kind::event;
    return !record.is.has_event &&
           record.is.level <= std::min(log::Level::warning, shared_.verbosity(record.process).level);
}

int EventLog::open_file() {
    Shared::Answer opened = open(File::events);
    if (!opened.file) return opened.error;
    file_ = std::move(opened.file);
    const UniqueFd older_file = open(File::older_events).file;
    const std::string older = older_file ? end_of(older_file.get(), size_of(older_file.get())) : "";
    load(older);
    load(without_copies(end_of(file_.get(), size_before_write(file_.get(), progress())), older));
    return 0;
}

int EventLog::shorten(off_t size) {
    constexpr off_t kEventMax = 16384;
    if (size + kEventMax <= kFileMax) return 0;
    KeptEvents stored;
    each_object(end_of(file_.get(), size), [&](std::string line) { stored.add(std::move(line)); });
    caught_up();
    Shared::Answer next = open(File::next_events);
    if (!next.file) return next.error;
    file_ = std::move(next.file);
    synced_ = -1;
    if (size_of(file_.get()) != 0) return 0;  // the file could not be renamed
    const int failure = write_whole(file_.get(), stored.lasting());
    cut_ = failure != 0;
    return failure;
}

// Any client can cause events. In a flood they share their syncs, and each is still on the disk within a second.
void EventLog::before_sync() {
    // The events of a failure then find room on a disk that has filled up. Not every file system can do that.
    (void)!fallocate(file_.get(), FALLOC_FL_KEEP_SIZE, size_of(file_.get()), kReserve);
    if (!syncs_.take(loop::monotonic_now())) std::this_thread::sleep_for(std::chrono::nanoseconds(kSyncPause.ns));
}

std::vector<std::string> AuditLog::kept() const {
    std::vector<std::string> lines;
    for (const Ledger::Entry& entry : ledger_.entries()) lines.push_back(entry.line);
    return lines;
}

int AuditLog::open_file() {
    Shared::Answer opened = open(File::audit);
    file_ = std::move(opened.file);
    if (file_) load(end_of(file_.get(), size_before_write(file_.get(), progress())));
    return opened.error;
}

int AuditLog::shorten(off_t size) {
    if (size <= std::max(kFileMax, 2 * rewritten_)) return 0;
    std::string all;
    for (const std::string& line : kept_now()) all += line + "\n";
    rewritten_ = static_cast<off_t>(all.size());
    Shared::Answer fresh = open(File::new_audit);
    if (!fresh.file) return fresh.error;
    if (const int failure = write_whole(fresh.file.get(), all); failure != 0) return failure;
    if (fdatasync(fresh.file.get()) != 0) return errno;
    const int failure = open(File::keep_new_audit).error;
    if (failure == 0) file_ = std::move(fresh.file);
    return failure;
}

std::string merged(const EventLog& events, const AuditLog& audit) {
    const std::vector<std::string> entries = audit.lines();
    std::string all;
    auto next = entries.begin();
    for (const std::string& event : events.lines()) {
        for (; next != entries.end() && time_of(*next) <= time_of(event); ++next) all += *next + "\n";
        all += event + "\n";
    }
    for (; next != entries.end(); ++next) all += *next + "\n";
    return all;
}

}  // namespace motet::admin
