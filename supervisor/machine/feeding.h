// Whether the node deserves its watchdog: what motet-sam has published last, and how long ago.
#pragma once
#include "libs/base/verdict.h"
#include "supervisor/children/children.h"
#include "supervisor/machine/watchdog.h"

namespace motet::supervisor {

class Feeding {
public:
    Feeding(const Node& node, const Children& children) : node_(node), children_(children) {}

    void configure();
    void on_time(Instant started_at);
    Instant deadline() const { return device_.deadline(); }
    // Once a second: recoveries that need no device. True: the node is to stop.
    bool obey_verdict();
    void disarm();

private:
    void say_endless() const;
    std::optional<Verdict> verdict() const;

    const Node& node_;
    const Children& children_;
    Watchdog device_;
    Instant reboot_due_{};
};

}  // namespace motet::supervisor
