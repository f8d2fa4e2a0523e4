// From which witness this node takes a vote, if several have the cluster's key. Pure.
//
// A node chooses one identity, stores that, and says so in its answers to probes. It takes that witness's vote when every
// other node has answered a later probe with the same choice. So no two nodes take the votes of different witnesses.
//
// The exception is a node that knows no identity yet. It takes the first that it hears, as it may be a lone survivor that
// has stored none, or whose witness has only just got one.
#pragma once
#include <map>
#include <optional>
#include <vector>

#include "libs/wire/heartbeat.h"
#include "libs/witness/messages.h"

namespace motet::leases {

class WitnessChoice {
public:
    struct Choice {
        witness::Identity identity = 0;  // 0: none yet
        bool agreed = false;
        friend bool operator==(const Choice&, const Choice&) = default;
    };

    WitnessChoice() = default;
    // `asks`: the node has a witness.
    WitnessChoice(bool asks, Choice stored) : asks_(asks), choice_(stored), stored_(stored.identity) {}

    // Of an answer to a request of this process. Returns whether it counts.
    bool hears(const witness::Answer& answer, Duration timeout, Instant now);

    std::optional<wire::WitnessReport> report(Instant now) const;
    // Of a member's answer to a probe that left at `asked`. Without a report the member accepts every choice.
    void on_report(NodeId member, Instant asked, const std::optional<wire::WitnessReport>& report);
    void forget(NodeId node) { members_.erase(node); }
    // `whole`: the number of members if they are all nodes, else 0. Returns whether another witness has been chosen.
    bool follow(std::size_t whole, Duration timeout, Instant now);

    Choice choice() const { return choice_; }
    void on_stored(Choice choice) { stored_ = choice.identity; }

    // One answers whose vote is not taken.
    bool hears_other(Instant now) const;
    // The members have heard several processes, for longer than a restart explains.
    bool hears_several() const { return several_; }

private:
    struct Sighting {
        wire::WitnessReport::Heard witness;
        Instant at, until;
    };
    struct Member {
        Instant asked;
        std::optional<wire::WitnessReport> report;
    };

    static witness::Identity best_of(const std::vector<wire::WitnessReport>& reports);

    bool asks_ = false, several_ = false;
    Choice choice_;
    witness::Identity stored_ = 0;
    Instant chosen_at_;
    std::map<std::uint64_t, Instant> heard_since_;  // by session: the processes that a member hears
    std::vector<Sighting> sightings_;               // at most kHeardMax; the one that has been silent longest makes room
    std::map<NodeId, Member> members_;
};

}  // namespace motet::leases
