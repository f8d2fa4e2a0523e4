#include "supervisor/clients/access.h"

#include <unistd.h>

#include <algorithm>

namespace motet::supervisor {

void Access::set(Of which, std::uint32_t id, bool allowed) {
    When& grants = grants_[kind(which)];
    if (!allowed)
        grants.erase(id);
    else if (grants.size() < config::kGrantsMax || grants.contains(id))
        grants[id] = ++changes_;
}

std::vector<std::uint32_t> Access::granted(Of which) const {
    std::vector<std::uint32_t> ids;
    for (const auto& [id, when] : grants_[kind(which)]) ids.push_back(id);
    return ids;
}

void Access::configure(const config::Snapshot& snapshot) {
    if (snapshot.get(config::kSparedUser) && !spared_.items().empty()) return;  // no new file
    spared_ = {};
    const config::Roles fresh(snapshot);
    for (const auto& [who, rights] : file_.items()) {
        if (fresh.items().contains(who)) continue;
        grants_[kind(who.first)].erase(who.second);
        removed_[kind(who.first)][who.second] = ++changes_;
    }
    // What cannot be remembered any more must not be needed.
    if (removed_[0].size() + removed_[1].size() > 4 * config::kGrantsMax) *this = {};
    file_ = fresh;
}

bool Access::is_ours(uid_t uid) { return uid == 0 || uid == geteuid(); }

config::Rights Access::rights(uid_t uid, gid_t gid) const {
    if (is_ours(uid)) return {.role = config::Role::root};
    for (const config::Rights* listed : {spared_.find(uid, gid), file_.find(uid, gid)})
        if (listed != nullptr) return *listed;
    const auto latest = [uid, gid](const When(&of)[2]) {
        const auto user = of[0].find(uid), group = of[1].find(gid);
        return std::max(user != of[0].end() ? user->second : 0, group != of[1].end() ? group->second : 0);
    };
    const bool granted = latest(grants_) > latest(removed_) || (gid == 0 && latest(removed_) == 0);
    return {.role = granted ? config::Role::admin : config::Role::none};
}

}  // namespace motet::supervisor
