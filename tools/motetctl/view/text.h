// What motetctl prints: for people, or as JSON by the schema of motetctl-json(5). The sections come from processes that
// may be broken: every field is optional, no control character reaches the terminal.
#pragma once
#include <string>

#include "tools/motetctl/fields.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {

using health::kHangNoticeMs;

struct Printed {
    std::string text;
    bool ok = true;     // false: what was asked for is not there (the text says why)
};

Printed print_status(const Answer& answer, bool json);
Printed print_links(const Answer& answer, bool json);
Printed print_members(const Answer& answer, bool json);
Printed print_groups(const Answer& answer, bool json);
Printed print_quorum(const Answer& answer, bool json);
// OpenMetrics text of all values; with `json` the same values as a list.
Printed print_metrics(const Answer& answer, bool json);
Printed print_events(const Answer& answer, bool json);

}  // namespace motet::ctl
