#include "supervisor/log/disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <ctime>

#include "libs/base/links.h"
#include "supervisor/log/logging.h"

namespace motet::supervisor {
namespace {

using File = control::OpenFile::File;

constexpr std::size_t kFlightFilesMax = 10;  // half a megabyte each
constexpr const char* kFlightPrefix = "fdata-";
constexpr unsigned kCrashSeconds = 5;  // then a disk that hangs has kept it from ending long enough
constexpr int kOwnFile = O_RDWR | O_APPEND | O_CREAT | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW;

Disk* g_at_crash = nullptr;

int hand_to_admin(spool::Destination destination, const std::string& path, int flags) {
    const int file = open(path.c_str(), flags, 0640);
    struct stat st{};
    if (file < 0 || fstat(file, &st) != 0) return errno;
    if (S_ISFIFO(st.st_mode) || (flags != logging::kLogFileFlags && !S_ISREG(st.st_mode))) return EOPNOTSUPP;
    fcntl(file, F_SETFL, O_APPEND);
    const control::OpenedFile opened{static_cast<std::uint64_t>(destination)};
    return control::send(control::kChildFd, control::header_of(opened), {}, {&file, 1}) ? 0 : errno;
}

int sync_directory(const std::string& path) {
    const UniqueFd directory(open(path.c_str(), O_RDONLY | O_DIRECTORY));
    return directory && fsync(directory.get()) == 0 ? 0 : errno;
}

int open_file(File file, spool::Destination destination, const std::string& state_dir, const std::string& log_file) {
    const std::string events = state_dir + "/events.log", audit = state_dir + "/audit.log";
    switch (file) {
        case File::log: return hand_to_admin(destination, behind_trusted_links(log_file), logging::kLogFileFlags);
        case File::older_events: return hand_to_admin(destination, events + ".old", O_RDONLY | O_NONBLOCK | O_NOFOLLOW);
        case File::next_events: (void)!rename(events.c_str(), (events + ".old").c_str()); [[fallthrough]];
        case File::events:
        case File::audit: {
            const int failure = hand_to_admin(destination, file == File::audit ? audit : events, kOwnFile);
            (void)sync_directory(state_dir);
            return failure;
        }
        case File::new_audit: return hand_to_admin(destination, audit + ".new", kOwnFile | O_TRUNC);
        case File::keep_new_audit:
            return rename((audit + ".new").c_str(), audit.c_str()) == 0 ? sync_directory(state_dir) : errno;
    }
    return EINVAL;
}

std::string flight_data_name() {
    const std::time_t now = std::time(nullptr);
    std::tm local{};
    std::array<char, 32> when{};
    std::strftime(when.data(), when.size(), "%Y-%m-%dT%H:%M:%S", localtime_r(&now, &local));
    return kFlightPrefix + std::string(when.data()) + "-" + std::to_string(getpid());
}

void remove_oldest_flight_data(const std::string& directory) {
    std::vector<std::string> files;
    DIR* const open = opendir(directory.c_str());
    if (open == nullptr) return;
    for (const dirent* entry = readdir(open); entry != nullptr; entry = readdir(open))
        if (std::string_view(entry->d_name).starts_with(kFlightPrefix)) files.push_back(directory + "/" + entry->d_name);
    closedir(open);
    std::ranges::sort(files);  // their names begin with the time
    for (std::size_t i = 0; i + kFlightFilesMax < files.size(); ++i) unlink(files[i].c_str());
}

int write_flight_data(SpawnRequest writer, const std::string& state_dir, const std::string& name) {
    const std::string path = state_dir + "/" + name, link = state_dir + "/fdata", fresh = link + ".new";
    unlink(path.c_str());
    writer.second = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (writer.second < 0) return errno;
    const Result<Process> process = spawn(writer);
    int status = 0;
    const bool ended = process && waitpid(process->pid, &status, 0) > 0 && WIFEXITED(status);
    if (!ended || WEXITSTATUS(status) != 0) {
        unlink(path.c_str());
        return ended ? WEXITSTATUS(status) : ECHILD;
    }
    unlink(fresh.c_str());
    if (symlink(name.c_str(), fresh.c_str()) != 0 || rename(fresh.c_str(), link.c_str()) != 0) return errno;
    remove_oldest_flight_data(state_dir);
    return 0;
}

int replace_votes(const std::string& path, std::uint32_t votes) {
    const std::string fresh = path + ".new";
    const UniqueFd file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600));
    const bool written = file && write(file.get(), &votes, sizeof votes) == sizeof votes && fsync(file.get()) == 0;
    return written && rename(fresh.c_str(), path.c_str()) == 0 ? 0 : errno;
}

}  // namespace

void Disk::run(std::size_t number, int kept, const std::function<int()>& work, std::function<void(int)> done) {
    Job& job = jobs_.at(number);
    if (job.process.pidfd) return done(EBUSY);
    const int program = node_.programs[number == kFlightData ? "motet-flight-data" : "motet-mounts"].held;
    Result<Process> process = fork_for(work, kept, program);
    if (!process) return done(EAGAIN);
    job = {std::move(*process), std::move(done)};
    node_.watch_end(job.process.pidfd.get(), Part::disk, number);
}

void Disk::on_ready(std::size_t number) {
    Job& job = jobs_.at(number);
    const Ended ended = job.process.pidfd ? reap(job.process) : Ended();
    if (!ended.ended) return;
    node_.poller->remove(job.process.pidfd.get());
    std::exchange(job, {}).done(ended.signalled ? EINTR : ended.code);
}

bool Disk::busy() const {
    return std::ranges::any_of(jobs_, [](const Job& job) { return static_cast<bool>(job.process.pidfd); });
}

void Disk::open_for_admin(const control::OpenFile& wanted) {
    using spool::Destination;
    const Destination destination = wanted.file == File::log    ? Destination::log_files
                                    : wanted.file < File::audit ? Destination::events
                                                                : Destination::audit;
    const std::string subsystem(wanted.subsystem.data(), strnlen(wanted.subsystem.data(), wanted.subsystem.size()));
    const std::string key = subsystem.empty() ? "logging.logfile" : "logging.logger_subsys." + subsystem + ".logfile";
    const std::size_t admin = children_.plan().admin();
    const auto work = [&] {
        return open_file(wanted.file, destination, node_.options.state_dir, std::string(node_.snapshot().get_or(key, "")));
    };
    run(static_cast<std::size_t>(destination), children_[admin].control.get(), work,
        [this, admin, destination, asker = children_[admin].incarnation](int failure) {
            const control::Outcome outcome{static_cast<std::uint64_t>(destination), static_cast<std::uint64_t>(failure)};
            if (children_[admin].incarnation == asker) children_.tell(admin, control::header_of(outcome));
        });
}

void Disk::mark_audit_incomplete() {
    const auto work = [this] {
        const std::string path = node_.options.state_dir + kAuditIncomplete;
        return UniqueFd(open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW, 0600)) ? 0 : errno;
    };
    run(kMark, logging::spool_fd(), work, [](int) {});
}

void Disk::look(const std::function<Bytes()>& work, std::function<void(ByteView)> done, Duration wait) {
    if (jobs_[kLook].process.pidfd) return;
    found_ = memory_with({});
    const auto write_down = [&work] {
        const Bytes bytes = work();
        return write(control::kChildFd, bytes.data(), bytes.size()) < 0 ? errno : 0;
    };
    run(kLook, found_.get(), write_down, [this, done = std::move(done)](int) {
        if (const Result<Bytes> found = bytes_in(std::exchange(found_, {}), config::kSnapshotMax); found) done(*found);
    });
    pollfd end{jobs_[kLook].process.pidfd.get(), POLLIN, 0};
    if (end.fd >= 0 && poll(&end, 1, static_cast<int>(wait.ms())) == 1) on_ready(kLook);
}

// The writer finds the spool and the children's pages waiting on its socket.
void Disk::save_flight_data() {
    const std::size_t admin = children_.plan().admin();
    const auto tell = [this, admin](bool done, const std::string& text) {
        if (done) MOTET_LOG(notice, "the flight recorder is in %s; corosync-blackbox prints it", text.c_str());
        if (!done) MOTET_LOG(error, "%s", text.c_str());
        children_.tell(admin, control::header_of(control::FlightDataSaved{done}), as_bytes(text));
    };
    if (!node_.snapshot().value(config::root::kBlackbox))
        return tell(false, "logging.blackbox is off: nothing was recorded");
    if (jobs_[kFlightData].process.pidfd) return;  // that one answers for all
    const std::string name = flight_data_name();
    const auto done = [tell, path = node_.options.state_dir + "/" + name](int failure) {
        tell(failure == 0,
             failure == 0 ? path : path + ": " + std::strerror(failure) + ". Is its file system or /dev/shm full?");
    };
    std::array<int, 2> ends{-1, -1};
    (void)!socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data());
    const UniqueFd ours(ends[0]), theirs(ends[1]);
    const int records = logging::spool_fd();
    if (!control::send(ours.get(), control::header_of(control::Type::start), {}, {&records, 1}) ||
        !children_.send_pages(ours.get()))
        return done(errno);
    const SpawnRequest writer{.program = node_.programs["motet-flight-data"],
                              .arguments = children_.quarters(admin).arguments(),
                              .descriptor = control::kChildFd};
    run(kFlightData, theirs.get(), [&] { return write_flight_data(writer, node_.options.state_dir, name); }, done);
}

// Not safe in a handler by the letter, like everything that could be told at such a moment; the process ends either way.
void Disk::on_crash(int signal) {
    std::signal(signal, SIG_DFL);
    alarm(kCrashSeconds);
    g_at_crash->save_flight_data();
    if (const pid_t writer = g_at_crash->jobs_[kFlightData].process.pid; writer > 0) waitpid(writer, nullptr, 0);
    raise(signal);
}

void Disk::save_flight_data_at_crash() {
    g_at_crash = this;
    for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) std::signal(signal, on_crash);
}

std::uint32_t Disk::remembered_votes() {
    if (std::exchange(votes_read_, true) || votes_ != 0) return votes_;
    const UniqueFd file(open((node_.options.state_dir + "/ev_tracking").c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    std::uint32_t votes = 0;
    if (file && read(file.get(), &votes, sizeof votes) == sizeof votes) votes_ = votes;
    return votes_;
}

void Disk::remember_votes(std::uint32_t votes) {
    votes_ = votes;
    if (!jobs_[kVotes].process.pidfd) write_votes();
}

void Disk::write_votes() {
    const std::string path = node_.options.state_dir + "/ev_tracking";
    run(
        kVotes, -1, [&] { return replace_votes(path, votes_); },
        [this, path, written = votes_](int failure) {
            if (failure != 0)
                MOTET_LOG(error, "%s: %s. A restart of this node will forget the highest expected votes.", path.c_str(),
                          std::strerror(failure));
            if (written != votes_) write_votes();
        });
}

}  // namespace motet::supervisor
