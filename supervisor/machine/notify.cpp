#include "supervisor/machine/notify.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace motet::supervisor {
namespace {

constexpr std::size_t kOwedMax = 4096;   // bytes; the oldest lines go
constexpr int kPeriods = 3;              // in the watchdog's time: two may be missed

}  // namespace

Notify::Notify() {
    if (const char* address = getenv("NOTIFY_SOCKET"); address != nullptr && (*address == '/' || *address == '@')) {
        address_ = address;
        if (address_.size() < sizeof(sockaddr_un::sun_path)) socket_ = UniqueFd(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    }
    const char* period_us = getenv("WATCHDOG_USEC");
    const char* pid = getenv("WATCHDOG_PID");
    if (period_us != nullptr && (pid == nullptr || std::atol(pid) == getpid())) {
        const long long us = std::atoll(period_us);
        if (us > 0) watchdog_ = microseconds(us) / kPeriods;
    }
    for (const char* name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"}) unsetenv(name);
}

void Notify::say(const std::string& lines) {
    if (!socket_) return;
    const std::string whole = lines.empty() || lines.back() == '\n' ? lines : lines + '\n';
    if (owed_.find(whole) == owed_.npos) owed_ += whole;
    while (owed_.size() > kOwedMax) owed_.erase(0, owed_.find('\n') + 1);
    if (owed_.empty()) return;
    sockaddr_un to{};
    to.sun_family = AF_UNIX;
    std::memcpy(to.sun_path, address_.data(), address_.size());
    if (to.sun_path[0] == '@') to.sun_path[0] = '\0';
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address_.size());
    const ssize_t sent = sendto(socket_.get(), owed_.data(), owed_.size(), MSG_NOSIGNAL | MSG_DONTWAIT, reinterpret_cast<const sockaddr*>(&to), size);
    if (sent >= 0 || (errno != EAGAIN && errno != ENOBUFS)) owed_.clear();
}

void Notify::tolerate(Duration pause) {
    // The pause may begin just before WATCHDOG=1 is due.
    if (watchdog_.ns > 0) say("WATCHDOG_USEC=" + std::to_string(std::max(watchdog_ * kPeriods, pause + watchdog_).us()));
}

void Notify::status(const std::string& text) {
    if (text == status_) return;
    status_ = text;
    say("STATUS=" + text + "\n");
}

}  // namespace motet::supervisor
