#include "supervisor/machine/state_dir.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>
#include <vector>

#include "libs/base/log.h"
#include "libs/base/unique_fd.h"
#include "supervisor/machine/runtime_dir.h"

namespace motet::supervisor {
namespace {

namespace fs = std::filesystem;

constexpr off_t kFileMax = 4 << 20;  // no file of ours is so long

std::vector<std::string> state_files(const std::string& directory) {
    constexpr std::array<std::string_view, 9> kNames = {
        "ringid_",           "lease_",      "stopped_",   "witness_", "udps_incarnation_",
        "rdma_incarnation_", "ev_tracking", "events.log", "audit.log"};
    std::vector<std::string> names;
    std::error_code absent;
    for (fs::directory_iterator at(directory, absent), end; !absent && at != end; at.increment(absent)) {
        const std::string name = at->path().filename();
        const auto begins = [&name](std::string_view begin) { return name.starts_with(begin); };
        if (!name.ends_with(".new") && std::any_of(kNames.begin(), kNames.end(), begins)) names.push_back("/" + name);
    }
    return names;
}

// Whole or not at all, and on the disk. Either directory may be another user's.
bool copy(const std::string& from, const std::string& directory, const std::string& name) {
    const UniqueFd source(open(from.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
    struct stat st{};
    if (!source || fstat(source.get(), &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > kFileMax) return false;
    const std::string to = directory + name, fresh = to + ".new";
    unlink(fresh.c_str());
    const UniqueFd file(open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, st.st_mode & 0644));
    const UniqueFd folder(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    return file && sendfile(file.get(), source.get(), nullptr, static_cast<std::size_t>(st.st_size)) == st.st_size &&
           fsync(file.get()) == 0 && rename(fresh.c_str(), to.c_str()) == 0 && fsync(folder.get()) == 0;
}

void copy_missing(const std::string& from, const std::string& to) {
    for (const std::string& name : state_files(from))
        if (access((to + name).c_str(), F_OK) != 0) copy(from + name, to, name);
}

bool move_all(const std::string& from, const std::string& to) {
    if (std::error_code unknown; fs::equivalent(from, to, unknown)) return true;
    if (access(from.c_str(), W_OK) != 0) return copy_missing(from, to), true;  // it cannot have been in use since
    const std::vector<std::string> names = state_files(from);
    return std::all_of(names.begin(), names.end(), [&](const std::string& name) {
        return copy(from + name, to, name) && unlink((from + name).c_str()) == 0;
    });
}

}  // namespace

std::string settle_state_dir(const std::string& named, const std::string& usual) {
    if (make_directory(named, 0755) && access(named.c_str(), W_OK) == 0 && move_all(usual, named)) return named;
    MOTET_LOG(
        warning,
        "system.state_dir: %s cannot be written, so %s is used; under systemd, add it to ReadWritePaths= of motet.service",
        named.c_str(), usual.c_str());
    if (make_directory(usual, 0755)) copy_missing(named, usual);
    return usual;
}

}  // namespace motet::supervisor
