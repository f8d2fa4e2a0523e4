// What a node tells its witness, and what it does with the answers.
#include <algorithm>

#include "libs/quorum/decide.h"
#include "membership/node/node.h"

namespace motet::node {
namespace {

using witness::kRequestsPerLease;

// For the quorum worker to tell its clients that the lease has ended.
constexpr Duration kTelling = milliseconds(250);
// A witness must not be able to use up the ring sequences.
constexpr std::uint64_t kSequenceMax = std::uint64_t{1} << 40;

bool is_quorum(const VotingRule& rule, std::span<const NodeId> nodes, bool with_witness) {
    return quorum::decide({.needed = rule.needed}, {}, quorum::votes_under(rule, nodes, with_witness)).quorate();
}

bool is_half(const VotingRule& rule, std::span<const NodeId> nodes) {
    return !is_quorum(rule, nodes, false) && is_quorum(rule, nodes, true);
}

// Ascending, with this node.
template <class Test>
std::vector<NodeId> members_that(NodeId self, const detector::Peers& peers, Test test) {
    std::vector<NodeId> nodes{self};
    for (const auto& [node, peer] : peers)
        if (peer.member && (!peer.heartbeats || test(peer))) nodes.push_back(node);
    std::ranges::sort(nodes);
    return nodes;
}

}  // namespace

bool Node::holds_majority() const {
    const auto grants = [this](const detector::Peer& peer) { return peer.held.counts_until() > now_; };
    return !ringless_ && is_quorum(config_.rule, members_that(config_.totem.self, heartbeats_.peers(), grants), false);
}

// A node without a lease has no quorum to keep, and does not wait.
Instant Node::awaits_witness_until() const {
    if (held_.service != sync::kCmap || witness_.until() == Instant{} || witness_.confirms(totem_.ring().seq)) return {};
    return is_half(config_.rule, totem_.members()) ? witness_.until() + kTelling : Instant{};
}

void Node::ask_witness_soon() { witness_due_ = config_.witness.empty() ? kNever : now_; }

void Node::ask_witness() {
    const Duration lease = config_.totem.token + config_.totem.consensus;
    const bool stands = !ringless_ && totem_.state() == totem::State::operational, awaited = awaits_witness_until() > now_;
    witness_due_ = now_ + (awaited ? std::min(config_.totem.join, lease / kRequestsPerLease) : lease / kRequestsPerLease);

    witness::Request request;
    request.node = config_.totem.self;
    request.lease = lease;
    request.ring_seq = totem_.ring().seq;
    request.ring = members_that(request.node, heartbeats_.peers(), [](const auto&) { return true; });
    request.reached = members_that(request.node, heartbeats_.peers(), [](const auto& peer) { return peer.link.usable(); });
    request.released = ringless_ && heartbeats_.confirmed();
    request.quorate = !ringless_ && heartbeats_.quorate();
    // A ring that is never confirmed, as when a member does not reach the witness, has to give its quorum up.
    const bool in_vain = awaited && now_ - held_since_ > lease * 2;
    request.renews = request.quorate && (witness_.counts(now_) || holds_majority()) && !in_vain;
    request.majority = is_quorum(config_.rule, request.reached, false);
    request.half = !ringless_ && is_half(config_.rule, request.reached);
    request.preferred = std::ranges::binary_search(request.reached, config_.preferred);
    request.asks = stands && is_half(config_.rule, request.ring) && heartbeats_.confirmed() &&
                   heartbeats_.granted_to_others_until(true) <= now_;
    request.counted = stands && sync_.complete();
    request.whole = request.ring.size() == config_.rule.nodes.size();
    witness_.stamp(request, now_);
    transport_.to_witness(witness::encode(request));
}

void Node::on_witness(ByteView bytes, Instant now) {
    now_ = now;
    const std::optional<witness::Answer> answer = witness::decode_answer(bytes);
    if (!answer || !witness_.on_answer(*answer, config_.totem.token + config_.totem.consensus, holds_majority(), now))
        return;
    if (answer->verdict == witness::Verdict::stale) witness_due_ = std::min(witness_due_, now + config_.totem.join);
    if (!ringless_) heartbeats_.publish(now, false);

    // The tokens of locks follow the sequence, and must be above those of the last quorate ring.
    const bool behind = answer->verdict == witness::Verdict::behind && answer->ring_seq < kSequenceMax &&
                        answer->ring_seq >= least_ring_seq_;
    if (behind) least_ring_seq_ = answer->ring_seq + 1;
    const bool uncounted =
        sync_.complete() && witness_.confirms(totem_.ring().seq) && witness_.until() > now && !witness_.counts(now);
    if ((behind || uncounted) && !ringless_ && totem_.state() == totem::State::operational) totem_.start(now, *this);
    after_step(now);
}

// A witness that answers and does not vote is listed like a member whose lease does not count yet.
wire::LeaseTable Node::with_witness(wire::LeaseTable table) const {
    if (witness_.counts(now_))
        table.entries.push_back({quorum::kDeviceVoter, witness_.until()});
    else if (witness_.heard_until() > now_)
        table.pending.push_back({quorum::kDeviceVoter, witness_.heard_until()});
    return table;
}

}  // namespace motet::node
