#include "membership/detector/failure_detector.h"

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
    return &peer != &suspect && peer.report.at >= now_ - timeout_ / 4 &&
           (suspect.link.good() || reflects >= suspect.link.troubled_since());
}

bool FailureDetector::reached_by_others(NodeId node) const {
    return std::ranges::any_of(peers_, [&](const auto& each) {
        return is_observer(each.second, peers_.at(node)) && each.second.report.reaches(node);
    });
}

// Such a node says nothing about the links of this one. The other end of a bad link cannot count it against this node, and
// if each end found itself the worse one, both would step aside.
bool FailureDetector::missed_by_all(NodeId node) const {
    const auto observes = [&](const auto& each) { return is_observer(each.second, peers_.at(node)); };
    return std::ranges::any_of(peers_, observes) && !reached_by_others(node);
}

FailureDetector::Rank FailureDetector::rank(NodeId node) const {
    int bad_links = node == self_ || good(node) ? 0 : 1;
    for (const auto& [id, peer] : peers_)
        if (node == self_ ? peer.considered() && !peer.link.good() && !missed_by_all(id)
                          : is_observer(peer, peers_.at(node)) && !peer.report.reaches(node))
            ++bad_links;
    return {bad_links, -std::int64_t{node == self_ ? votes_ : peers_.at(node).votes}, node != needed_.tie_breaker, node};
}

bool FailureDetector::at_fault(std::span<const NodeId> suspects) const {
    return usable_ && std::ranges::any_of(suspects, [this](NodeId node) {
               MOTET_ASSERT(node != self_);
               return peers_.contains(node) && !good(node) && reached_by_others(node) && rank(self_) > rank(node);
           });
}

// The considered nodes that somebody reaches, and this one.
std::vector<NodeId> FailureDetector::living() const {
    std::vector<NodeId> nodes{self_};
    for (const auto& [node, peer] : peers_)
        if (peer.considered() && (!peer.heartbeats || peer.link.usable() || reached_by_others(node))) nodes.push_back(node);
    return nodes;
}

bool FailureDetector::is_quorum(std::span<const NodeId> nodes) const {
    std::uint64_t votes = 0;
    for (const NodeId node : nodes) votes += node == self_ ? votes_ : peers_.at(node).votes;
    return needed_.met_by(votes, nodes);
}

std::vector<NodeId> FailureDetector::dead() const {
    std::vector<NodeId> nodes = failing(&LinkMonitor::dead_since);
    if (nodes.empty()) return nodes;
    std::vector<NodeId> rest = living();
    const bool had_quorum = is_quorum(rest);
    std::erase_if(rest, [&](NodeId node) { return std::ranges::count(nodes, node) != 0; });
    if (had_quorum && !is_quorum(rest)) std::erase_if(nodes, [this](NodeId node) { return reached_by_others(node); });
    return nodes;
}

bool FailureDetector::dispensable() const {
    std::vector<NodeId> rest = living();
    std::erase(rest, self_);
    const std::vector<NodeId> others = rest;
    std::erase_if(rest, [&](NodeId node) {
        const auto misses = [this](NodeId from, NodeId to) {
            return is_observer(peers_.at(from), peers_.at(to)) && !peers_.at(from).report.reaches(to);
        };
        return std::ranges::any_of(
            others, [&](NodeId other) { return (misses(node, other) || misses(other, node)) && rank(node) > rank(other); });
    });
    return is_quorum(rest);
}

bool FailureDetector::good(NodeId node) const {
    const auto found = peers_.find(node);
    return found != peers_.end() && found->second.link.good();
}

bool FailureDetector::believes(NodeId accuser, NodeId accused) const {
    return !usable_ || accuser == accused || good(accuser) || !good(accused);
}

}  // namespace motet::detector
