// Who votes, who is heard, and what a replica is waiting for, in words for its programmer.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr const char* kHowToRecover = "; rsm_overview(3) says how to recover";

// "node 2", "nodes 2, 3"
std::string nodes_that_are(Seat::State state, const std::vector<Seat>& seats) {
    std::string list;
    for (const Seat& seat : seats)
        if (seat.state == state) list += (list.empty() ? "" : ", ") + std::to_string(seat.node);
    return list.empty() ? list : (list.find(',') == std::string::npos ? "node " : "nodes ") + list;
}

}  // namespace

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
    const std::string silent = nodes_that_are(Seat::State::silent, all), lost = nodes_that_are(Seat::State::lost, all);
    std::string why = "no majority of the voters is heard";
    if (!silent.empty()) why += "; no replica answers on " + silent;
    if (!lost.empty()) why += "; the state is lost on " + lost;
    return lost.empty() && !settings_.damaged ? why : why + kHowToRecover;
}

std::string Replica::why_no_state() const {
    const std::string hint = settings_.damaged ? kHowToRecover : "";
    if (node_where([](const Peer& peer) { return peer.report.last != 0; }))
        return "it has no state yet, and the others have no leader" + hint;
    if (const auto node = node_where([](const Peer& peer) { return peer.foreign; }))
        return "it begins no state, as the replica on node " + std::to_string(*node) +
               " has one that does not name this node; call rsm_set_nodes() there, or choose another name for this group";
    if (settings_.damaged || node_where([](const Peer& peer) { return peer.report.damaged; }))
        return "no replica that runs has the state, and one has set damaged files aside" + hint;
    if (const auto node = node_where([this](const Peer& peer) { return !alive(peer); }))
        return "it begins no state while the group's member on node " + std::to_string(*node) +
               " does not answer, as that may have one";
    const std::string awaited = nodes_that_are(Seat::State::awaited, seats());
    if (awaited.empty() && !has_listened()) return "it is about to begin a state, and listens first for a replica with one";
    if (awaited.empty()) return "its own messages do not come back from the cluster engine";
    std::string why = "the first start needs a replica on every node, and none runs on " + awaited;
    if (std::ranges::count(wanted(), self_.node) == 0)
        why += "; this is node " + std::to_string(self_.node) + ", which is not in `nodes`";
    return why;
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
    if (!in_reach)
        add(empty() ? why_no_state() : why_no_majority());
    else if (log_.config().durable && !settings_.durable && std::ranges::count(wanted(), self_.node) != 0)
        add("it has no directory and the voters have, so it gets no vote; start it with one");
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
