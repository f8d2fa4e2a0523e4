#include "membership/detector/failure_detector.h"

#include <tuple>

#include "libs/base/assert.h"

namespace motet::detector {

std::vector<NodeId> FailureDetector::failing(Instant (LinkMonitor::*since)() const) const {
    std::vector<NodeId> nodes;
    if (!usable_) return nodes;
    for (const auto& [node, peer] : peers_)
        if (std::max((peer.link.*since)(), peer.considered_since) <= now_ - timeout_) nodes.push_back(node);
    return nodes;
}

// A report counts while it is fresh, and if its sender had time to notice what has happened to the suspect.
bool FailureDetector::is_observer(const Peer& peer, const Peer& suspect) const {
    const Instant reflects = peer.report.at - timeout_ / 4;
    return &peer != &suspect && peer.report.at >= now_ - timeout_ / 4 && reflects >= suspect.link.troubled_since();
}

bool FailureDetector::at_fault(std::span<const NodeId> suspects) const {
    if (!usable_) return false;
    int own_bad_links = 0;
    for (const auto& [node, peer] : peers_)
        if (!peer.link.good() && peer.considered()) ++own_bad_links;
    return std::ranges::any_of(suspects, [&](NodeId node) {
        MOTET_ASSERT(node != self_);
        const auto found = peers_.find(node);
        if (found == peers_.end() || found->second.link.good()) return false;
        const Peer& suspect = found->second;
        int reached_by = 0, its_bad_links = 1;
        for (const auto& [id, peer] : peers_)
            if (is_observer(peer, suspect)) ++(peer.report.reaches(node) ? reached_by : its_bad_links);
        return reached_by > 0 && std::tuple(own_bad_links, suspect.votes, node == tie_breaker_, self_) >
                                     std::tuple(its_bad_links, votes_, self_ == tie_breaker_, node);
    });
}

bool FailureDetector::dispensable() const {
    std::uint64_t votes = 0;
    for (const auto& suspect : peers_) {
        const Peer& peer = suspect.second;
        const auto reaches = [&](const auto& each) {
            return is_observer(each.second, peer) && each.second.report.reaches(suspect.first);
        };
        if (peer.considered() && (!peer.heartbeats || peer.link.usable() || std::ranges::any_of(peers_, reaches)))
            votes += peer.votes + (suspect.first == tie_breaker_ ? 1 : 0);
    }
    return votes >= needed_;
}

bool FailureDetector::good(NodeId node) const {
    const auto found = peers_.find(node);
    return found != peers_.end() && found->second.link.good();
}

bool FailureDetector::believes(NodeId accuser, NodeId accused) const {
    return !usable_ || accuser == accused || good(accuser) || !good(accused);
}

}  // namespace motet::detector
