// Whether membership is real-time: never, always, or while the machine makes it wait (urgency.h).
#pragma once
#include "supervisor/machine/scheduling.h"
#include "supervisor/node.h"

namespace motet::supervisor {

class RealTime {
public:
    // At the start. What is refused goes to Node::unenforced.
    void claim(Node& node);
    // For a membership process that is about to start; 0: ordinary.
    int priority_at_launch(const Node& node) const;
    void begin_anew() { urgency_.begin_anew(); }
    // Once a second.
    void look(const Node& node, pid_t membership);

    MOTET_FIELDS(priority_)
    bool on_loaded() { return unknown_ = true; }

private:
    int priority_ = 0;  // 0: never
    Urgency urgency_;
    bool unknown_ = false;  // how a predecessor has left it
};

}  // namespace motet::supervisor
