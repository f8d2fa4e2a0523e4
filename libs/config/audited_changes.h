// How a change of the settings is told in the logs. Only values that Motet defines are shown, as in a report. Pure.
#pragma once
#include <string>
#include <vector>

#include "libs/base/text.h"
#include "libs/config/changes.h"
#include "libs/config/defined.h"

namespace motet::config {

inline constexpr std::size_t kAuditedBytesMax = 3400;  // of the changes in one entry of the audit log

inline std::string for_log(const Change& change) {
    if (defines(change.key)) return describe(change);
    return change.key + (!change.before ? " is new" : !change.after ? " is gone" : " has changed");
}

// The changes between two files, with tabs between them. Those that do not fit into one entry go into further ones.
inline std::vector<std::string> audited_changes(const Snapshot& before, const Snapshot& after) {
    std::vector<std::string> entries;
    for (const Change& change : changes(as_written(before), as_written(after))) {
        const std::string line = printable(for_log(change)).substr(0, kAuditedBytesMax);
        if (entries.empty() || entries.back().size() + line.size() >= kAuditedBytesMax)
            entries.push_back(line);
        else
            entries.back() += "\t" + line;
    }
    return entries;
}

}  // namespace motet::config
