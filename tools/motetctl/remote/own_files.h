// This machine's configuration, keys and CIB as an agent reads and changes them. What it changes can be taken back until it
// is committed.
#pragma once
#include <functional>

#include "libs/base/result.h"
#include "tools/motetctl/change/agents.h"

namespace motet::ctl {

inline constexpr std::string_view kCertificates = "/etc/corosync/qdevice/net/nssdb";

// What `text` says if it stands at `path`. `was_pair`: a two_node that is left beside other nodes can be mended.
change::File read_configuration(const std::string& text, const std::string& path, NodeId node, bool was_pair);

struct Prepared {
    std::string path, text, key;
    config::Snapshot snapshot;
};
// The files that `contents` make of `own`.
Result<Prepared> prepare(const change::File& own, const change::Contents& contents, NodeId node);

// Pacemaker's key and the certificates of the quorum device, which are the same on all nodes.
change::Files companion_files();
// Those of them that would change.
Status can_write(const Prepared& files);

class OwnFiles {
public:
    Status write(const Prepared& files, const std::optional<std::string>& old_text);
    // Puts aside the CIB, the key and every configuration but that at `path`, and writes the companions.
    Status make_room(const change::File& own, const Prepared& files, const change::Files& companions);
    Status retire(const change::File& own);
    void commit() { undo_.clear(); }
    Status undo();

private:
    Status put(const std::string& path, const std::string& contents, bool secret, bool read_only = false);
    Status move(const std::string& from, const std::string& to);
    Status put_aside(const std::string& own, const std::string& keep, const char* suffix);

    std::vector<std::function<Status()>> undo_;
};

Status propose(const Prepared& files);
// Deletes the copies that hold earlier keys.
Status purge(const change::File& own);

}  // namespace motet::ctl
