// How a change of the settings is told in the logs. Only values that Motet defines are shown, as in a report. Pure.
#pragma once
#include <string>
#include <vector>

#include "libs/base/text.h"
#include "libs/config/changes.h"
#include "libs/config/defined.h"

namespace motet::config {

inline constexpr std::size_t kAuditedBytesMax = 3400;  // of the changes in one entry of the audit log
inline constexpr std::string_view kKeysOfNodes = "nodelist.node.";

inline std::string for_log(const Change& change) {
    if (defines(change.key)) return describe(change);
    return change.key + (!change.before ? " is new" : !change.after ? " is gone" : " has changed");
}

// With the id of each node in the place of its position, which changes when another node goes.
inline Snapshot by_node_ids(const Snapshot& snapshot) {
    Snapshot out;
    for (const auto& [key, value] : snapshot.entries()) {
        const std::size_t dot = key.starts_with(kKeysOfNodes) ? key.find('.', kKeysOfNodes.size()) : std::string::npos;
        const std::string_view id = dot == std::string::npos ? "" : snapshot.get_or(key.substr(0, dot) + ".nodeid", "");
        out.set(id.empty() ? key : std::string(kKeysOfNodes).append(id).append(key.substr(dot)), value);
    }
    return out;
}

// The changes between two files, with tabs between them. Those that do not fit into one entry go into further ones.
inline std::vector<std::string> audited_changes(const Snapshot& before, const Snapshot& after) {
    std::vector<std::string> entries;
    for (const Change& change : changes(by_node_ids(as_written(before)), by_node_ids(as_written(after)))) {
        std::string line = printable(for_log(change)).substr(0, kAuditedBytesMax);
        if (const std::size_t dot = line.find('.', kKeysOfNodes.size());
            line.starts_with(kKeysOfNodes) && dot != std::string::npos)
            line.replace(dot, 1, " ").replace(0, kKeysOfNodes.size(), "node ");
        if (entries.empty() || entries.back().size() + line.size() >= kAuditedBytesMax)
            entries.push_back(line);
        else
            entries.back() += "\t" + line;
    }
    return entries;
}

}  // namespace motet::config
