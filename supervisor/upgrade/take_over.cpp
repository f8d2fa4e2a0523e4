#include "supervisor/upgrade/take_over.h"

#include <fcntl.h>
#include <linux/close_range.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>

#include "libs/control/inner_formats.h"
#include "supervisor/configuration/configuration.h"

namespace motet::supervisor {
namespace {

constexpr std::size_t kStateMax = 64u << 20;

void close_on_exec(int fd, bool yes) { fcntl(fd, F_SETFD, yes ? FD_CLOEXEC : 0); }

}  // namespace

HandOver::HandOver(Bytes& out) : Saver(out) { (*this)(std::string_view(control::inner_formats())); }

void HandOver::descriptor(int number) {
    (*this)(number);
    if (number >= 0) descriptors_.insert(number);
}

void HandOver::carry(const std::optional<sandbox::Room>& room) {
    const std::span<const int> all = room ? room->descriptors() : std::span<const int>();
    for (std::size_t i = 0; i < sandbox::kRoomFdsMax; ++i) descriptor(i < all.size() ? all[i] : -1);
}

TakeOver::TakeOver(ByteView bytes) : Loader(bytes) {
    std::string_view mark;
    (*this)(mark);
    need(mark == control::inner_formats());
}

void TakeOver::carry(UniqueFd& file) {
    int number = -1;
    (*this)(number);
    if (number == -1) return file.reset();
    need(fcntl(number, F_GETFD) >= 0 && descriptors_.insert(number).second);   // It is open, and nobody's yet.
    if (!ok()) return;
    close_on_exec(number, true);
    file = UniqueFd(number);
}

void TakeOver::carry(std::optional<sandbox::Room>& room) {
    std::array<UniqueFd, sandbox::kRoomFdsMax> files;
    (*this)(files);
    std::vector<int> all;
    for (UniqueFd& file : files)
        if (file) all.push_back(file.release());
    if (!all.empty()) room = sandbox::Room::adopt(std::move(all));
}

Result<Bytes> state_in(const UniqueFd& file) { return bytes_in(file, kStateMax); }

Result<std::string> own_program() {
    char self[PATH_MAX];
    const ssize_t size = readlink("/proc/self/exe", self, sizeof self - 1);
    if (size <= 0) return error("/proc/self/exe: %s. Is /proc mounted?", std::strerror(errno));
    return std::string(self, static_cast<std::size_t>(size));
}

Error become(const UniqueFd& program, char* const* arguments, ByteView state, const std::set<int>& descriptors) {
    // What the next one would refuse must not get there: it could only end.
    if (state.size() > kStateMax) return error("the supervisor's state is too large to hand over");
    const UniqueFd file = memory_with(state);
    if (!file) return error("no memory for the supervisor's state: %s", std::strerror(errno));
    // Files that a library has opened are not for the next program.
    (void)syscall(SYS_close_range, STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC);
    for (const int fd : descriptors) close_on_exec(fd, false);
    close_on_exec(file.get(), false);
    setenv(kTakeOverVariable, std::to_string(file.get()).c_str(), 1);
    fexecve(program.get(), arguments, environ);
    const Error why = error("the installed motet cannot be run: %s", std::strerror(errno));
    unsetenv(kTakeOverVariable);
    for (const int fd : descriptors) close_on_exec(fd, true);
    return why;
}

}  // namespace motet::supervisor
