#include "supervisor/machine/real_time.h"

#include <utility>

#include "libs/base/log.h"

namespace motet::supervisor {

void RealTime::claim(Node& node) {
    const Scheduling scheduling = scheduling_of(node.snapshot());
    priority_ = node.options.ordinary ? 0 : scheduling.priority;
    if (priority_ == 0) return;
    if (const std::string why = claim_realtime(priority_, node.snapshot().value(config::root::kRootCgroup)); !why.empty()) {
        node.unenforced.push_back("real-time scheduling of membership (" + why + ")");
        priority_ = 0;
    } else if (scheduling.real_time == Scheduling::RealTime::as_needed) {
        be_realtime(priority_);
    }
}

int RealTime::priority_at_launch(const Node& node) const {
    const Scheduling::RealTime wanted = scheduling_of(node.snapshot()).real_time;
    const bool now =
        wanted == Scheduling::RealTime::always || (wanted == Scheduling::RealTime::as_needed && urgency_.realtime());
    return now ? priority_ : 0;
}

void RealTime::look(const Node& node, pid_t membership) {
    if (priority_ == 0 || scheduling_of(node.snapshot()).real_time != Scheduling::RealTime::as_needed) return;
    const auto waits = waits_of(membership);
    if (!waits) return;
    const bool changed = urgency_.look(node.now, *waits);
    if (changed && urgency_.realtime())
        MOTET_LOG(notice,
                  "motet-membership %s in the last second and is real-time now, for %lld s. "
                  "If it often waits for a processor, the machine is overloaded: add processors or reduce its load",
                  urgency_.mean().ns == 0
                      ? "was blocked or did not get a processor"
                      : ("waited " + std::to_string(urgency_.mean().ns / 1000) + " us for a processor on average").c_str(),
                  static_cast<long long>(urgency_.span().ms() / 1000));
    else if (changed)
        MOTET_LOG(info, "motet-membership is no longer real-time");
    if (std::exchange(unknown_, false) || changed) set_realtime(membership, urgency_.realtime() ? priority_ : 0);
}

}  // namespace motet::supervisor
