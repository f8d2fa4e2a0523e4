// Who votes, who is heard, and what a replica is waiting for, in words for its programmer.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

std::vector<NodeId> nodes_that_are(Seat::State state, const std::vector<Seat>& seats) {
    std::vector<NodeId> nodes;
    for (const Seat& seat : seats)
        if (seat.state == state) nodes.push_back(seat.node);
    return nodes;
}

}  // namespace

std::string Replica::in_words(const std::vector<NodeId>& nodes) {
    std::string list;
    for (const NodeId node : nodes) list += (list.empty() ? "" : ", ") + std::to_string(node);
    return (nodes.size() == 1 ? "node " : "nodes ") + list;
}

std::vector<Seat> Replica::seats() const {
    const auto anybody = [](const Peer&) { return true; };
    std::vector<Seat> all;
    for (const Voter& voter : log_.config().voters) {
        const bool heard = find(voter.node, [&](const Peer& peer) { return peer.identity == voter.identity; }) != nullptr;
        const bool lost = voter.identity == 0 || find(voter.node, anybody) != nullptr;
        all.push_back({voter.node, heard ? Seat::State::heard : lost ? Seat::State::lost : Seat::State::silent});
    }
    for (const NodeId node : wanted())
        if (std::ranges::count(all, node, &Seat::node) == 0)
            all.push_back({node, empty() && find(node, anybody) != nullptr ? Seat::State::heard : Seat::State::awaited});
    std::ranges::sort(all, {}, &Seat::node);
    return all;
}

// Of the first other member that passes the test.
std::optional<NodeId> Replica::node_where(const Test& test) const {
    for (const auto& [member, peer] : peers_)
        if (member != self_ && test(peer)) return member.node;
    return std::nullopt;
}

std::string Replica::why_no_majority() const {
    const std::vector<Seat> all = seats();
    const std::vector<NodeId> silent = nodes_that_are(Seat::State::silent, all),
                              lost = nodes_that_are(Seat::State::lost, all);
    std::string why = "no majority of the voters is heard";
    if (!silent.empty()) why += "; no replica answers on " + in_words(silent);
    if (!lost.empty()) why += "; the state is lost on " + in_words(lost);
    return lost.empty() && !settings_.damaged ? why : why + kHowToRecover;
}

// The application is called whenever this changes, so it has no figure that keeps changing.
std::string Replica::obstacle() const {
    if (!refusal_.empty()) return refusal_;
    if (!peers_.contains(self_) || in_touch_at_ == Instant{})
        return "it is joining its group, and waits for the cluster engine";
    if (recovering_) return "it is about to go on from its own directory, and listens first for a leader";
    std::string why;
    const auto add = [&why](const std::string& more) { why += (why.empty() ? "" : "; ") + more; };
    const bool in_reach = told_ && told_->state != State::minority;
    if (!in_reach && empty()) {
        const std::string founding = why_no_founding();
        add(founding.empty() ? "its own messages do not come back from the cluster engine" : founding);
    } else if (!in_reach) {
        add(why_no_majority());
    } else if (log_.config().durable && !settings_.durable && std::ranges::count(wanted(), self_.node) != 0) {
        add("it has no directory and the voters have, so it gets no vote; start it with one");
    }
    if (repair_.failures != 0)
        add("the snapshot from node " + std::to_string(repair_.donor) +
            " has failed its check, and a fresh one is asked for; if this lasts, check the disks of both nodes");
    if (beats_ < tells_of_damage_until_) add("its snapshot was damaged, and it has saved a fresh one; check the disk");
    if (const auto node = node_where([](const Peer& peer) { return peer.foreign; }); node && (in_reach || !empty()))
        add("a replica on node " + std::to_string(*node) +
            " has another state and is ignored; stop the replicas of the wrong one, and move their directories aside");
    return why;
}

}  // namespace motet::rsm
