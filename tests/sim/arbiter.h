// The server of a quorum device, which every node reaches. It prefers the largest ring, then that with the lowest node. It
// gives its vote to a ring only when every other node has been told that it has none, and counts on no member of that
// ring. So Order has no exception here.
#pragma once
#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "libs/base/ids.h"

namespace motet::sim {

class Arbiter {
public:
    // Nothing: the device has to ask again.
    std::optional<bool> ask(NodeId node, RingId ring, const std::vector<NodeId>& members) {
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

private:
    struct Client {
        RingId ring;
        std::vector<NodeId> members;
        bool has_vote = false;
    };

    // A ring that one of its members has left is over.
    std::tuple<bool, std::size_t, NodeId> rank(const Client& client) const {
        const bool stands = std::ranges::none_of(
            client.members, [&](NodeId id) { return clients_.contains(id) && clients_.at(id).ring.seq > client.ring.seq; });
        return {stands, client.members.size(), ~client.members.front()};
    }

    std::map<NodeId, Client> clients_;
};

}  // namespace motet::sim
