// One contender's place in the queue of a lock, and when it may take the lock. Pure.
//
// The queue is a process group, and nobody sends a message in it. A contender is first when all who were members at its own
// join have left. A holder stays a member until its command has ended.
#pragma once
#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet::ctl::lock {

// A holder that loses quorum or its connection has ended its command within kEnding. Whoever may follow such a holder
// waits for kGrace.
inline constexpr Duration kEnding = milliseconds(500), kGrace = seconds(1);

struct Process {
    NodeId node = 0;
    std::uint32_t pid = 0;
    bool operator==(const Process&) const = default;
};

// What the group is told when its members change.
struct View {
    struct Change {
        Process who;
        bool asked = false;  // by its own join or leave; otherwise by its death, or with its node
    };
    std::vector<Process> members;
    std::vector<Change> left, joined;
};

// What the quorum service says.
struct Lease {
    bool quorate = false;
    bool peer_in_doubt = false;  // the other half of a pair may be quorate too, and keeps its locks
    std::uint64_t ring = 0;      // its sequence
    Instant since, until;        // of quorum in that ring; `until` unless it is renewed
};

enum class Turn : std::uint8_t {
    settling,  // ends by itself: the ring is being formed, or kGrace is not over
    taken,     // others come first
    no_quorum,
    peer_in_doubt,
    join_anew,  // rings have merged, and their queues have no common order
    ours,
};

class Queue {
public:
    explicit Queue(Process self) : self_(self) {}

    void on_view(const View& view) {
        if (!ahead_) {  // a process's first view is that of its own join
            ahead_ = view.members;
            std::erase(*ahead_, self_);
            return;
        }
        for (const View::Change& change : view.left) std::erase(*ahead_, change.who);
        merged_ = merged_ || !std::ranges::all_of(view.joined, &View::Change::asked);
    }
    // It comes behind the views of that ring.
    void on_ring(std::uint64_t sequence) { ring_ = sequence; }

    bool is_first() const { return ahead_ && ahead_->empty(); }

    // A member may have gone without leaving before this contender came, so the cpg worker is asked when that last
    // happened. It is asked once, or contenders that are killed further back could keep the first one waiting for ever.
    bool needs_abandoned() const { return is_first() && !abandoned_; }
    void on_abandoned(Instant at) { abandoned_ = at; }

    // The lease must be about the ring whose members this contender knows. A ring that has just gained quorum may have left
    // out a holder of which a newcomer has never heard.
    Turn turn(const Lease& lease, Instant now) const {
        if (merged_) return Turn::join_anew;
        if (!lease.quorate) return Turn::no_quorum;
        // In a ring's first moments the peer's farewell may still be on its way.
        if (lease.peer_in_doubt && now >= lease.since + kGrace) return Turn::peer_in_doubt;
        if (ahead_ && !ahead_->empty()) return Turn::taken;
        if (!ahead_ || lease.ring != ring_ || now < lease.since + kGrace) return Turn::settling;
        return now >= lease.until || !abandoned_ || now < *abandoned_ + kGrace ? Turn::settling : Turn::ours;
    }

private:
    Process self_;
    std::optional<std::vector<Process>> ahead_;  // nothing before the own join
    std::optional<Instant> abandoned_;
    std::uint64_t ring_ = 0;
    bool merged_ = false;
};

}  // namespace motet::ctl::lock
