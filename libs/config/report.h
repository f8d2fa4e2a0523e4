// What motet-config tells the supervisor beside a snapshot, so that root needs neither the schema nor its rules.
#pragma once
#include <string>
#include <vector>

#include "libs/base/time.h"
#include "libs/config/snapshot.h"

namespace motet::config {

struct Report {
    std::uint32_t node_id = 0;  // of this machine; at a start only
    std::string node_name;
    Duration patience{};  // token + consensus
    bool needs_key = false;
    bool encryption_changed = false, moved = false;  // as in changes.h, from the running configuration
    std::vector<std::string> changes;                // for people
    std::vector<std::string> waiting;                // keys that need a restart
    std::vector<std::string> warnings;

    Bytes encode() const {
        Snapshot all;
        all.set("node_id", std::to_string(node_id));
        all.set("node_name", node_name);
        all.set("patience", std::to_string(patience.ns));
        all.set("needs_key", needs_key ? "1" : "0");
        all.set("encryption_changed", encryption_changed ? "1" : "0");
        all.set("moved", moved ? "1" : "0");
        for (const auto& [name, list] : {std::pair("change", &changes), {"waiting", &waiting}, {"warning", &warnings}})
            for (std::size_t i = 0; i < list->size(); ++i) all.set(name + std::to_string(i), (*list)[i]);
        return all.encode();
    }

    static Report of(const Snapshot& all) {
        const auto list = [&all](const char* name) {
            std::vector<std::string> lines;
            while (const auto line = all.get(name + std::to_string(lines.size()))) lines.emplace_back(*line);
            return lines;
        };
        return {.node_id = static_cast<std::uint32_t>(all.number_or("node_id", 0)),
                .node_name = std::string(all.get_or("node_name", "")),
                .patience = {static_cast<std::int64_t>(all.number_or("patience", 0))},
                .needs_key = all.flag("needs_key"),
                .encryption_changed = all.flag("encryption_changed"),
                .moved = all.flag("moved"),
                .changes = list("change"),
                .waiting = list("waiting"),
                .warnings = list("warning")};
    }
};

}  // namespace motet::config
