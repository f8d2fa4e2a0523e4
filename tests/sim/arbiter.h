// The server of a quorum device, which gives up a node that it does not hear. It prefers the largest ring, then that with
// the lowest node. It gives its vote to a ring only when every other node has been told that it has none, and counts on no
// member of that ring. So Order has no exception here.
#pragma once
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet::sim {

class Arbiter {
public:
    // For a client that hangs in a call: a fifth more than the vote lasts at its node.
    static constexpr Duration kPatience = seconds(12);

    // Nothing: the device has to ask again.
    std::optional<bool> ask(NodeId node, RingId ring, const std::vector<NodeId>& members, Instant now) {
        if (unheard_.contains(node)) return forget(node), false;
        std::erase_if(clients_, [now](const auto& each) { return each.second.given_up <= now; });
        Client& asking = clients_[node];
        asking.ring = ring;
        asking.members = members;
        bool outvoted = false, held = false;
        for (const auto& [id, other] : clients_) {
            if (std::ranges::count(members, id) != 0) continue;
            outvoted = outvoted || rank(other) > rank(asking);
            held = held || other.has_vote || std::ranges::find_first_of(other.members, members) != other.members.end();
        }
        if (held && !outvoted) return std::nullopt;
        asking.has_vote = !outvoted;
        return asking.has_vote;
    }
    // The node has ended or stands still.
    void forget(NodeId node) { clients_.erase(node); }
    // A client gives its vote up before the server gives the client up.
    void lose(NodeId node) {
        unheard_.insert(node);
        if (const auto found = clients_.find(node); found != clients_.end() && !found->second.has_vote) forget(node);
    }
    bool hears(NodeId node) const { return !unheard_.contains(node); }
    // It has not yet given up a silent client elsewhere that has its vote.
    bool waits_outside(const std::vector<NodeId>& nodes, Instant now) const {
        return std::ranges::any_of(clients_, [&](const auto& each) {
            const auto& [id, client] = each;
            return client.has_vote && client.given_up > now && client.given_up != kNever &&
                   std::ranges::count(nodes, id) == 0;
        });
    }
    void heal() { unheard_.clear(); }
    // Its client has made a call that is not answered, or has the answer.
    void blocked(NodeId node, bool is, Instant now) {
        if (const auto found = clients_.find(node); found != clients_.end())
            found->second.given_up = is ? now + kPatience : kNever;
    }

private:
    struct Client {
        RingId ring;
        std::vector<NodeId> members;
        bool has_vote = false;
        Instant given_up = kNever;
    };

    // A ring that one of its members has left is over.
    std::tuple<bool, std::size_t, NodeId> rank(const Client& client) const {
        const bool stands = std::ranges::none_of(
            client.members, [&](NodeId id) { return clients_.contains(id) && clients_.at(id).ring.seq > client.ring.seq; });
        return {stands, client.members.size(), ~client.members.front()};
    }

    std::map<NodeId, Client> clients_;
    std::set<NodeId> unheard_;
};

}  // namespace motet::sim
