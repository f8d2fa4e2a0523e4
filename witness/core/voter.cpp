#include "witness/core/voter.h"

#include <algorithm>

#include "libs/quorum/lease.h"

namespace motet::witness {
namespace {

// Of the requests of one lease. A line that loses 5 % stays below this.
constexpr std::size_t kLostMax = 6;

bool has(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::binary_search(nodes, node); }

Losses with_missed(Losses lost, std::uint64_t missed) { return ~(~lost << std::min<std::uint64_t>(missed, lost.size())); }

}  // namespace

Voter::Voter(Record record, std::uint64_t session, Instant started)
    : record_(std::move(record)), session_(session), started_(started), earlier_lease_(record_.lease) {}

// Null: it may be a recording, was overtaken, or comes from a node that does not hear the answers.
Voter::Client* Voter::accept(const Request& request, Instant now) {
    if (request.echo.session != session_ || now - request.echo.at > request.lease / 4) return nullptr;
    if (clients_.size() >= kNodesMax && !clients_.contains(request.node)) {
        const auto gone = [&](const auto& each) {
            return each.second.granted_until <= now && recent(each.first, now) == nullptr;
        };
        if (std::erase_if(clients_, gone) == 0) return nullptr;
    }
    Client& client = clients_[request.node];
    const bool same_process = request.sent.session == client.last.sent.session;
    if (same_process ? request.number <= client.last.number : request.echo.at <= client.heard) return nullptr;
    // A new membership process speaks only when its node counts no lease of the one before.
    if (request.released || !same_process) client.granted_until = {};
    client.lost = with_missed(client.lost, same_process ? request.number - client.last.number - 1 : 0) << 1;
    client.last = request;
    client.heard = now;
    return &client;
}

const Request* Voter::recent(NodeId node, Instant now) const {
    const auto found = clients_.find(node);
    return found != clients_.end() && now - found->second.heard <= found->second.last.lease / 2 ? &found->second.last
                                                                                                : nullptr;
}

// A half whose nodes all say that they are this half. A node that has died says nothing, and so cannot win.
bool Voter::is_candidate(const Request& request, Instant now) const {
    return request.half && std::ranges::all_of(request.reached, [&](NodeId node) {
               const Request* const other = recent(node, now);
               return other != nullptr && other->reached == request.reached;
           });
}

Voter::Rank Voter::rank(const Request& request, Instant now) const {
    // The cause of the split may be that half's network card, and it could not keep the lease that it has won.
    const bool lossy = std::ranges::any_of(clients_, [&](const auto& each) {
        const auto& [node, client] = each;
        const std::int64_t overdue =
            (now - client.heard).ns / std::max<std::int64_t>(client.last.lease.ns / kRequestsPerLease, 1);
        return has(request.reached, node) &&
               with_missed(client.lost, static_cast<std::uint64_t>(overdue)).count() > kLostMax;
    });
    const bool serves = std::ranges::any_of(request.reached, [&](NodeId node) {
        const Request* const member = recent(node, now);
        return member != nullptr && member->serving;
    });
    return {request.renews, is_candidate(request, now), !lossy, serves, request.preferred, ~request.reached.front()};
}

bool Voter::has_lost(const Request& request, Instant now) const {
    if (request.majority) return false;
    const Rank own = rank(request, now);
    return std::ranges::any_of(clients_, [&](const auto& each) {
        const Request& rival = each.second.last;
        return !has(rival.reached, request.node) && is_candidate(rival, now) && rank(rival, now) > own;
    });
}

// All members have to ask: while one of them still grants a lease to a node outside, that node has a majority, and would be
// given a lease here too.
bool Voter::may_confirm(const Request& request, Instant now) const {
    bool current = false;
    for (const NodeId member : request.ring) {
        const Request* const other = recent(member, now);
        if (other == nullptr || !other->asks || other->ring_seq != request.ring_seq || other->ring != request.ring)
            return false;
        current = current || other->quorate || has(record_.ring, member);
    }
    return current && granted_outside(request) <= now;
}

// Until when a node outside of the ring may hold a lease, be it from an earlier process.
Instant Voter::granted_outside(const Request& request) const {
    Instant last = started_ + quorum::binding(std::max(earlier_lease_, request.lease));
    for (const auto& [node, client] : clients_)
        if (!has(request.ring, node)) last = std::max(last, client.granted_until);
    return last;
}

// A member that has not called from this ring may be a new machine that lacks the key, while the old one with its id has
// it.
std::vector<NodeId> Voter::up_to_date(const Request& request, Instant now) const {
    std::vector<NodeId> nodes = request.ring;
    std::erase_if(nodes, [&](NodeId node) {
        const Request* const other = recent(node, now);
        return !has(record_.ring, node) &&
               (other == nullptr || other->ring_seq != request.ring_seq || other->ring != request.ring);
    });
    return nodes;
}

void Voter::note_lease(Client& client, Instant now) {
    const Duration length = client.last.lease;
    client.granted_until = std::max(client.granted_until, now + quorum::binding(length));
    Instant last = started_ + quorum::binding(earlier_lease_);
    for (const auto& [node, each] : clients_) last = std::max(last, each.granted_until);
    if (length > record_.lease || last <= now + quorum::binding(length)) record_.lease = length;
}

Answer Voter::on_request(const Request& request, Instant now) {
    // A request comes once for each address, and the way back may work for only one of them.
    if (const Request* const last = recent(request.node, now);
        last != nullptr && last->sent.session == request.sent.session && last->number == request.number)
        return clients_.at(request.node).answer;
    Answer stale{Verdict::stale, {session_, now}, request.sent, request.number, request.lease, request.ring_seq};
    if (Client* const client = accept(request, now)) return client->answer = judge(*client, stale, now);
    // By this a node learns that it has been put back to a snapshot.
    if (const auto known = clients_.find(request.node); known != clients_.end())
        if (const Request& last = known->second.last;
            last.sent.session == request.sent.session && last.number > request.number)
            stale.highest = last.number, stale.signature = last.signature;
    return stale;
}

Answer Voter::judge(Client& client, Answer answer, Instant now) {
    const Request& request = client.last;
    const bool recorded = !record_.ring.empty() && std::ranges::includes(request.ring, record_.ring);
    const bool newest = request.ring_seq > record_.ring_seq || (request.ring_seq == record_.ring_seq && recorded);
    if (may_confirm(request, now))
        answer.verdict = newest ? Verdict::confirmed : Verdict::behind;
    else
        answer.verdict = request.renews && !has_lost(request, now) ? Verdict::renewed : Verdict::refused;
    answer.longer_lease = granted_outside(request) > now + quorum::binding(request.lease);
    if (answer.verdict == Verdict::behind) answer.ring_seq = record_.ring_seq;
    if (answer.verdict < Verdict::renewed) return answer;

    note_lease(client, now);
    // No node of a whole ring is behind, also if all have lost their sequences.
    if (answer.verdict == Verdict::confirmed ||
        (request.counted && (request.ring_seq >= record_.ring_seq || request.whole))) {
        record_.ring = up_to_date(request, now);
        record_.ring_seq = std::max(record_.ring_seq, request.ring_seq);
    }
    return answer;
}

}  // namespace motet::witness
