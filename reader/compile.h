// From settings in their sections to the snapshot: keys get their meaning from the schema, lists their numbers, names
// their addresses; then the relations are checked and the local node is found.
#pragma once
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "libs/config/snapshot.h"
#include "libs/config/totem_settings.h"
#include "reader/document.h"
#include "reader/names.h"

namespace motet::reader {

struct Source {
    std::string name;    // path, for messages
    std::string text;
};

struct Input {
    Source main;
    std::vector<Source> uidgid;    // files of uidgid.d
    std::string node_wanted;       // --node
    config::Host host;
    std::optional<config::Snapshot> running;   // of the node that would take this configuration over while it runs
    bool anywhere = false;         // only checked: this machine may be none of the nodes
    std::vector<Source> unreadable = {};       // files of uidgid.d, each with the reason as its text
    bool keyfile_exists = false;   // the one that deciding_keyfile() names
    bool starts = false;           // a node is about to start with it on this machine
};

// What a text that does not show it is taken for: Corosync's syntax by the name's end, otherwise YAML.
Syntax syntax_by_name(std::string_view file);
// Likewise for a file of uidgid.d, where Corosync's is the usual one.
Syntax syntax_of_access(const Source& source);

// The snapshot is complete only if `problems` is still ok(). It stays tolerant for Corosync's syntax only.
config::Snapshot compile(const Input& input, Names& names, Problems& problems);

}  // namespace motet::reader
