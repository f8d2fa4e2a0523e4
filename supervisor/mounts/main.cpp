// motet-mounts PID PATH...: detaches the copies of the host's mounts that the node with this supervisor holds, so that
// an umount on the host is a real one. If some must stay, it says in one line what to do, and exits with 1.
//
// The unit's own namespace has a copy of those that the host does not propagate. The PATHs name the files that the node
// needs.
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <set>

#include "libs/base/files.h"
#include "libs/base/unique_fd.h"
#include "libs/control/inner_formats.h"
#include "supervisor/mounts/table.h"

namespace motet::mounts {
namespace {

namespace fs = std::filesystem;

constexpr unsigned kSecondsMax = 20;  // a mount point below a dead file server may never answer
constexpr std::size_t kNamedMax = 16;
constexpr std::array kSystem{"/bin", "/sbin", "/lib",           "/lib64",   "/usr/libexec",
                             "/etc", "/run",  "/usr/local/lib", "/var/log", "/var/lib/sss/mc"};

// The caller's /proc, whichever namespace this process is in.
class Proc {
public:
    UniqueFd open(const std::string& path) const { return UniqueFd(openat(root_.get(), path.c_str(), O_RDONLY)); }
    std::string read(const std::string& path) const {
        const Result<std::string> text = read_at_most(open(path).get(), SIZE_MAX);
        return text ? *text : "";
    }
    Table mounts(const std::string& pid) const { return parse(read(pid + "/mountinfo")); }

private:
    UniqueFd root_{::open("/proc", O_PATH | O_DIRECTORY)};
};

// False also where that cannot be seen.
bool namespaces_differ(const std::string& one, const std::string& other) {
    std::error_code failed;
    const fs::path first = fs::read_symlink("/proc/" + one + "/ns/mnt", failed);
    const fs::path second = fs::read_symlink("/proc/" + other + "/ns/mnt", failed);
    return !first.empty() && !second.empty() && first != second;
}

// systemd has made the namespace for this very process, so nobody else depends on it.
bool has_units_namespace(const Proc& proc, const std::string& supervisor) {
    const std::string mark = "SYSTEMD_EXEC_PID=" + supervisor + '\0';
    return proc.read(supervisor + "/environ").find(mark) != std::string::npos && namespaces_differ(supervisor, "1");
}

Paths with_targets(Paths paths) {
    paths.insert(paths.end(), kSystem.begin(), kSystem.end());
    std::error_code failed;
    for (const std::string& path : Paths(paths)) paths.push_back(fs::weakly_canonical(path, failed));
    return paths;
}

std::string names(const Table& table) {
    std::set<std::string> points;
    for (const Mount& mount : table)
        if (writes_to_disk(mount) && mount.point != "/") points.insert(mount.point);
    std::string all;
    std::size_t count = 0;
    for (const std::string& point : points)
        if (++count <= kNamedMax) all += (all.empty() ? "" : ", ") + point;
    std::ranges::replace(all, '\n', '?');
    return count > kNamedMax ? all + " and more" : all;
}

std::string about_stale(const std::string& pid, const std::string& points) {
    return "process " + pid + " of Motet keeps " + points +
           " mounted although this host has unmounted it, and would write to it when Motet stops. If the file system is "
           "GFS2 or OCFS2, "
           "or no other host has mounted it since, run nsenter -t " +
           pid +
           " -m umount MOUNTPOINT. Otherwise put this node in standby, power it off without a shutdown, and check the file "
           "system";
}

// Since this mountinfo was opened.
bool has_changed(const UniqueFd& table) {
    pollfd event{table.get(), POLLPRI, 0};
    return !table || poll(&event, 1, 0) != 0;
}

// The host may unmount a file system at any time, so the tables are read again as soon as the host's has changed.
std::string release(const Proc& proc, const std::string& pid, const Paths& needed) {
    const std::string host = "1";
    const UniqueFd place = proc.open(pid + "/ns/mnt");
    if (!place || setns(place.get(), CLONE_NEWNS) != 0)
        return {};  // the process has ended, or the node is an ordinary user's
    const auto look = [&] { return Copies(proc.mounts("self"), proc.mounts(host), needed); };
    std::set<std::string> failed;
    for (std::size_t left = proc.mounts("self").size(); left > 0; --left) {
        const UniqueFd of_host = proc.open(host + "/mountinfo");
        const Paths points = look().next(failed);
        if (points.empty()) break;
        for (const std::string& point : points) {
            if (has_changed(of_host)) break;
            if (umount2(point.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0) failed.insert(point);
        }
    }
    const Table stale = look().stale();
    return stale.empty() ? "" : about_stale(pid, names(stale));
}

int run(const std::string& supervisor, const Paths& given) {
    alarm(kSecondsMax);
    const Proc proc;
    const std::string trouble = has_units_namespace(proc, supervisor) ? release(proc, supervisor, with_targets(given)) : "";
    if (!trouble.empty()) std::fprintf(stderr, "%s\n", trouble.c_str());
    return trouble.empty() ? 0 : 1;
}

}  // namespace
}  // namespace motet::mounts

int main(int argc, char** argv) {
    motet::control::meet_supervisor(argc, argv);
    if (argc > 2 && std::string_view(argv[1]).find_first_not_of("0123456789") == std::string_view::npos)
        return motet::mounts::run(argv[1], {argv + 2, argv + argc});
    std::fputs("usage: motet-mounts PID PATH...; motet runs it\n", stderr);
    return 2;
}
