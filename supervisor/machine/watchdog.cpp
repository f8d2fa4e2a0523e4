#include "supervisor/machine/watchdog.h"

#include <fcntl.h>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "libs/base/files.h"

namespace motet::supervisor {
namespace {

int real_driver(int device, unsigned long request, void* argument) { return ioctl(device, request, argument); }

// The kernel's own word on whether the device can be stopped: /dev/watchdog is the first of them.
bool has_no_way_out(const std::string& path) {
    const std::string name = path.substr(path.rfind('/') + 1);
    return beginning_of("/sys/class/watchdog/" + (name == "watchdog" ? "watchdog0" : name) + "/nowayout", 1) == "1";
}

}  // namespace

Watchdog::Watchdog() : driver_(real_driver) {}

Status Watchdog::configure(const std::string& device, Duration timeout, Instant now) {
    if (device.empty() || device == "off") {
        disarm();
        return Done{};
    }
    if (!armed() || device != path_) {
        UniqueFd fd(open(device.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK));
        if (!fd) return error("resources.watchdog_device: %s: %s. The node runs without a watchdog.", device.c_str(), std::strerror(errno));
        disarm();
        device_ = std::move(fd);
        path_ = device;
        watchdog_info info{};
        endless_ = has_no_way_out(path_);
        stops_at_close_ = !endless_ && driver_(device_.get(), WDIOC_GETSUPPORT, &info) == 0 && (info.options & WDIOF_MAGICCLOSE) == 0;
    }
    due_ = now;
    set_timeout(timeout);
    return Done{};
}

// A driver may refuse the value or take another one near it, so it is asked what it has.
void Watchdog::set_timeout(Duration wished) {
    int set = static_cast<int>(wished.ms() / 1000), has = 0;
    const bool taken = driver_(device_.get(), WDIOC_SETTIMEOUT, &set) == 0;
    if (driver_(device_.get(), WDIOC_GETTIMEOUT, &has) != 0 || has <= 0) has = taken && set > 0 ? set : static_cast<int>(wished.ms() / 1000);
    timeout_ = seconds(has);
    feed_every_ = std::min(timeout_, wished) / 2;
}

Status Watchdog::feed(bool healthy, Instant now) {
    due_ = now + feed_every_;
    starving_ = !healthy;
    if (starving_ || !armed()) return Done{};
    if (write(device_.get(), ".", 1) != 1) return error("%s: feeding the watchdog: %s", path_.c_str(), std::strerror(errno));
    return Done{};
}

void Watchdog::disarm() {
    if (!armed()) return;
    // The magic letter: what follows is no crash.
    [[maybe_unused]] const ssize_t written = write(device_.get(), "V", 1);
    device_.reset();
    due_ = kNever;
    starving_ = false;
}

}  // namespace motet::supervisor
