// motetctl timing: how long the token was waited for, whether the token time covers that, and what the present one costs.
#pragma once
#include <cstdint>
#include <string>

#include "tools/motetctl/view/text.h"
#include "tools/motetctl/view/values.h"

namespace motet::ctl {

// What membership has measured since its start. Times are in microseconds unless the name says otherwise.
struct Measured {
    struct Spread {
        std::int64_t count = 0, usual = 0, rare = 0, longest = 0;  // half of all; all but one in a thousand
    };
    std::int64_t for_ms = 0;
    Spread token, processor;                          // waits for the token; for a processor of this machine
    std::int64_t link_average = 0, link_longest = 0;  // of the slowest link; 0: not measured
    std::int64_t losses = 0;                          // of the token: somebody had died, or paused for longer than it may
    std::int64_t token_ms = 0, consensus_ms = 0;      // in force
    bool all_motet = false;                           // no Corosync node in the ring
    // From the events: the longest pause or silence after which the same process went on, and the longest one that is too
    // long for any token.
    std::int64_t silence_ms = 0, outage_ms = 0;
    std::int64_t coefficient_ms = 0;  // the part of the token time that comes from the number of nodes
    bool consensus_set = false;       // in the file, so that it does not follow the token time
    bool pmxcfs = false;
};

struct Advice {
    enum class Verdict { unknown, short_, fits };
    Verdict verdict = Verdict::unknown;
    std::int64_t smallest_ms =
        0;  // token time that covers all this with a margin, and at least the present one; 0: unknown
    std::int64_t cut_off_ms = 0, cut_off_max_ms = 0;  // how long the others stand still when a node is cut off, now
    std::int64_t smallest_cut_off_ms = 0;             // and with the smallest token time
    bool capped = false;                              // what would cover it is too long for Proxmox VE
};

Advice advise(const Measured& measured);

// Of the answers to "status" and "values"; `token.count` is 0 if nothing is published.
Measured measured_of(const Answer& status, const Answer& values);
// Of the answers to "events" and "configuration".
void add_silences(Measured& measured, const Answer& events, std::int64_t now_ms);
void add_settings(Measured& measured, const Answer& configuration);
Printed print_timing(const Measured& measured, bool json);

}  // namespace motet::ctl
