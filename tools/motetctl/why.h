// motetctl why: the last change of the ring, of quorum, and the last client that was disconnected, in sentences. What other
// nodes have recorded completes what this one knows.
#pragma once
#include <map>
#include <string>
#include <vector>

#include "tools/motetctl/config.h"
#include "tools/motetctl/fields.h"

namespace motet::ctl {

// What one node has recorded.
struct History {
    std::int64_t node = 0;  // 0: not known
    std::string place;      // where it was read from, for people
    std::vector<Json> events;
    bool silent = false;  // it was asked and has not answered
};
using Names = std::map<std::int64_t, std::string>;  // of nodes

// The events of `motetctl events`, as text of the daemon or as JSON of another motetctl.
std::vector<Json> events_of(const std::string& text);

// `histories`: this node first.
std::string explain(const std::vector<History>& histories, const Names& names = {});

// why [--all] [FILE]...: --all asks the other nodes over ssh, FILEs hold what `motetctl --json events` printed there.
int run_why(const Invocation& invocation);

}  // namespace motet::ctl
