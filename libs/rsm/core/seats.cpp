// Who votes, who is heard, and what a replica is waiting for, in words for its programmer.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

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

std::string Replica::obstacle() const {
    if (!peers_.contains(self_)) return "";
    if (recovering_) return "it is about to go on from its own directory, and listens first for a leader";
    const bool is_wanted = std::ranges::count(wanted(), self_.node) != 0;
    if (told_ && told_->state != State::minority)
        return is_wanted && log_.config().durable && !settings_.durable
                   ? "it has no directory and the voters have, so it gets no vote; start it with one"
                   : "";
    const std::vector<Seat> all = seats();
    const std::string awaited = nodes_that_are(Seat::State::awaited, all),
                      silent = nodes_that_are(Seat::State::silent, all), lost = nodes_that_are(Seat::State::lost, all);
    const auto any_peer = [this](const Test& test) {
        return std::ranges::find_if(peers_, [&](const auto& peer) { return test(peer.second); });
    };
    std::string why;
    if (!empty()) {
        why = "no majority of the voters is heard";
        if (!silent.empty()) why += "; no replica answers on " + silent;
        if (!lost.empty()) why += "; the state is lost on " + lost;
    } else if (any_peer([](const Peer& peer) { return peer.report.last != 0; }) != peers_.end()) {
        why = "it has no state yet, and the others have no leader";
    } else if (any_peer([](const Peer& peer) { return peer.report.damaged; }) != peers_.end()) {
        why = "no replica that runs has the state, and one has set damaged files aside";
    } else if (!awaited.empty()) {
        why = "the first start needs a replica on every node, and none runs on " + awaited;
        if (!is_wanted) why += "; this is node " + std::to_string(self_.node) + ", which is not in `nodes`";
    }
    if (why.empty()) why = "its own messages do not come back from the cluster engine";
    if (!lost.empty() || settings_.damaged) why += "; rsm_overview(3) says how to recover";
    if (const auto stray = any_peer([](const Peer& peer) { return peer.foreign; }); stray != peers_.end())
        why += "; a replica on node " + std::to_string(stray->first.node) + " has another state and is ignored";
    return why;
}

}  // namespace motet::rsm
