// USR2: this supervisor is replaced by the program that now has its name, while its children, their clients and rings stay.
// The installed programs are opened, and each is first run as a child that only says whether it has our inner formats.
// The successor holds exactly those that have said so.
#pragma once
#include "supervisor/children/spawn.h"
#include "supervisor/node.h"

namespace motet::supervisor {

class Replacement {
public:
    struct Successor {
        UniqueFd supervisor;
        Programs programs;
    };

    explicit Replacement(Node& node) : node_(node) {}

    void begin();
    void on_ready();
    // A result means that now is the time. `quiet`: no short-lived child runs, which only its own supervisor could wait
    // for.
    std::optional<Successor> on_time(bool quiet, bool reloading);
    Instant deadline() const { return due_; }
    static void refuse(const std::string& why);

private:
    void ask_next();
    void give_up(const std::string& why);

    Node& node_;
    std::optional<Successor> successor_;
    std::vector<Program> unasked_;  // The probe runs the last of them.
    Process probe_;
    Instant due_ = kNever;  // for the probe's answer, then for a quiet moment
};

}  // namespace motet::supervisor
