// For how long rings have formed in vain, while the clients still read one with members that are gone. Pure.
#pragma once
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet::node {

class StaleView {
public:
    void on_ring(std::span<const NodeId> members) { formed_.assign(members.begin(), members.end()); }
    // The clients read that ring from now on.
    void on_counted() {
        counted_ = formed_;
        gone_.clear();
    }

    // `live`: the members of Totem's ring, or of the one that it forms. Each further loss takes a time of its own, but a
    // node that comes and goes is lost only once.
    void on_change(std::span<const NodeId> live, Instant now) {
        for (const NodeId node : counted_) {
            if (std::ranges::contains(live, node) || std::ranges::contains(gone_, node)) continue;
            gone_.push_back(node);
            since_ = now;
        }
    }

    bool is_stale() const { return !gone_.empty(); }
    // After each step while the view is stale. `excused`: the ring waits for something that has a limit of its own.
    void pass(bool excused, Instant now) {
        if (std::exchange(excused_, excused)) since_ = std::min(now, since_ + (now - passed_at_));
        passed_at_ = now;
    }
    Duration in_vain_for(Instant now) const { return is_stale() ? (excused_ ? passed_at_ : now) - since_ : Duration{}; }

private:
    std::vector<NodeId> formed_, counted_, gone_;
    Instant since_, passed_at_;
    bool excused_ = false;
};

}  // namespace motet::node
