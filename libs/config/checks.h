// What one key alone cannot tell: the relations between keys, and what this build cannot do. Pure: the reader adds
// the places in the file, and whoever changes a running configuration asks the same questions.
#pragma once
#include <string>
#include <vector>

#include "libs/config/snapshot.h"

namespace motet::config {

struct Finding {
    bool warning = false;
    std::string key;      // cmap name, or a section ("nodelist", "nodelist.node.2") where a key is missing
    std::string text;     // why, and what to do
    bool for_now = false;   // an error that may go away while the file stays as it is
    // An error with which a node can run: once the keys and sections in `ignored` are erased or, if there are none, as it is.
    bool tolerable = false;
    std::vector<std::string> ignored = {};
};

// In the order of subjects, errors and warnings mixed. Values are taken as already checked against the schema.
// In a snapshot with kObjections, an error that is tolerable as it is has been told, and is a warning.
std::vector<Finding> check(const Snapshot& snapshot);

}  // namespace motet::config
