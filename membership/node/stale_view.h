// For how long rings have formed in vain, while the clients still read one with members that are gone. Pure.
#pragma once
#include <algorithm>
#include <span>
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
        gone_ = 0;
    }

    // Totem has changed its state. `live`: the members of its ring, or of the one that it forms. A ring that stands may
    // rightly wait long for its count, so that time is left out. And each further loss takes a time of its own.
    void on_change(std::span<const NodeId> live, bool forming, Instant now) {
        const auto gone = std::ranges::count_if(counted_, [&](NodeId node) { return !std::ranges::contains(live, node); });
        before_ = gone > gone_ ? Duration{} : in_vain_for(now);
        gone_ = gone;
        forming_since_ = forming ? now : kNever;
    }

    Duration in_vain_for(Instant now) const {
        if (gone_ == 0) return {};
        return forming_since_ == kNever ? before_ : before_ + (now - forming_since_);
    }

private:
    std::vector<NodeId> formed_, counted_;
    std::ptrdiff_t gone_ = 0;
    Duration before_;
    Instant forming_since_ = kNever;
};

}  // namespace motet::node
