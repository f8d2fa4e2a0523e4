// The times at which nodes went missing, each with its cause and a timeline of all nodes. A pure function of their events.
#pragma once
#include <optional>

#include "tools/motetctl/incidents/diagnosis.h"

namespace motet::ctl::incidents {

struct Moment {
    std::int64_t time_ms = 0;
    Nodes nodes;  // that have recorded it; none: Pacemaker
    std::string text;
};

// A line of a journal. It is shown as it is, and excludes no cause.
struct Quote {
    enum class Source : std::uint8_t { pacemaker, kernel } source = Source::pacemaker;
    std::int64_t time_ms = 0, node = 0;  // whose journal has it
    std::string text;
    bool by_hand = false;  // an administrator's order to fence
};

struct Fencing {
    std::int64_t time_ms = 0, node = 0;  // 0: Pacemaker has another name for it
    bool done = false;                   // by a device
    bool by_hand = false;
    std::string origin;  // the node on which it was ordered
    std::string text;
};

struct Incident : Finding {
    // Times are by the clock of the first node.
    std::int64_t time_ms = 0, until_ms = -1;  // -1: not all of the nodes are known to be back
    std::int64_t last_ms = 0;                 // of the last ring that has broken
    std::int64_t timeout_ms = 0;
    bool seen = false;                    // otherwise no node ran to see it, and `time_ms` is the last event before it
    Nodes members = {};                   // before it
    int times = 1;                        // that a node went missing, each soon after its return
    std::optional<Fencing> fencing = {};  // that was done in this absence
    std::int64_t follows_ms = -1;         // the `last_ms` of an earlier absence for which this may be the fencing
    std::vector<Quote> quotes = {};       // Pacemaker's first
    std::vector<Moment> timeline = {};

    // A node is missed T after it has lost its power. So what was ordered before this time was not for its loss.
    std::int64_t silent_ms() const { return time_ms - timeout_ms * 15 / 16; }
    bool is_orderly() const { return causes == Causes{Cause::orderly_stop} && (!fencing || fencing->by_hand); }
};

inline constexpr std::size_t kTimelineMax = 12, kEvidenceMax = 4;

// Oldest first, without those that had ended before `since_ms`.
std::vector<Incident> incidents_in(std::span<const History> histories, const Names& names, std::int64_t since_ms = 0);

// `all`: oldest first.
void add_quotes(std::span<Incident> all, std::span<const Record> records, const Names& names);

std::vector<Moment> timeline_of(const Incident& incident, std::span<const Record> records,
                                std::span<const Fencing> fencings);

}  // namespace motet::ctl::incidents
