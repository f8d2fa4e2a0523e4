#include "supervisor/access.h"

#include <unistd.h>

namespace motet::supervisor {

void Access::set(Of which, std::uint64_t id, bool allowed) {
    auto& ids = which == Of::user ? runtime_uids_ : runtime_gids_;
    if (!allowed) ids.erase(id);
    else if (ids.size() < kRuntimeMax) ids.insert(id);
}

bool Access::is_ours(uid_t uid) { return uid == 0 || uid == geteuid(); }

config::Rights Access::rights(uid_t uid, gid_t gid) const {
    if (is_ours(uid)) return {.role = config::Role::root};
    if (const config::Rights* listed = file_.find(uid, gid)) return *listed;
    const bool granted = gid == 0 || runtime_uids_.contains(uid) || runtime_gids_.contains(gid);
    return {.role = granted ? config::Role::admin : config::Role::none};
}

}  // namespace motet::supervisor
