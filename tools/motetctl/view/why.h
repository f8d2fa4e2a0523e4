// motetctl why: the incidents with their causes, and then the last change of the ring, of quorum and of clients, in
// sentences.
#pragma once
#include <string>
#include <vector>

#include "tools/motetctl/config/config.h"
#include "tools/motetctl/incidents/history.h"

namespace motet::ctl {

// What is so now, as far as it is known.
struct Present {
    std::int64_t time_ms = 0;  // 0: that of the last event
    int hours = 24;            // to look back
    bool down = false;         // motet does not run here
    Json quorum = nullptr;     // the section of motet-quorum
};

// `histories`: this node first.
std::string explain(const std::vector<History>& histories, const Names& names = {}, const Present& present = {});
Json explain_as_json(const std::vector<History>& histories, const Names& names, const Present& present);

// The section "membership" of the status, as far as the configuration file tells it.
Json members_at_rest();
// The answer to "events", from the state directory while motet is down.
Result<Answer> events_here(const Invocation& invocation);

// As XML; empty where Pacemaker cannot be asked.
std::string fencing_history(const Invocation& invocation);

int run_why(const Invocation& invocation);

}  // namespace motet::ctl
