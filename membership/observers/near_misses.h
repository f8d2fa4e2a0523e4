// Pauses of this node and waits for the token that came near to costing a node, and the nodes that were lost. Pure.
#pragma once
#include <algorithm>
#include <map>
#include <optional>

#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet {

class NearMisses {
public:
    // This is long enough for a monitor that looks every five minutes and then looks again before it alerts.
    static constexpr Duration kShown = seconds(900);

    struct Miss {
        Instant ended;
        Duration lasted;
    };

    void on_pause(Duration lasted, Instant now) { pause_ = {now, lasted}; }

    // At every turn. `turning`: the ring is operational and has other members. `seen`: the token's last arrival.
    void look_at_token(bool turning, Instant seen, Duration token, Instant now) {
        if (!turning) return;
        if (seen != seen_) {
            if (overdue_) wait_ = {seen, seen - seen_};
            seen_ = seen;
            token_ = token;
        }
        // A token that was put to rest before a reload keeps to the earlier time.
        overdue_ = now - seen > std::max(token, token_) * 3 / 4;
    }
    // A wait that has ended with the loss of a member is told as that member's absence.
    void on_member_left() { overdue_ = false; }

    // It has left without a word, or for a fault.
    void on_lost(NodeId node, Instant now) {
        lost_ = lost(now);
        lost_[node] = now;
    }
    // Word of an orderly stop can come after the ring has lost the node, which it did at `left_at`.
    void on_stopped(NodeId node, Instant left_at) {
        if (lost_.contains(node) && lost_.at(node) >= left_at) lost_.erase(node);
    }

    std::map<NodeId, Instant> lost(Instant now) const {
        std::map<NodeId, Instant> shown = lost_;
        std::erase_if(shown, [&](const auto& each) { return now - each.second >= kShown; });
        return shown;
    }
    std::optional<Miss> pause(Instant now) const { return recent(pause_, now); }
    std::optional<Miss> wait(Instant now) const { return recent(wait_, now); }

private:
    static std::optional<Miss> recent(const std::optional<Miss>& miss, Instant now) {
        return miss && now - miss->ended < kShown ? miss : std::nullopt;
    }

    std::optional<Miss> pause_, wait_;  // the last of each
    std::map<NodeId, Instant> lost_;
    Instant seen_;
    Duration token_;
    bool overdue_ = false;
};

}  // namespace motet
