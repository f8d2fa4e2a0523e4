// How far the ring has come with a reload that is decided. Every member applies it and says so. A new key is then accepted
// everywhere, and a second phase follows: every member sends with it and says so. Only then is the old key forgotten.
//
// A decision is never taken back: a node's daemon may be carrying it out, and one that starts again knows no other key.
#pragma once
#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "libs/base/fields.h"
#include "libs/base/ids.h"

namespace motet::cfg {

class Rollout {
public:
    enum class Phase : std::uint8_t { applying, switching };
    struct State {
        bool new_key = false;
        Phase phase = Phase::applying;
        std::set<NodeId> members;   // that have to report
        std::set<NodeId> deciders;  // that have made the decision together, and are still here
        std::set<NodeId> reported;  // in the present phase
        bool applied_here = false;
        std::string failure;  // of the first node that has not carried it out

        MOTET_FIELDS(new_key, phase, members, deciders, reported, applied_here, failure)
        bool is_valid() const {
            return (phase == Phase::applying || new_key) &&
                   std::max({members.size(), deciders.size(), reported.size()}) <= kNodesMax;
        }
    };

    Rollout() = default;
    explicit Rollout(State state);
    static Rollout decided(const std::set<NodeId>& members, bool new_key);

    void on_applied_here() { state_.applied_here = true; }
    void on_report(NodeId from) { state_.reported.insert(from); }
    void on_failure(const std::string& why);
    // `continuing`: members that come with this node from the last ring. The others have ended the reload there.
    void on_departures(std::span<const NodeId> continuing);

    // The rest is for a new key only.
    // After on_departures(). True: this node has to say again that it sends with the new key.
    bool on_ring(NodeId self, const std::set<NodeId>& members, std::span<const NodeId> continuing);
    // The members have agreed on it once more, now with those that have joined.
    void decide_again();
    // They have not. The key comes into use when all of them have reported it, or when the wait for that ends.
    void keep_key(NodeId self, const std::set<NodeId>& members);
    void begin_switch();
    // Newcomers hear this node, so they have the new key, but may not use it yet. Corosync nodes would not report.
    void await_switch_of(const std::set<NodeId>& members);

    const State& state() const { return state_; }
    bool is_switching() const { return state_.phase == Phase::switching; }
    // Such nodes may know the old key only, so they are asked before the new one is used.
    bool has_newcomers() const;
    std::set<NodeId> awaited() const;
    bool is_phase_over() const { return state_.applied_here && awaited().empty(); }

private:
    State state_;
    MOTET_FIELDS(state_)
};

}  // namespace motet::cfg
