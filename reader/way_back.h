// The way back to Corosync: the file with which it runs the same cluster, or what has to change first. Pure.
#pragma once
#include <string>
#include <vector>

#include "libs/config/snapshot.h"
#include "reader/compile.h"

namespace motet::reader {

// Corosync reads every file here, whichever directory Motet has read.
inline constexpr const char* kCorosyncAccessFolder = "/etc/corosync/uidgid.d";

struct ForCorosync {
    std::string text;           // for /etc/corosync/corosync.conf; a file in that syntax keeps its text
    config::Snapshot snapshot;  // what Motet makes of the input
};

// `path` is the absolute one of the main file, and `corosync_access` has the files of kCorosyncAccessFolder. Each obstacle
// is an error in `problems`: what Corosync refuses, what it would take for another cluster, and whoever would gain rights.
// The result is complete only if there is none.
ForCorosync for_corosync(const Input& input, const std::string& path, const std::vector<Source>& corosync_access,
                         Names& names, Problems& problems);

}  // namespace motet::reader
