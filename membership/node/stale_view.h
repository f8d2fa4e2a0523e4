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
        gone_.clear();
    }

    // Totem has changed its state. `live`: the members of its ring, or of the one that it forms. A ring that stands may
    // rightly wait long for its count, so of that time only `missed_for` counts, in which this node has missed a frame.
    // Each further loss takes a time of its own, but a node that comes and goes is lost only once.
    void on_change(std::span<const NodeId> live, bool forming, Duration missed_for, Instant now) {
        before_ = in_vain_for(now) + (forming && forming_since_ == kNever ? missed_for : Duration{});
        for (const NodeId node : counted_) {
            if (std::ranges::contains(live, node) || std::ranges::contains(gone_, node)) continue;
            gone_.push_back(node);
            before_ = {};
        }
        forming_since_ = forming ? now : kNever;
    }

    Duration in_vain_for(Instant now) const {
        if (gone_.empty()) return {};
        return forming_since_ == kNever ? before_ : before_ + (now - forming_since_);
    }

private:
    std::vector<NodeId> formed_, counted_, gone_;
    Duration before_;
    Instant forming_since_ = kNever;
};

}  // namespace motet::node
