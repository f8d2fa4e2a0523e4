// motetctl why: the incidents with their causes, and on request the last change of the ring, of quorum and of clients,
// in sentences.
#pragma once
#include <string>
#include <vector>

#include "tools/motetctl/incidents/history.h"

namespace motet::ctl {

// What is so now, as far as it is known.
struct Present {
    std::int64_t time_ms = 0;  // 0: that of the last event
    int hours = 24;            // to look back
    bool down = false;         // motet does not run here
    Json quorum = nullptr;     // the section of motet-quorum
    std::string wait = {};     // what the ring waits for
    bool has_bad_links = false;
    bool verbose = false;
    bool lacks_journals = false;                       // of the other nodes
    std::map<std::int64_t, std::string> unasked = {};  // for each node that has told nothing, why not
};

// `histories`: this node first.
std::string explain(const std::vector<History>& histories, const Names& names = {}, const Present& present = {});
Json explain_as_json(const std::vector<History>& histories, const Names& names, const Present& present);

}  // namespace motet::ctl
