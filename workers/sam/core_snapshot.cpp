// What has to hold of the state that the successor of a worker takes up. It is checked as if a stranger had written it.
#include "libs/base/plausible_time.h"
#include "workers/sam/core.h"

namespace motet::sam {

bool Core::App::is_valid() const {
    constexpr double kLevelMax = 1e9;   // more restarts than a budget can ever have counted
    return level >= 0 && level <= kLevelMax && now.state < wire::kStates && now.cause < wire::kCauses && last_cause < wire::kCauses &&
           name.size() <= wire::kNameSize && data.size() <= wire::kDataKeptMax && is_plausible(heard) && is_plausible(deadline) &&
           is_plausible(level_at);
}

bool Core::is_valid() const { return apps_.size() <= kAppsMax && ended_.size() <= kEndedMax && is_plausible(now_); }

bool Core::on_loaded() {
    for (const auto& [id, app] : apps_) {
        if (id != app.id || id > next_ || !by_key_.emplace(app.key, id).second) return false;
        data_total_ += app.data.size();
    }
    return true;
}

}  // namespace motet::sam
