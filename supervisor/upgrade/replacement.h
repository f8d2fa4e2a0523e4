// USR2: this supervisor is replaced by the program that now has its name, while its children, their clients and rings stay.
// The new program is first run as a child that only says whether it can take over; what it cannot read, it never gets to
// see.
#pragma once
#include "supervisor/children/spawn.h"
#include "supervisor/node.h"

namespace motet::supervisor {

class Replacement {
public:
    explicit Replacement(Node& node) : node_(node) {}

    void begin();
    void on_ready();
    // True: now is the time. `quiet`: no short-lived child runs, which only its own supervisor could wait for.
    bool on_time(bool quiet, bool reloading);
    Instant deadline() const { return due_; }
    static void refuse(const std::string& why);

private:
    Node& node_;
    Process probe_;
    bool able_ = false;
    Instant due_ = kNever;  // for the probe's answer, then for a quiet moment
};

}  // namespace motet::supervisor
