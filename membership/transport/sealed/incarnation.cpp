#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <ctime>

#include "membership/transport/sealed/incarnation.h"

namespace motet::transport::sealed {
namespace {

// No clock shows it: what claims more was not written here.
constexpr std::uint64_t kIncarnationMax = std::uint64_t{1} << 63;

struct Closing {
    int fd;
    ~Closing() {
        if (fd >= 0) ::close(fd);
    }
};

// A new file is there after a power cut only once its directory is stored, too.
bool keep_name(const std::string& path) {
    const Closing directory{::open(path.substr(0, path.rfind('/') + 1).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    return directory.fd >= 0 && ::fsync(directory.fd) == 0;
}

}  // namespace

Duration wall_clock() {
    timespec clock{};
    clock_gettime(CLOCK_REALTIME, &clock);
    return seconds(clock.tv_sec) + Duration{clock.tv_nsec};
}

Result<std::uint64_t> next_incarnation(const std::string& path, std::uint64_t clock_ns) {
    const Closing file{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
    if (file.fd < 0) return error("%s: %s; the directory must exist and be writable for motet", path.c_str(), std::strerror(errno));
    char text[32] = {};
    const ssize_t size = ::pread(file.fd, text, sizeof text - 1, 0);
    if (size < 0) return error("%s: %s", path.c_str(), std::strerror(errno));
    std::uint64_t last = 0;
    const auto parsed = std::from_chars(text, text + size, last);
    if (size > 0 && (parsed.ec != std::errc() || last >= kIncarnationMax))
        return error("%s: it holds no number below 2^63; remove it if the clock of this machine is right", path.c_str());
    const std::uint64_t next = std::max(clock_ns, last + 1);
    const std::string line = std::to_string(next) + "\n";
    if (::pwrite(file.fd, line.data(), line.size(), 0) != static_cast<ssize_t>(line.size()) ||
        ::ftruncate(file.fd, static_cast<off_t>(line.size())) != 0 || ::fdatasync(file.fd) != 0 ||
        (size == 0 && !keep_name(path)))
        return error("%s: cannot be written: %s", path.c_str(), std::strerror(errno));
    return next;
}

}  // namespace motet::transport::sealed
