// motetctl timing: how long the token was waited for, which token time that allows, and what the present one costs.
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
};

struct Advice {
    enum class Verdict { unknown, short_, fits, long_ };
    Verdict verdict = Verdict::unknown;
    std::int64_t smallest_ms = 0;                     // token time that covers all this with a margin; 0: unknown
    std::int64_t cut_off_ms = 0, cut_off_max_ms = 0;  // how long the others stand still when a node is cut off, now
    std::int64_t smallest_cut_off_ms = 0;             // and with the smallest token time
};

Advice advise(const Measured& measured);

// Of the answers to "status" and "values"; `token.count` is 0 if nothing is published.
Measured measured_of(const Answer& status, const Answer& values);
Printed print_timing(const Measured& measured, bool json);

}  // namespace motet::ctl
