// What the log, the events and the status say while a ring waits before its count.
#pragma once
#include <string>
#include <utility>

#include "membership/node/node.h"

namespace motet {

// As motetctl-json(5) lists it.
const char* name_of(node::Node::Wait::For reason);
// One sentence, with the node and the time.
std::string describe(const node::Node::Wait& wait, NodeId self, Instant now);

// Most waits are over within the margin of a lease, or end with the next answer. Those are not worth a line.
class LongWaits {
public:
    static constexpr Duration kLong = milliseconds(500);

    // Whether this wait has just turned out to be a long one.
    bool is_news(const node::Node::Wait& wait, Instant now) {
        if (wait.reason == node::Node::Wait::For::nothing) {
            *this = {};
            return false;
        }
        since_ = std::min(since_, now);
        return now - since_ >= kLong && !std::exchange(told_, true);
    }
    bool lasts() const { return told_; }

private:
    Instant since_ = kNever;
    bool told_ = false;
};

}  // namespace motet
