// Whether and when a question is asked again: because the ring has changed meanwhile, or because files that disagree may
// still be on their way to some nodes.
#pragma once
#include <set>
#include <string>
#include <utility>

#include "libs/base/time.h"
#include "workers/confdb/reload/vote.h"

namespace motet::cfg {

class Retry {
public:
    static constexpr unsigned kTriesMax = 3;  // when the ring changes meanwhile
    // Files that disagree: the pause before a repetition doubles from the first to the longest. Callers are answered after
    // kRepeatsAwaited, some 4 s. The node with the highest config_version goes on alone up to kRepeatsMax, an hour.
    static constexpr Duration kPauseFirst = milliseconds(250), kPauseMax = seconds(8);
    static constexpr unsigned kRepeatsAwaited = 4, kRepeatsMax = 454;

    struct State {
        unsigned tries = 0, repeats = 0;
        std::string file;          // this node's settings and key when a caller last waited
        std::set<NodeId> members;  // and the ring then
        std::string told;          // the disagreement that was told last

        MOTET_FIELDS(tries, repeats, file, members, told)
        bool is_valid() const { return repeats <= kRepeatsMax && members.size() <= kNodesMax; }
    };
    struct AfterDisagreement {
        bool answers_callers = false;
        bool goes_on_alone = false;  // from now on, without callers
        bool gives_up = false;       // after kRepeatsMax
    };

    // `first`: no other caller waits. A later one does not begin the count anew, or it could keep the first waiting for
    // ever.
    void on_request(bool first);
    void on_asked() { ++state_.tries; }
    void on_callers_wait(const Prepared& own, const std::set<NodeId>& members);
    // `wanted`: this node wants the outcome. `newest`: it has the newest file. Afterwards is_pending() tells what follows.
    AfterDisagreement on_disagreement(bool wanted, bool newest);
    // A pause has ended, and no caller waits. True: another one follows instead of a question, as a member is missing.
    bool skips_turn(const std::set<NodeId>& ring);
    void on_decided();
    void cancel() { state_.repeats = 0; }
    // False if this disagreement was the last that was told.
    bool tells(const std::string& why) { return std::exchange(state_.told, why) != why; }

    bool has_tries() const { return state_.tries < kTriesMax; }
    bool is_pending() const { return state_.repeats > 0; }
    bool goes_on_alone() const { return state_.repeats > kRepeatsAwaited; }
    Duration pause() const;
    // Where no caller waits: why a repetition must not put this file into force on these members; "" if it may.
    std::string objection(const Prepared& own, const std::set<NodeId>& members) const;

private:
    bool has_first_members(const std::set<NodeId>& ring) const;

    State state_;
    MOTET_FIELDS(state_)
};

}  // namespace motet::cfg
