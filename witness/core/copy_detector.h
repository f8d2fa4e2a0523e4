// Notices two processes that call as the same node at the same time, as when a backup of the cluster is started. Pure.
//
// A request repeats a stamp of the witness, and so shows that its process was alive then. After a restart all stamps that
// the old process repeats are older than the first request of the new one.
#pragma once
#include <algorithm>
#include <map>
#include <vector>

#include "libs/witness/messages.h"

namespace motet::witness {

class CopyDetector {
public:
    // Of a request whose echo is a stamp of this process of the witness.
    void on_request(const Request& request, Instant now) {
        if (nodes_.size() >= kNodesMax && !nodes_.contains(request.node)) nodes_.clear();
        std::vector<Process>& all = nodes_[request.node];
        auto own = std::ranges::find(all, request.sent.session, &Process::session);
        if (own == all.end()) {
            if (all.size() == kProcessesMax) all.erase(std::ranges::min_element(all, {}, &Process::alive));
            own = all.insert(all.end(), {request.sent.session, now, {}});
        }
        own->alive = std::max(own->alive, request.echo.at);
        for (const Process& other : all)
            if (&other != &*own && other.alive > own->first && own->alive > other.first)
                until_ = std::max(until_, std::min(own->alive, other.alive) + request.lease);
    }

    bool sees_copy(Instant now) const { return until_ > now; }

private:
    static constexpr std::size_t kProcessesMax = 4;

    struct Process {
        std::uint64_t session = 0;
        Instant first, alive;
    };

    std::map<NodeId, std::vector<Process>> nodes_;  // at most kNodesMax, then it begins anew
    Instant until_;
};

}  // namespace motet::witness
