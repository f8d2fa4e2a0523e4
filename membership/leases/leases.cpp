#include "membership/leases/leases.h"

#include <algorithm>
#include <utility>

#include "libs/base/assert.h"

namespace motet::leases {
namespace {

std::uint32_t in_ms(Duration time) { return static_cast<std::uint32_t>(std::min<std::int64_t>(time.ms(), UINT32_MAX)); }

}  // namespace

Leases::Leases(Config config, std::uint64_t session, std::uint64_t epoch, Output& out)
    : out_(out), witness_(session), epoch_(epoch) {
    MOTET_ASSERT(epoch != 0);
    reconfigure(std::move(config));
}

void Leases::reconfigure(Config config) {
    config_ = std::move(config);
    renewed_until_ = {};
    majority_ = config_.rule.is_majority(members());
}

template <class Change>
void Leases::revise(NodeId node, Peer& peer, Change change) {
    const Instant before = peer.granted.until();
    change(peer.granted);
    if (peer.granted.until() != before) out_.granted(node, peer.granted.until());
}

bool Leases::forget(NodeId node, Instant now) {
    const Peer& peer = peers_.at(node);
    return !peer.member() && !peer.shared && peer.granted.until() <= now && peers_.erase(node) != 0;
}

void Leases::takes_part(NodeId node, bool does) {
    if (const auto found = peers_.find(node); found != peers_.end()) found->second.takes_part = does;
}

void Leases::inherit(NodeId node, Instant until) {
    if (const auto found = peers_.find(node); found != peers_.end())
        revise(node, found->second, [until](GrantedLease& granted) { granted.inherit(until); });
}

void Leases::begin_session(std::uint64_t session, Instant now) {
    MOTET_ASSERT(ringless_ && confirmed());
    witness_ = WitnessLease(session);
    const Instant until = now + quorum::binding(std::max(config_.timeout, stored_length_));
    for (auto& [node, peer] : peers_) {
        peer.session = 0;
        peer.stopped = false;
        inherit(node, std::max(until, peer.granted.until()));
    }
}

Duration Leases::length() const {
    return stored_length_ == Duration{} ? config_.timeout : std::min(config_.timeout, stored_length_);
}

Duration Leases::length_to_store(Instant now) const {
    const auto outlasts = [&](const auto& each) {
        return each.second.granted.until() > now + quorum::binding(config_.timeout);
    };
    return stored_length_ > config_.timeout && std::ranges::any_of(peers_, outlasts) ? stored_length_ : config_.timeout;
}

// --- heartbeats

void Leases::stamp(wire::Heartbeat& beat, Instant now) {
    Peer& peer = peers_.at(beat.header.target);
    beat.released = peer.held.released(quorum_.epoch);
    beat.ended = beat.departure == wire::Departure::stop && ringless_ && confirmed();
    if (beat.answer) {
        beat.witness = choice_.report(now);
        return;
    }
    peer.probes_sent = beat.probe.number;
    beat.wants_lease = peer.held.wanted();
    if (!beat.wants_lease) return;
    beat.lease_ms = in_ms(config_.timeout);
    if (counted_) return;
    if (const Wait last = wait(true); last.until > now) beat.wait = {last.node, in_ms(last.until - now)};
}

void Leases::on_session(NodeId from, std::uint64_t session) {
    Peer& peer = peers_.at(from);
    peer.session = session;
    peer.held.peer_restarted();
    // The farewell of its last process may have come after the ring with this one.
    if (peer.member()) peer.stopped = false;
}

void Leases::on_probe(const wire::Heartbeat& probe, bool usable, wire::Heartbeat& answer, Instant now) {
    const NodeId from = probe.header.nodeid;
    Peer& peer = peers_.at(from);
    revise(from, peer, [&](GrantedLease& granted) {
        if (probe.released) granted.release();
        if (!probe.wants_lease || !peer.member() || !usable) return;
        const Duration both = std::min(length(), milliseconds(probe.lease_ms));
        granted.grant(now, both, peer.probes_sent);
        answer.lease_ms = in_ms(both);
    });
    take_news(probe);
}

void Leases::on_answer(const wire::Heartbeat& answer, Instant now) {
    const NodeId from = answer.header.nodeid;
    Peer& peer = peers_.at(from);
    if (answer.released) revise(from, peer, [&](GrantedLease& granted) { granted.release(answer.probe.number); });
    if (answer.lease_ms != 0) {
        const bool has_time = peer.held.until() > now + config_.timeout / 2;
        const Duration both = std::min(milliseconds(answer.lease_ms), config_.timeout);
        peer.held.granted(answer.probe.number, answer.probe.sent + both, now);
        table_due_ = std::min(table_due_, now + (has_time ? round() / kRenewalsWithin : kCoalesce));
    }
    if (peer.member()) choice_.on_report(from, answer.probe.sent, answer.witness);
    take_news(answer);
}

// A ring that was counted without this node would have ended its majority of leases. So no node can be quorate that has
// shared no ring with it since its own last count.
void Leases::vouch(wire::Heartbeat& answer, Instant now) const {
    answer.ended_sessions.assign(ended_.begin(), ended_.end());
    if (!quorum_.quorate || !holds_majority(now)) return;
    for (const auto& [node, peer] : peers_)
        if (peer.shared) answer.may_be_quorate.push_back(node);
    answer.may_be_quorate.insert(std::ranges::lower_bound(answer.may_be_quorate, config_.self), config_.self);
}

// What a peer knows of the leases that others hold from this node.
void Leases::take_news(const wire::Heartbeat& beat) {
    if (beat.ended) peers_.at(beat.header.nodeid).stopped = true;
    if (const wire::Heartbeat::Ended ended{beat.header.nodeid, beat.session};
        beat.ended && std::ranges::count(ended_, ended) == 0) {
        if (ended_.size() == wire::Heartbeat::kEndedMax) ended_.pop_front();
        ended_.push_back(ended);
    }
    for (const auto& [node, session] : beat.ended_sessions)
        if (const auto found = peers_.find(node); found != peers_.end() && found->second.session == session)
            revise(node, found->second, [](GrantedLease& granted) { granted.release(); });

    // Whoever counted on an earlier process of this node is in that ring, or has lost quorum before the ring gained it.
    const bool went_on = beat.quorate && beat.quorate_ring && beat.released;
    if (!went_on && beat.may_be_quorate.empty()) return;
    for (auto& [node, peer] : peers_)
        if (went_on || !std::ranges::binary_search(beat.may_be_quorate, node))
            revise(node, peer, [](GrantedLease& granted) { granted.inherit({}); });
}

// --- the ring

void Leases::set_members(std::span<const NodeId> members, Instant now) {
    bool dropped = false;
    for (auto& [node, peer] : peers_) {
        const bool member = std::ranges::binary_search(members, node);
        peer.shared |= member;
        if (member == peer.member()) continue;
        if (member)
            peer.held.ask(peer.probes_sent + 1);
        else
            peer.held.drop(epoch_ + 1);
        choice_.forget(node);
        dropped |= !member;
    }
    ringless_ = members.empty();
    majority_ = config_.rule.is_majority(members);
    publish(now, dropped || ringless_);
}

void Leases::ring_formed(std::span<const NodeId> joined) {
    renewed_until_ = {};
    token_seen_ = kNever;
    passed_on_ms_ = 0;
    for (const NodeId node : joined) {
        const auto found = peers_.find(node);
        if (found == peers_.end()) continue;
        found->second.held.peer_joined(found->second.probes_sent + 1);
        found->second.stopped = false;
    }
}

void Leases::on_leave(NodeId node) {
    if (const auto found = peers_.find(node); found != peers_.end() && !found->second.takes_part)
        found->second.stopped = true;
}

// A busy token comes many thousand times a second, so one look at the peers serves for half a round.
void Leases::token_visits(std::span<const NodeId> ring, bool counts, wire::ShortestLease& shortest, Instant now) {
    const Instant left = std::exchange(token_seen_, counts ? now : kNever);
    // Within a rotation the value can rise once and then only fall. So no member has got or passed on less than the lower
    // of what this node has passed on and gets back.
    const std::uint32_t own_ms = in_ms(length());
    const std::uint32_t held_ms = std::min({passed_on_ms_, shortest.ms, own_ms});
    // At the first visit the token has not seen all members, and none of them counts on it yet.
    const std::uint32_t granted_ms = passed_on_ms_ == 0 ? 0 : std::min(shortest.ms, own_ms);
    if (shortest.ms == 0 || own_ms < shortest.ms || shortest.of == config_.self) shortest = {own_ms, config_.self};
    passed_on_ms_ = shortest.ms;
    const bool grants_other = std::exchange(granted_ms_, granted_ms) != granted_ms;
    const bool holds_other = std::exchange(held_ms_, held_ms) != held_ms;
    if (now <= renewed_until_ && !holds_other && !grants_other) return;
    if (holds_other && !ringless_) table_due_ = now;
    const Duration granted_for = milliseconds(granted_ms);
    renewed_until_ = now + granted_for / kRoundsPerLease / 2;
    for (const NodeId node : ring) {
        const auto found = peers_.find(node);
        if (found == peers_.end()) continue;
        revise(node, found->second, [&](GrantedLease& granted) { granted.token_passes(now, renewed_until_, granted_for); });
        if (left != kNever) found->second.held.token_returned(left + by_token(milliseconds(held_ms)), now);
    }
}

void Leases::ring_begins(std::uint64_t ring_seq, Instant now) {
    witness_.ring_begins(ring_seq);
    for (auto& [node, peer] : peers_) peer.held.ring_begins();
    publish(now, false);
}

bool Leases::set_counted(bool counted) {
    if (std::exchange(counted_, counted) == counted) return false;
    if (counted && quorum_.quorate && confirmed())
        for (auto& [node, peer] : peers_) peer.shared = peer.member();
    return true;
}

Leases::Heard Leases::on_witness(const witness::Answer& answer, Instant now) {
    if (!witness_.is_echoed(answer, now) || !choice_.hears(answer, config_.timeout, now)) return Heard::nothing;
    if (!witness_.on_answer(answer, config_.timeout, holds_majority(now), now)) return Heard::again;
    if (!ringless_) publish(now, false);
    return Heard::news;
}

void Leases::choose_witness(Instant now) {
    const std::size_t count = members().size();
    if (!choice_.follow(counted_ && count == config_.rule.nodes.size() ? count : 0, config_.timeout, now)) return;
    witness_.drop();
    if (!ringless_) publish(now, false);
}

// --- what this node holds

void Leases::publish(Instant now, bool to_be_confirmed) {
    if (to_be_confirmed) ++epoch_;
    wire::LeaseTable table;
    table.epoch = epoch_;
    table.ringless = ringless_;
    const Instant running = now + config_.timeout;
    if (!ringless_) table.entries.push_back({config_.self, running});
    for (const auto& [node, peer] : peers_) {
        const Instant until = peer.takes_part ? peer.held.counts_until() : running;
        if (peer.member() && until > now) table.entries.push_back({node, until});
        if (peer.member() && until <= now && peer.held.until() > now) table.pending.push_back({node, peer.held.until()});
        if (peer.stopped && table.stopped.size() < kNodesMax) table.stopped.push_back(node);
    }
    // A witness that answers and does not vote is listed like a member whose lease does not count yet.
    if (witness_.counts(now))
        table.entries.push_back({quorum::kDeviceVoter, witness_.until()});
    else if (witness_.heard_until() > now)
        table.pending.push_back({quorum::kDeviceVoter, witness_.heard_until()});
    table.witness_withholds = witness_.heard_until() > std::max(now, witness_.until()) + config_.timeout / 8;
    if (device_wait().until > now) table.device = wire::LeaseTable::Device::not_yet;
    // The next one comes just after the next round of probes, so that it has their answers.
    table_due_ = ringless_ ? kNever : next_multiple(now, round()) + round() / kRenewalsWithin;
    out_.lease_table(table);
}

bool Leases::on_quorum_state(const wire::QuorumState& state) {
    return state.epoch <= epoch_ && std::exchange(quorum_, state) != state;
}

NodeId Leases::lacks_lease_of(Instant now) const {
    for (const auto& [node, peer] : peers_)
        if (peer.member() && peer.takes_part && peer.held.until() <= now) return node;
    return 0;
}

bool Leases::has_broken_lease(Instant now) const {
    return std::ranges::any_of(peers_, [&](const auto& each) {
        return each.second.member() && each.second.takes_part && !each.second.held.unbroken(now);
    });
}

bool Leases::holds_majority(Instant now) const {
    std::vector<NodeId> nodes = members();
    std::erase_if(nodes, [&](NodeId node) {
        return node != config_.self && peers_.at(node).takes_part && peers_.at(node).held.counts_until() <= now;
    });
    return !ringless_ && config_.rule.is_majority(nodes) && (has_device() || config_.rule.is_quorum(nodes, false));
}

bool Leases::is_quorum_by_votes(std::span<const NodeId> nodes) const {
    return config_.rule.is_majority(nodes) && config_.rule.is_quorum(nodes, false);
}

bool Leases::may_be_quorum(std::span<const NodeId> nodes) const {
    const quorum::Rule& rule = config_.rule;
    return rule.votes_of(nodes) * 2 >= rule.node_votes() && (rule.is_quorum(nodes, true) || rule.tie_breaker != 0);
}

bool Leases::needs_new_ring(Instant now) const {
    return !ringless_ && confirmed() && lacks_lease_of(now) == 0 && (quorum_.lapsed || has_broken_lease(now));
}

// --- what it has granted

Wait Leases::wait(bool inherited) const {
    Wait last;
    for (const auto& [node, peer] : peers_) {
        const Instant own = peer.granted.own_until(), until = inherited ? peer.granted.until() : own;
        if (!peer.member() && until > last.until) last = {until, node, until > own};
    }
    return last;
}

// A new process has quorum only with a majority, with a device, or in a tie beside a member that has kept running. Its
// first ring, of itself alone, must not wait, since its start would: there it is the device's vote that waits.
bool Leases::minds_inherited() const {
    const quorum::Rule& rule = config_.rule;
    if (majority_ || !(has_device() || rule.tie_breaker != 0)) return majority_;
    const std::vector<NodeId> nodes = members();
    return nodes.size() > 1 && (has_device() ? rule.is_quorum(nodes, true) : rule.votes_of(nodes) * 2 == rule.node_votes());
}

Wait Leases::device_wait() const {
    if (majority_ || !has_device()) return {};
    const Wait last = wait(true);
    return last.inherited ? last : Wait{};
}

bool Leases::device_makes_quorum_alone() const { return has_device() && config_.rule.is_quorum({&config_.self, 1}, true); }

std::vector<NodeId> Leases::members() const {
    std::vector<NodeId> nodes;
    for (const auto& [node, peer] : peers_)
        if (peer.member()) nodes.push_back(node);
    nodes.insert(std::ranges::lower_bound(nodes, config_.self), config_.self);
    return nodes;
}

}  // namespace motet::leases
