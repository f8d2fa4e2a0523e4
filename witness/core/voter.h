// The witness of one cluster: requests and the time go in, answers and a record for the disk come out. Pure.
//
// It renews the lease of every quorate node, except those of the losing half after a split. It confirms a ring of half of
// the votes when no node outside holds a lease. docs/internals/decisions/012-a-witness.md has the reasons.
#pragma once
#include <bitset>
#include <map>
#include <tuple>

#include "libs/witness/messages.h"

namespace motet::witness {

using Losses = std::bitset<kRequestsPerLease>;  // a node's last requests, the newest in bit 0

class Voter {
public:
    // `session`: not that of another process of this witness. `started`: no earlier process has granted a lease since.
    Voter(Record record, std::uint64_t session, Instant started);

    Answer on_request(const Request& request, Instant now);
    const Record& record() const { return record_; }

private:
    struct Client {
        Request last;
        Answer answer;  // to it
        Instant heard, granted_until;
        Losses lost;
    };
    using Rank = std::tuple<bool, bool, bool, bool, bool, NodeId>;  // the higher one wins

    Answer judge(Client& client, Answer answer, Instant now);
    Client* accept(const Request& request, Instant now);
    const Request* recent(NodeId node, Instant now) const;
    bool is_candidate(const Request& request, Instant now) const;
    Rank rank(const Request& request, Instant now) const;
    bool has_lost(const Request& request, Instant now) const;
    bool may_confirm(const Request& request, Instant now) const;
    Instant granted_outside(const Request& request) const;
    std::vector<NodeId> up_to_date(const Request& request, Instant now) const;
    void note_lease(Client& client, Instant now);

    Record record_;
    std::uint64_t session_;
    Instant started_;
    Duration earlier_lease_;
    std::map<NodeId, Client> clients_;  // at most kNodesMax; a further node gets no lease until another's has ended
};

}  // namespace motet::witness
