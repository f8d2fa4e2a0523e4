#include "libs/sandbox/entering.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

#include "libs/base/unique_fd.h"

namespace motet::sandbox {
namespace {

int g_root = -1;  // of a room whose root is still to be taken

}  // namespace

Result<std::string> enter_room(Entering how) {
    bool any = false;
    for (int fd = kRoomFd; fd < kRoomFd + kRoomFdsMax; ++fd) {
        const int type = kind_of(fd);
        if (type == 0) {
            struct stat st{};
            // The empty root, by descriptor. Anything else that stands here is not ours.
            if (any && fstat(fd, &st) == 0 && S_ISDIR(st.st_mode)) g_root = fd;
            continue;
        }
        any = true;
        // The supervisor's own root, and no copy of its mounts: a copy would keep a file system mounted after the host's
        // umount.
        const bool borrows = type == CLONE_NEWNS && how == Entering::rest;
        const UniqueFd files(borrows ? open("/", O_PATH | O_DIRECTORY | O_CLOEXEC) : -1);
        if (setns(fd, type) != 0) return error("entering the %s namespace: %s", name_of(type), std::strerror(errno));
        if (borrows && (fchdir(files.get()) != 0 || chroot(".") != 0 || chdir("/") != 0))
            return error("keeping the root: %s", std::strerror(errno));
        close(fd);
    }
    if (!any) return std::string("own namespaces");
    if (how == Entering::whole) {
        if (chdir("/") != 0) return error("entering the empty root: %s", std::strerror(errno));
        if (g_root >= 0) close(std::exchange(g_root, -1));
    } else if (g_root >= 0) {
        fcntl(g_root, F_SETFD, FD_CLOEXEC);
    }
    return std::string();
}

Result<bool> leave_files() {
    if (g_root < 0) return false;
    if (fchdir(g_root) != 0 || chroot(".") != 0 || chdir("/") != 0)
        return error("taking the empty root: %s", std::strerror(errno));
    close(std::exchange(g_root, -1));
    return true;
}

}  // namespace motet::sandbox
