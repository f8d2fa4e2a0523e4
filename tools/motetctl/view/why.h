// motetctl why: the last change of the ring, of quorum, and the last client that was disconnected, in sentences. What other
// nodes have recorded completes what this one knows.
#pragma once
#include <map>
#include <string>
#include <vector>

#include "tools/motetctl/config/config.h"
#include "tools/motetctl/fields.h"

namespace motet::ctl {

// What one node has recorded.
struct History {
    std::int64_t node = 0;  // 0: not known
    std::string place;      // where it was read from, for people
    std::vector<Json> events;
    bool silent = false;  // it was asked and has not answered
};
using Names = std::map<std::int64_t, std::string>;  // of all nodes of the list; empty if that is not known

// The events of `motetctl events`, as text of the daemon or as JSON of another motetctl.
std::vector<Json> events_of(const std::string& text);

// What is so now, as far as it is known.
struct Present {
    std::int64_t time_ms = 0;  // 0: that of the last event
    int hours = 24;            // to look back
    bool down = false;         // motet does not run here
    Json quorum = nullptr;     // the section of motet-quorum
};

// `histories`: this node first.
std::string explain(const std::vector<History>& histories, const Names& names = {}, const Present& present = {});

// The answer to "events", from the state directory while motet is down.
Result<Answer> events_here(const Invocation& invocation);

// why [--all] [FILE]...: --all asks the other nodes over ssh, FILEs hold what `motetctl --json events` printed there.
int run_why(const Invocation& invocation);

}  // namespace motet::ctl
