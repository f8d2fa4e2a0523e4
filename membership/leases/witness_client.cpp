#include "membership/leases/witness_client.h"

#include <algorithm>
#include <utility>

namespace motet::leases {
namespace {

using witness::kRequestsPerLease;

// For the quorum worker to tell its clients that the lease has ended.
constexpr Duration kTelling = milliseconds(250);
// A witness must not be able to use up the ring sequences.
constexpr std::uint64_t kSequenceMax = std::uint64_t{1} << 40;
// Nor must it be able to keep a node busy with requests.
constexpr Duration kShortestFollowed = milliseconds(400);

bool is_half(const quorum::Rule& rule, std::span<const NodeId> nodes) {
    return !rule.is_quorum(nodes, false) && rule.is_quorum(nodes, true);
}

}  // namespace

void WitnessClient::reconfigure(Config config, bool asks, Instant now) {
    // A wait that was within the longer T has not been in vain.
    if (config.timeout < config_.timeout) excused_at_ = now;
    config_ = std::move(config);
    asks_ = asks;
}

// A node without a lease has no quorum to keep. It waits only for the moment in which the witness hears all members, or
// each of them would need a ring of its own to count the vote.
Instant WitnessClient::awaited_until(const Ring& ring) const {
    const WitnessLease& lease = leases_.witness();
    if (ring.held_since == kNever || lease.confirms(ring.seq) || !is_half(config_.rule, ring.members)) return {};
    const bool all_ask = ring.members.size() > 1 && lease.heard_until() > ring.held_since;
    return std::max(
        lease.until() == Instant{} ? Instant{} : lease.until() + kTelling,
        all_ask ? ring.held_since + std::min(config_.join * 3, config_.timeout / kRequestsPerLease) : Instant{});
}

witness::Request WitnessClient::ask(const Ring& ring, std::vector<NodeId> reached, Instant now) {
    leases_.choose_witness(now);
    const bool ringless = leases_.ringless(), stands = !ringless && ring.operational, awaited = awaited_until(ring) > now;
    // After a longer token, the lease that has to be renewed is still the short one.
    const WitnessLease& lease = leases_.witness();
    const Duration granted = lease.until() > now ? std::max(lease.length(), kShortestFollowed) : config_.timeout;
    const Duration usual = std::min(granted, config_.timeout) / kRequestsPerLease;
    due_ = now + (awaited ? std::min(config_.join, usual) : usual);

    witness::Request request;
    request.node = config_.self;
    request.lease = config_.timeout;
    request.ring_seq = ring.seq;
    request.ring = leases_.members();
    request.reached = std::move(reached);
    request.released = ringless && leases_.confirmed();
    request.quorate = !ringless && leases_.quorate();
    if (ring.granted_until > now) excused_at_ = now;
    // A ring that is never confirmed, as when a member does not reach the witness, has to give its quorum up.
    const bool in_vain = awaited && now - std::max(ring.held_since, excused_at_) > config_.timeout * 2;
    request.renews = request.quorate && (lease.counts(now) || leases_.holds_majority(now)) && !in_vain;
    request.majority = config_.rule.is_quorum(request.reached, false);
    request.half = !ringless && is_half(config_.rule, request.reached);
    request.preferred = std::ranges::binary_search(request.reached, config_.preferred);
    // A split is decided once, so a node that has lost the majority stands by what it has said before.
    if (request.majority) said_serving_ = serves_;
    request.serving = said_serving_;
    request.asks = stands && is_half(config_.rule, request.ring) && leases_.confirmed() && leases_.wait(true).until <= now;
    request.counted = stands && ring.synchronised;
    request.whole = request.ring.size() == config_.rule.nodes.size();
    leases_.stamp(request, now);
    return request;
}

WitnessClient::Outcome WitnessClient::on_answer(const witness::Answer& answer, const Ring& ring, Instant now) {
    const Leases::Heard heard = asks_ ? leases_.on_witness(answer, now) : Leases::Heard::nothing;
    if (heard != Leases::Heard::news) return {heard == Leases::Heard::again};
    last_ = answer;
    if (answer.storing || answer.longer_lease) excused_at_ = now;
    if (answer.verdict == witness::Verdict::stale || answer.storing) due_ = std::min(due_, now + config_.join);
    const bool behind =
        answer.verdict == witness::Verdict::behind && answer.ring_seq < kSequenceMax && answer.ring_seq >= least_ring_seq_;
    if (behind) least_ring_seq_ = answer.ring_seq + 1;
    const WitnessLease& lease = leases_.witness();
    const bool uncounted = ring.synchronised && lease.confirms(ring.seq) && lease.until() > now && !lease.counts(now);
    return {true, (behind || uncounted) && !leases_.ringless() && ring.operational};
}

}  // namespace motet::leases
