#include "admin/output.h"

#include <poll.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace motet::admin {
namespace {

bool in_hand(const spool::Progress& progress, const struct stat& file) {
    return progress.writing == progress.position + 1 && progress.inode == file.st_ino;
}

// Whoever has given us the descriptor may have made it non-blocking.
bool may_go_on(int fd) {
    pollfd room{fd, POLLOUT, 0};
    return errno == EINTR || (errno == EAGAIN && poll(&room, 1, -1) > 0);
}

}  // namespace

int write_whole(int fd, std::string_view text) {
    while (!text.empty()) {
        const ssize_t written = write(fd, text.data(), text.size());
        if (written == 0) return EIO;
        if (written < 0 && !may_go_on(fd)) return errno;
        text.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(written, 0)));
    }
    return 0;
}

off_t size_before_write(int fd, const spool::Progress& progress) {
    struct stat file{};
    if (fstat(fd, &file) != 0) return 0;
    return in_hand(progress, file) ? std::min(progress.size_before, file.st_size) : file.st_size;
}

int write_once(int fd, std::string_view text, spool::Progress& progress, const Staging& staging) {
    struct stat file{};
    if (fstat(fd, &file) != 0) return errno;
    const bool staged = !S_ISREG(file.st_mode) && text.size() <= staging.bytes.size();
    const auto size = static_cast<off_t>(text.size());
    if (!in_hand(progress, file)) {
        progress.writing = 0;
        if (staged) {
            madvise(staging.bytes.data(), staging.bytes.size(), MADV_REMOVE);  // a pipe still refers to the old page
            std::ranges::copy(text, staging.bytes.begin());
        }
        progress.inode = file.st_ino;
        progress.size_before = file.st_size;
        progress.sent = staging.offset;
        progress.writing = progress.position + 1;
    }
    if (!staged)
        return write_whole(
            fd, text.substr(static_cast<std::size_t>(std::clamp<off_t>(file.st_size - progress.size_before, 0, size))));
    while (progress.sent < staging.offset + size) {
        const ssize_t sent =
            sendfile(fd, staging.fd, &progress.sent, static_cast<std::size_t>(staging.offset + size - progress.sent));
        if (sent < 0 && errno == EINVAL)
            return write_whole(fd, text);  // it is opened for appending, or cannot be spliced to
        if (sent == 0) return EIO;
        if (sent < 0 && !may_go_on(fd)) return errno;
    }
    return 0;
}

}  // namespace motet::admin
