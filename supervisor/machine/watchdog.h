// The watchdog device. This process holds it because it is the one that may open it and does not die with a service; whether the
// node deserves to be fed is for others to say.
#pragma once
#include <string>

#include "libs/base/result.h"
#include "libs/base/time.h"
#include "libs/base/unique_fd.h"

namespace motet::supervisor {

class Watchdog {
public:
    // What is asked of the driver; a test plays it.
    using Ioctl = int (*)(int device, unsigned long request, void* argument);
    Watchdog();
    explicit Watchdog(Ioctl driver) : driver_(driver) {}
    Watchdog(const Watchdog&) = delete;
    Watchdog& operator=(const Watchdog&) = delete;

    // "off" or empty disarms. An error leaves what was there.
    Status configure(const std::string& device, Duration timeout, Instant now);
    bool armed() const { return static_cast<bool>(device_); }
    bool starving() const { return starving_; }
    // After so long without food the machine is reset: what the driver says, which may not take every value.
    Duration timeout() const { return timeout_; }
    // It goes on counting when it is let go ("nowayout").
    bool endless() const { return endless_; }
    // Its driver does not claim to wait for the magic letter, and Linux then stops it at every close: also at a crash of ours.
    bool stops_at_close() const { return stops_at_close_; }

    // Twice per timeout; kNever while not armed.
    Instant deadline() const { return armed() ? due_ : kNever; }
    // Feeds the device, or lets it starve. An error: it cannot be written.
    Status feed(bool healthy, Instant now);
    // An orderly end: the machine is not reset, unless the device is endless.
    void disarm();

private:
    void set_timeout(Duration wished);

    Ioctl driver_;
    UniqueFd device_;
    std::string path_;
    Duration timeout_{}, feed_every_{};
    Instant due_ = kNever;
    bool starving_ = false, endless_ = false, stops_at_close_ = false;
};

}  // namespace motet::supervisor
