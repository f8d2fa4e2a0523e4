// Who has been seen as a member, by node id: joined now, left after having joined, or never.
#pragma once
#include <map>

#include "membership/node/node.h"

namespace motet::node {

class MemberLog {
public:
    void note(const Event& event) {
        if (event.kind != Event::Kind::regular) return;
        for (auto& [id, joined] : joined_) joined = false;
        for (const NodeId id : event.members) joined_[id] = true;
    }
    const char* state(NodeId node) const { return !joined_.contains(node) ? "never" : joined(node) ? "joined" : "left"; }
    bool joined(NodeId node) const { return joined_.contains(node) && joined_.at(node); }

private:
    std::map<NodeId, bool> joined_;
};

}  // namespace motet::node
