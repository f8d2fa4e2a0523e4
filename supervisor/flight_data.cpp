// The flight recorder: the last half megabyte of lines, whatever priorities and targets say, as libqb's "blackbox".
#include <dirent.h>
#include <fcntl.h>
#include <qb/qbdefs.h>
#include <qb/qblog.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/unique_fd.h"
#include "libs/ring/segment.h"
#include "supervisor/logging.h"
#include "supervisor/writer.h"

namespace motet::supervisor::logging {
namespace {

constexpr std::size_t kFilesMax = 10;  // half a megabyte each
constexpr const char* kPrefix = "fdata-";
constexpr Duration kDiskMax = seconds(2), kLinesMax = seconds(1);
constexpr unsigned kCrashMax_s = 5;  // then a disk that hangs has kept it from ending long enough

std::string g_state_dir;  // for the signal handler

void remove_oldest(const std::string& directory) {
    std::vector<std::string> files;
    DIR* const open = opendir(directory.c_str());
    if (open == nullptr) return;
    for (const dirent* entry = readdir(open); entry != nullptr; entry = readdir(open))
        if (std::string_view(entry->d_name).starts_with(kPrefix)) files.emplace_back(entry->d_name);
    closedir(open);
    std::sort(files.begin(), files.end());  // their names begin with the time
    for (std::size_t i = 0; i + kFilesMax < files.size(); ++i) unlink((directory + "/" + files[i]).c_str());
}

std::string new_name() {
    const std::time_t now = std::time(nullptr);
    std::tm local{};
    localtime_r(&now, &local);
    char when[32];
    std::strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &local);
    return kPrefix + std::string(when) + "-" + std::to_string(getpid());
}

// libqb describes its buffer on standard output when it writes it.
class WithoutOutput {
public:
    WithoutOutput() : before_(dup(STDOUT_FILENO)) {
        const UniqueFd null(::open("/dev/null", O_WRONLY | O_CLOEXEC));
        if (null && before_) dup2(null.get(), STDOUT_FILENO);
    }
    ~WithoutOutput() {
        std::fflush(stdout);
        if (before_) dup2(before_.get(), STDOUT_FILENO);
    }
    WithoutOutput(const WithoutOutput&) = delete;
    WithoutOutput& operator=(const WithoutOutput&) = delete;

private:
    UniqueFd before_;
};

Status dump(const std::string& path) {
    const WithoutOutput quiet;
    if (const ssize_t written = qb_log_blackbox_write_to_file(path.c_str()); written < 0)
        return error("%s: %s. Is the file system full or read-only?", path.c_str(),
                     std::strerror(static_cast<int>(-written)));
    return Done{};
}

// The newest from now on.
Result<std::string> published(const std::string& state_dir, const std::string& name) {
    const std::string link = state_dir + "/fdata", fresh = link + ".new";
    unlink(fresh.c_str());
    if (symlink(name.c_str(), fresh.c_str()) != 0 || rename(fresh.c_str(), link.c_str()) != 0)
        return error("%s: %s", link.c_str(), std::strerror(errno));
    remove_oldest(state_dir);
    return state_dir + "/" + name;
}

Result<std::string> store(const UniqueFd& copy, std::size_t size, const std::string& state_dir) {
    const std::string name = new_name(), path = state_dir + "/" + name;
    unlink(path.c_str());
    const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    off_t at = 0;
    while (file && static_cast<std::size_t>(at) < size)
        if (sendfile(file.get(), copy.get(), &at, size - static_cast<std::size_t>(at)) <= 0) break;
    if (static_cast<std::size_t>(at) == size) return published(state_dir, name);
    const Error why = error("%s: %s. Is the file system full or read-only?", path.c_str(), std::strerror(errno));
    unlink(path.c_str());
    return why;
}

// Not safe in a handler by the letter, like everything that could be told at such a moment; the process ends either way.
void on_crash(int signal) {
    std::signal(signal, SIG_DFL);
    alarm(kCrashMax_s);
    (void)writers().finish(kLinesMax);
    const std::string name = new_name();  // nobody else is there to write it
    unlink((g_state_dir + "/" + name).c_str());
    if (dump(g_state_dir + "/" + name)) (void)published(g_state_dir, name);
    raise(signal);
}

}  // namespace

Result<std::string> write_flight_data(const std::string& state_dir) {
    if (qb_log_ctl(QB_LOG_BLACKBOX, QB_LOG_CONF_STATE_GET, 0) != QB_LOG_STATE_ENABLED)
        return error("logging.blackbox is off: nothing was recorded");
    const auto copy = std::make_shared<UniqueFd>(ring::memory_file("motet-flight-data", MFD_CLOEXEC));
    if (!*copy) return error("memfd_create: %s", std::strerror(errno));
    if (const Status dumped = dump("/proc/self/fd/" + std::to_string(copy->get())); !dumped) return dumped.error();
    const auto size = static_cast<std::size_t>(std::max<off_t>(lseek(copy->get(), 0, SEEK_END), 0));
    const auto path = std::make_shared<std::optional<Result<std::string>>>();
    writers().disk.add(size, [copy, size, path, state_dir] { *path = store(*copy, size, state_dir); });
    const bool done = writers().disk.finish(kDiskMax);
    if (done && !*path) return error("%s: too much waited for its disk; try again", state_dir.c_str());
    if (!done)
        return error("%s: its disk has taken nothing for %lld s", state_dir.c_str(),
                     static_cast<long long>(kDiskMax.ms() / 1000));
    return **path;
}

void write_flight_data_at_crash(const std::string& state_dir) {
    g_state_dir = state_dir;
    for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) std::signal(signal, on_crash);
}

}  // namespace motet::supervisor::logging
