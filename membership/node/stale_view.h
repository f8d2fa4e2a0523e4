// For how long rings have formed in vain, while the clients still read one with members that are gone. Pure.
#pragma once
#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "membership/detector/peer.h"

namespace motet::node {

class StaleView {
public:
    void on_ring(std::span<const NodeId> members) { formed_.assign(members.begin(), members.end()); }
    // The clients read that ring from now on.
    void on_counted(Instant now) {
        counted_ = formed_;
        counted_at_ = now;
        gone_.clear();
    }

    // `live`: the members of Totem's ring, or of the one that it forms. Each further loss takes a time of its own, but a
    // node that comes and goes is lost only once.
    void on_change(std::span<const NodeId> live, const detector::Peers& peers, Duration timeout, Instant now) {
        for (const NodeId node : counted_) {
            if (std::ranges::contains(live, node) || std::ranges::contains(gone_, node)) continue;
            const Instant back_at = peers.contains(node) ? peers.at(node).restarted_at : Instant{};
            const Duration earlier =
                back_at > counted_at_ ? std::clamp(now - back_at - timeout / 4, {}, timeout) : Duration{};
            earlier_ = is_stale() ? std::min(earlier, earlier_ + (now - since_)) : earlier;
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
    // A member that has restarted since the count had left the ring about so long before it was given up.
    Duration left_earlier() const { return is_stale() ? earlier_ : Duration{}; }

private:
    std::vector<NodeId> formed_, counted_, gone_;
    Instant counted_at_, since_, passed_at_;
    Duration earlier_;
    bool excused_ = false;
};

}  // namespace motet::node
