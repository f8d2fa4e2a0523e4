// What one node has recorded, and the rings that it has been in.
#pragma once
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "tools/motetctl/fields.h"

namespace motet::ctl {

struct History {
    std::int64_t node = 0;  // 0: not known
    std::string place;      // where it was read from, for people
    std::vector<Json> events;
    bool silent = false;  // it was asked and has not answered
    bool down = false;    // Motet did not run when this was read
    // Pacemaker's history as this node knows it: time_ms, target, done and text.
    std::vector<Json> fencings = {};
    // Lines of its journal, as view/journal.h describes them.
    std::vector<Json> warnings = {};
    bool has_pacemaker = false;  // it has answered for the fencing history
};
using Names = std::map<std::int64_t, std::string>;  // of all nodes of the list; empty if that is not known

namespace incidents {

using Nodes = std::set<std::int64_t>;

Nodes nodes_in(const Json& event, const char* field);
// A time or a duration, within bounds at which no sum overflows.
std::int64_t ms_of(const Json& event, const char* field = "time_ms");
bool is(const Json& event, const char* process, const char* kind);
// "node 3 (gamma)", "nodes 1, 2 and 3".
std::string called(const Nodes& nodes, const Names& names);
std::string seconds_of(std::int64_t ms);

// The time from a node's entry into a ring until its next ring, the next start of Motet, or the end of the record.
struct Stay {
    std::string ring;
    Nodes members;
    std::size_t begin = 0, end = 0;  // among the events; the first one names the ring
    std::int64_t timeout_ms = 0;     // T; a usual one where the release did not record it
    bool with_evidence = false;      // earlier releases record none, and lose their last events with the power
};

struct Record {
    const History* history = nullptr;
    std::vector<Stay> stays;
    std::vector<std::int64_t> times;  // of each event, by the clock of the first node

    std::int64_t node() const { return history->node; }
    const Json& operator[](std::size_t at) const { return history->events[at]; }
    std::size_t size() const { return times.size(); }
    // A ring's id comes again where a cluster was made anew, so the nearest one is taken.
    const Stay* find(const Stay& other, std::int64_t near_ms) const;
    // Another time of this node's clock.
    std::int64_t aligned(std::int64_t time_ms) const;
};

// One for each node that has events. All members enter a ring at the same moment, which shows how their clocks differ.
std::vector<Record> records_of(std::span<const History> histories);

}  // namespace incidents
}  // namespace motet::ctl
