// Who was lost when one ring broke, and why. A cause is left out only where the evidence excludes it. Pure.
#pragma once
#include "tools/motetctl/incidents/account.h"
#include "tools/motetctl/incidents/causes.h"

namespace motet::ctl::incidents {

struct Finding {
    Nodes nodes;
    Causes causes = {};
    std::vector<std::string> evidence = {};  // sentences
    Nodes unheard = {};                      // their events would tell more
    Nodes broken_off = {};                   // their records end without a word
    bool secondary = false;                  // nothing was wrong between these nodes; another loss may have parted them
    std::size_t links = 0;                   // that the lost nodes had in use; 0: not known
    bool link_was_down = false;              // They had a further one, which had failed earlier.
};

struct BrokenRing {
    Nodes members;
    std::int64_t timeout_ms = 0;
    std::map<std::int64_t, Account> accounts = {};  // of the members whose record covers it
    std::int64_t time_ms = 0;                       // when it broke, by the clock of the first node
    bool seen = false;                              // otherwise no node ran to see it, and that is the last event
};

// No node is in two of them.
std::vector<Finding> diagnose(const BrokenRing& ring, const Names& names);

// For the nodes of `lost`, which ran or of which nothing is known. `running`: all members that have no fault of their own.
Finding diagnose_network(const BrokenRing& ring, const Nodes& lost, const Nodes& running, const Names& names);

inline constexpr const char* kPartedToo = "While the ring was formed anew, other nodes saw each other leave and join too.";

// With a capital and a full stop.
std::string sentence(std::string words);

}  // namespace motet::ctl::incidents
