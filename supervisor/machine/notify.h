// Telling the service manager: readiness, status line, watchdog. Its protocol is datagrams of NAME=value lines.
#pragma once
#include <string>

#include "libs/base/fields.h"
#include "libs/base/time.h"
#include "libs/base/unique_fd.h"

namespace motet::supervisor {

class Notify {
public:
    // Reads NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID and removes them, so that children do not inherit them.
    Notify();
    // Nothing if nobody listens. What the manager has no room for is kept and goes with the next call.
    void say(const std::string& lines);
    void say_again() { if (!owed_.empty()) say({}); }
    // Text for `systemctl status`, where it has changed.
    void status(const std::string& text);
    bool has_manager() const { return !address_.empty(); }
    // How often WATCHDOG=1 is due; zero: never.
    Duration watchdog_period() const { return watchdog_; }
    // Has the manager's watchdog bear a pause of this length. It never gets shorter than the unit says.
    void tolerate(Duration pause);

    MOTET_FIELDS(socket_, address_, watchdog_)

private:
    UniqueFd socket_;
    std::string address_, owed_, status_;
    Duration watchdog_{};
};

}  // namespace motet::supervisor
