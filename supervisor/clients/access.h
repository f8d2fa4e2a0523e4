// Who may connect, and in which role: root, the user the daemon runs as, the items of uidgid, and grants through cmap. This
// is the only list of grants; cmap shows a copy.
#pragma once
#include <sys/types.h>

#include <map>
#include <vector>

#include "libs/base/fields.h"
#include "libs/config/roles.h"
#include "libs/config/snapshot.h"

namespace motet::supervisor {

class Access {
public:
    Access() = default;
    explicit Access(const config::Snapshot& snapshot) : file_(snapshot) {}

    // A grant, for those of whom the configuration says nothing: with Corosync the keys uidgid.uid.N and uidgid.gid.N.
    // Beyond config::kGrantsMax of one kind it is ignored.
    using Of = config::Roles::Of;
    void set(Of which, std::uint32_t id, bool allowed);
    std::vector<std::uint32_t> granted(Of which) const;
    // An item that has gone takes the grant for the same user or group along, and no earlier grant counts for those whom it
    // covered: they would become admins by it.
    void configure(const config::Snapshot& snapshot);
    void spare(const config::Roles& items) { spared_ = items; }  // until the next file; their end voids no grant

    // After a take-over, configure() brings the items.
    MOTET_FIELDS(grants_, removed_, changes_)

    config::Rights rights(uid_t uid, gid_t gid) const;
    // Not counted against the limit per user.
    static bool is_ours(uid_t uid);

private:
    using When = std::map<std::uint32_t, std::uint64_t>;  // by id, a value of changes_
    static std::size_t kind(Of which) { return which == Of::user ? 0 : 1; }

    config::Roles file_, spared_;
    When grants_[2], removed_[2];
    std::uint64_t changes_ = 0;
};

}  // namespace motet::supervisor
