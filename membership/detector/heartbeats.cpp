#include "membership/detector/heartbeats.h"

#include <algorithm>
#include <utility>

#include "libs/base/assert.h"
#include "libs/quorum/decide.h"

namespace motet::detector {
namespace {

// The same for all peers, so that an idle node wakes once for all of them.
Instant next_multiple(Instant after, Duration period) {
    const std::int64_t ns = std::max(period, milliseconds(1)).ns;
    return {(after.ns / ns + 1) * ns};
}

bool are_majority(const VotingRule& file, std::span<const NodeId> nodes) {
    return quorum::decide(quorum::majority_of(file.node_votes()), {}, quorum::votes_under(file, nodes)).quorate();
}

}  // namespace

Heartbeats::Heartbeats(const Config& config, std::uint64_t session, std::uint64_t epoch, Output& out)
    : session_(session), out_(out), epoch_(epoch), turn_(config.self) {
    MOTET_ASSERT(session != 0 && epoch != 0);
    reconfigure(config);
}

void Heartbeats::reconfigure(const Config& config) {
    config_ = config;
    renewed_until_ = {};
    majority_ = are_majority(config_.file.rule, members());
    for (const auto& [node, votes] : config.nodes) {
        if (Peer* const listed = peer(node)) {
            listed->votes = votes;
            listed->urgent = true;
        }
    }
    schedule();
}

Peer* Heartbeats::peer(NodeId node) {
    if (const auto found = peers_.find(node); found != peers_.end()) return &found->second;
    const bool ours = !config_.block_unlisted || config_.nodes.contains(node);
    if (node == 0 || node == config_.self || !ours || peers_.size() >= kNodesMax) return nullptr;
    return &peers_.emplace(node, Peer(epoch_, forgotten_probes_)).first->second;
}

// A node that has been taken out of the configuration is remembered until what it was granted has run out.
void Heartbeats::forget_removed(Instant now) {
    if (!config_.block_unlisted) return;
    std::erase_if(peers_, [&](const auto& each) {
        const auto& [node, peer] = each;
        if (peer.member || peer.link.good() || peer.granted.until() > now || config_.nodes.contains(node)) return false;
        forgotten_probes_ = std::max(forgotten_probes_, peer.link.sent());
        return true;
    });
}

void Heartbeats::inherit(NodeId node, Instant until) {
    if (Peer* const known = peer(node)) known->granted.inherit(until);
}

void Heartbeats::takes_part(NodeId node, bool heartbeats) {
    if (Peer* const known = peer(node)) known->heartbeats = heartbeats;
}

// --- from peers

bool Heartbeats::on_heartbeat(const wire::Heartbeat& beat, Instant now) {
    Peer* const from = peer(beat.header.nodeid);
    if (from == nullptr) return false;
    from->heartbeats = true;
    const Instant granted = from->granted.until();
    const NodeId node = beat.header.nodeid;
    const bool fresh = beat.answer ? on_answer(node, *from, beat, now) : on_probe(node, *from, beat, now);
    if (fresh) {
        Report& report = from->report;
        report.at = now;
        report.admits = beat.admits;
        report.departure = beat.departure;
        if (beat.departure != wire::Departure::none) {
            report.last_departure = beat.departure;
            report.departed_at = now;
        }
        report.quorate = beat.quorate;
        report.stored = beat.stored.value_or(UINT64_MAX);
        const bool had_ring = std::exchange(report.quorate_ring, beat.quorate_ring).has_value();
        // This node may be the only one through which two quorate rings hear of each other.
        if (beat.quorate_ring && !had_ring && !quorum_.quorate) tell_non_members();
    }
    // Whoever counted on an earlier process of this node is in that ring, or has lost quorum before the ring gained it.
    if (fresh && beat.quorate && beat.quorate_ring && beat.released)
        for (auto& [id, peer] : peers_) peer.granted.inherit({});
    if (from->granted.until() < granted) out_.granted(node, from->granted.until());
    // Only ever earlier: to look at all peers for each heartbeat would cost more than to wake once in vain.
    deadline_ = std::min({deadline_, table_due_, probe_due(*from)});
    return fresh;
}

void Heartbeats::take_list(Peer& peer, const wire::Heartbeat& beat) {
    peer.report.has_ours = beat.has_reachable;
    if (!beat.reachable || (peer.report.digest != 0 && *beat.reachable == peer.report.reachable)) return;
    // The few probes at rest can all pass a link that loses half of them, and the peer will rely on this node's report.
    // What a peer has lost while it was cut off, or with its last process, says nothing of the others.
    if (!peer.link.good()) peer.report.reachable.clear();
    for (const NodeId node : peer.report.reachable) {
        const auto lost = std::ranges::binary_search(*beat.reachable, node) ? peers_.end() : peers_.find(node);
        if (lost == peers_.end()) continue;
        lost->second.link.suspect();
        deadline_ = std::min(deadline_, probe_due(lost->second));
    }
    peer.report.reachable = *beat.reachable;
    peer.report.digest = wire::digest(*beat.reachable);
}

void Heartbeats::update_reachable(NodeId node, const Peer& peer) {
    const auto at = std::ranges::lower_bound(reachable_, node);
    if (peer.link.good() == (at != reachable_.end() && *at == node)) return;
    if (peer.link.good())
        reachable_.insert(at, node);
    else
        reachable_.erase(at);
    digest_ = wire::digest(reachable_);
}

// A probe of an unknown session may be an old one: it is answered, and nothing in it is believed.
bool Heartbeats::on_probe(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now) {
    wire::Heartbeat answer;
    answer.answer = true;
    answer.probe = beat.probe;
    if (beat.session != peer.session) {
        peer.urgent = true;
        peer.report.has_ours = 0;
        send(from, peer, answer, now);
        return false;
    }
    if (beat.probe.number < peer.last_probe) send(from, peer, answer, now);  // it was overtaken, and is not lost
    if (beat.probe.number <= peer.last_probe) return false;
    peer.last_probe = beat.probe.number;
    take_list(peer, beat);  // the answer says whether it is admitted
    if (beat.released) peer.granted.release();
    if (beat.wants_lease && peer.member && peer.link.usable()) {
        peer.granted.grant(now, config_.timeout, peer.link.sent());
        out_.granted(from, peer.granted.until());
        answer.lease_ms = static_cast<std::uint32_t>(std::min<std::int64_t>(config_.timeout.ms(), UINT32_MAX));
    }
    // It has come to count this node as a member, so it will grant what it has refused before.
    if (beat.wants_lease && peer.member && peer.held.until() <= now) peer.urgent = true;
    send(from, peer, answer, now);
    return true;
}

bool Heartbeats::on_answer(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now) {
    if (beat.probe.session != session_ || beat.probe.sent > now) return false;
    if (!peer.link.awaits(beat.probe.number)) {
        peer.link.answered_late(beat.probe.number);
        update_reachable(from, peer);
        return false;
    }
    const bool was_good = peer.link.good();
    if (beat.session != peer.session) {
        if (beat.probe.number <= peer.session_from) return false;
        peer.session = beat.session;
        peer.session_from = peer.link.sent();
        peer.last_probe = beat.probes_sent;  // those may have been meant for an earlier process of this node
        peer.urgent = true;
        peer.held.peer_restarted();
        peer.report.reachable.clear();
        peer.report.digest = 0;
        // The silence between two processes says nothing of the link.
        if (peer.considered()) peer.considered_since = now;
    }
    take_list(peer, beat);
    peer.link.answered(beat.probe.number);
    update_reachable(from, peer);
    peer.round_trip = now - beat.probe.sent;
    peer.awaited_since = now;
    const Duration queued = peer.round_trip - peer.least_round_trip;
    peer.least_round_trip = std::min(peer.round_trip, peer.least_round_trip + queued / kAnswersToForget);
    if (beat.released) peer.granted.release(beat.probe.number);
    if (beat.lease_ms != 0) {
        const bool has_time = peer.held.until() > now + config_.timeout / 2;
        const Duration length = std::min(milliseconds(beat.lease_ms), config_.timeout);
        peer.held.granted(beat.probe.number, beat.probe.sent + length, now);
        table_due_ = std::min(table_due_, now + (has_time ? round() / kRenewalsWithin : kCoalesce));
    }
    // A link that works again proves that within milliseconds.
    peer.urgent |= !peer.link.good();
    if (peer.link.good() && !was_good) {
        // After a split many links come back together, and the last of them brings the news of all.
        const auto proving = [](const auto& each) { return each.second.link.usable() && !each.second.link.good(); };
        peer.urgent |= !peer.member;
        if (std::ranges::none_of(peers_, proving)) tell_non_members();
    }
    return true;
}

// --- to peers

void Heartbeats::on_time(Instant now) {
    if (now < deadline_) return;
    if (closed_until_ <= now) closed_until_ = {};
    forget_removed(now);
    if (round_due_ <= now) probe_in_turn(now);
    for (auto& [node, peer] : peers_)
        if (probe_due(peer) <= now) send_probe(node, peer, now);
    if (table_due_ <= now) publish(now, false);
    schedule();
}

// A round reaches half of the peers, and goes on until they are a quorum with this node. So the leases that keep the
// quorum are never older than one round, and no link is left alone for more than two.
void Heartbeats::probe_in_turn(Instant now) {
    round_due_ = next_multiple(now, round());
    std::uint64_t votes = config_.votes;
    auto at = peers_.upper_bound(turn_);
    for (std::size_t i = 0; i < peers_.size() && (i * 2 < peers_.size() || votes < needed()); ++i, ++at) {
        if (at == peers_.end()) at = peers_.begin();
        auto& [node, peer] = *at;
        turn_ = node;
        if (peer.link.in_doubt()) continue;
        if (peer.member && peer.link.good()) votes += peer.votes;
        send_probe(node, peer, now);
    }
}

// Out of turn.
Instant Heartbeats::probe_due(const Peer& peer) const {
    const Instant last = peer.link.sent_at();
    // At most four probes are under way at a time, or a long link would look like one that loses them.
    const Duration quick = std::min(config_.join, config_.timeout / kProbesPerLeaseInDoubt);
    const Instant soon = last + std::max(quick, std::min(peer.round_trip / 4, round()));
    // Where the last probe had to wait, in this node, the network or the peer, news at once would make it worse. A link in
    // doubt keeps its pace: it is judged by a count of probes, and the others rely on the time that this takes.
    const Instant news =
        last + std::max(kCoalesce, std::min((peer.round_trip - peer.least_round_trip) * kBackOff, round()));
    const Instant due = std::min(peer.urgent ? news : kNever, in_doubt_due(peer, soon));
    const bool lease_runs_out = peer.held.until() > last && peer.held.until() < last + config_.timeout / 2;
    return lease_runs_out ? std::min(due, soon) : due;
}

Instant Heartbeats::in_doubt_due(const Peer& peer, Instant soon) const {
    const Instant last = peer.link.sent_at();
    // A ring may be waiting for this node to give its lease back.
    if (!peer.member && peer.granted.until() > last) return soon;
    if (!peer.link.in_doubt()) return peer.link.suspected() ? next_multiple(last, round() / 2) : kNever;
    if (peer.link.saturated() && !(peer.considered() && peer.heartbeats))
        return next_multiple(last, std::min(round(), config_.merge));
    if (peer.link.has_lost()) return soon;
    // A late answer is not a lost one. To ask again before it is overdue would keep the queue full that makes it late. A
    // stall makes all answers late at once, so the more peers a node has, the longer it waits.
    const Duration stall = round() * static_cast<std::int64_t>(peers_.size()) / kPeersToWaitARound;
    return std::max(soon, peer.awaited_since + std::min(std::max(peer.round_trip * 2, stall), round()));
}

void Heartbeats::schedule() {
    deadline_ = std::min(table_due_, round_due_);
    for (const auto& [node, peer] : peers_) deadline_ = std::min(deadline_, probe_due(peer));
}

void Heartbeats::send_probe(NodeId to, Peer& peer, Instant now) {
    if (!peer.link.awaits(peer.link.sent())) peer.awaited_since = now;
    wire::Heartbeat beat;
    beat.probe = {session_, peer.link.probe(now), now};
    update_reachable(to, peer);
    beat.wants_lease = peer.held.wanted();
    peer.urgent = false;
    send(to, peer, std::move(beat), now);
}

void Heartbeats::send(NodeId to, Peer& peer, wire::Heartbeat beat, Instant now) {
    beat.header.nodeid = config_.self;
    beat.header.target = to;
    beat.session = session_;
    beat.released = peer.held.released(quorum_.epoch);
    beat.admits = merge_policy().admits(to);
    beat.departure = peer.left;
    beat.quorate = quorum_.quorate;
    beat.stored = stored_;
    beat.quorate_ring = ring_for(peer, now);
    beat.has_reachable = peer.report.digest;
    if (peer.report.has_ours != digest_) {
        beat.reachable = reachable_;
        beat.probes_sent = peer.link.sent();  // a process that has accepted no session of this node has no list either
        peer.report.has_ours = 0;             // until it says which list it has now
    }
    frame_.clear();
    wire::encode_heartbeat(beat, frame_);
    out_.unicast(to, frame_);
}

// Non-members wait for news from this node: that it gives their leases back, that it admits them, and which ring is
// quorate.
void Heartbeats::tell_non_members() {
    for (auto& [node, peer] : peers_) peer.urgent |= !peer.member && peer.link.usable();
    schedule();
}

// A ring that merges in vain again and again stands only for moments, too short for a round.
void Heartbeats::set_counted(bool counted) {
    if (std::exchange(counted_, counted) != counted && counted && quorum_.quorate) tell_non_members();
}

void Heartbeats::depart(wire::Departure reason, Instant now) {
    MOTET_ASSERT(reason != wire::Departure::none);
    for (auto& [node, peer] : peers_) {
        if (peer.considered() || closed()) peer.left = reason;
        if (peer.considered()) send_probe(node, peer, now);
    }
}

void Heartbeats::farewell(Instant now) {
    MOTET_ASSERT(ringless_);
    for (auto& [node, peer] : peers_) {
        // Twice: a peer that misses it waits until the lease has run out.
        send_probe(node, peer, now);
        send_probe(node, peer, now);
    }
}

// --- leases

void Heartbeats::set_members(std::span<const NodeId> members, Instant now) {
    for (const NodeId node : members) peer(node);
    bool dropped = false;
    for (auto& [node, peer] : peers_) {
        const bool member = std::ranges::binary_search(members, node);
        if (member == peer.member) continue;
        peer.member = member;
        if (member) {
            peer.held.ask(peer.link.sent() + 1);
            peer.left = wire::Departure::none;
            peer.urgent = true;
        } else {
            peer.held.drop(epoch_ + 1);
            dropped = true;
        }
    }
    ringless_ = members.empty();
    majority_ = are_majority(config_.file.rule, members);
    publish(now, dropped || ringless_);
}

void Heartbeats::set_considered(std::span<const NodeId> nodes, Instant now) {
    for (auto& [node, peer] : peers_)
        peer.considered_since = std::ranges::binary_search(nodes, node) ? std::min(peer.considered_since, now) : kNever;
    schedule();
}

void Heartbeats::withdraw(Instant now) {
    set_members({}, now);
    set_considered({}, now);
}

void Heartbeats::ring_formed(std::span<const NodeId> joined) {
    renewed_until_ = {};
    token_seen_ = kNever;
    for (const NodeId node : joined)
        if (Peer* const known = peer(node)) known->held.peer_joined(known->link.sent() + 1);
}

// A busy token comes many thousand times a second, so one look at the peers serves for half a round.
void Heartbeats::token_visits(std::span<const NodeId> ring, bool counts, wire::ShortestLease& shortest, Instant now) {
    const Instant left = std::exchange(token_seen_, counts ? now : kNever);
    // Within a rotation the value can rise once and then only fall, so no member has renewed for less than this.
    const auto own_ms = static_cast<std::uint32_t>(config_.timeout.ms());
    const std::uint32_t length_ms = std::min({passed_on_ms_, shortest.ms, own_ms});
    if (shortest.ms == 0 || own_ms < shortest.ms || shortest.of == config_.self) shortest = {own_ms, config_.self};
    passed_on_ms_ = shortest.ms;
    const bool changed = std::exchange(renewed_for_ms_, length_ms) != length_ms;
    if (now <= renewed_until_ && !changed) return;
    if (changed && !ringless_) deadline_ = table_due_ = now;
    renewed_until_ = now + round() / 2;
    for (const NodeId node : ring) {
        Peer* const member = peer(node);
        if (member == nullptr) continue;
        if (member->granted.token_passes(now, renewed_until_, config_.timeout)) out_.granted(node, member->granted.until());
        if (left != kNever) member->held.token_returned(left + by_token(milliseconds(length_ms)), now);
    }
}

bool Heartbeats::needs_outsiders(Instant now) const {
    if (needed_.votes == 0 || closed()) return false;
    std::vector<NodeId> nodes = members();
    const FailureDetector judge = detector(now);
    if (judge.is_quorum(nodes)) return false;
    for (const auto& [node, peer] : peers_)
        if (!peer.member && peer.link.good() && peer.report.admits && !peer.report.quorate) nodes.push_back(node);
    return judge.is_quorum(nodes);
}

void Heartbeats::ring_begins(Instant now) {
    for (auto& [node, peer] : peers_) peer.held.ring_begins();
    publish(now, false);
}

void Heartbeats::publish(Instant now, bool to_be_confirmed) {
    if (to_be_confirmed) ++epoch_;
    wire::LeaseTable table{epoch_, ringless_, {}, {}, ring_outside()};
    // A member without heartbeats grants nothing. Its vote counts as long as this process runs and keeps it in the ring.
    const Instant running = now + config_.timeout;
    if (!ringless_) table.entries.push_back({config_.self, running});
    for (const auto& [node, peer] : peers_) {
        MOTET_ASSERT(peer.held.wanted() == peer.member);
        const Instant until = peer.heartbeats ? peer.held.counts_until() : running;
        if (peer.member && until > now) table.entries.push_back({node, until});
        if (peer.member && until <= now && peer.held.until() > now) table.pending.push_back({node, peer.held.until()});
    }
    // The next one comes just after the next round of probes, so that it has their answers.
    table_due_ = ringless_ ? kNever : next_multiple(now, round()) + round() / kRenewalsWithin;
    out_.lease_table(table);
    schedule();
}

std::vector<NodeId> Heartbeats::members() const {
    std::vector<NodeId> nodes{config_.self};
    for (const auto& [node, peer] : peers_)
        if (peer.member) nodes.push_back(node);
    return nodes;
}

// Nodes whose lists differ may never form a ring, so this is how they learn of each other's file. A node without quorum may
// be the only one that hears two quorate rings, and may be a member of one of them.
std::optional<wire::QuorateRing> Heartbeats::ring_for(const Peer& peer, Instant now) const {
    std::optional<wire::QuorateRing> found;
    if (!peer.link.usable() || (quorum_.quorate && peer.member && peer.report.quorate)) return found;
    // After a pause the worker's word is old, and the members may have gone on. Only their leases show that they have not.
    if (counted_ && quorum_.quorate && !ringless_ && !has_broken_lease(now))
        return wire::QuorateRing{config_.file, static_cast<std::uint32_t>(members().size())};
    if (quorum_.quorate || !peer.report.quorate) return found;
    for (const auto& [node, each] : peers_) {
        const std::optional<wire::QuorateRing>& ring = each.report.quorate_ring;
        if (each.at_work() && ring && (!found || found->yields_to(*ring))) found = ring;
    }
    return found;
}

std::optional<wire::QuorateRing> Heartbeats::ring_outside() const {
    std::optional<wire::QuorateRing> found;
    for (const auto& [node, peer] : peers_) {
        const std::optional<wire::QuorateRing>& ring = peer.report.quorate_ring;
        if ((peer.member && peer.report.quorate) || !peer.link.usable() || !ring) continue;
        if (ring->file.rule == config_.file.rule) continue;
        // What a node says itself is more recent than what is passed on.
        const auto holder = peers_.find(ring->file.holder);
        if (ring->file.holder != node && holder != peers_.end() && holder->second.link.usable()) continue;
        if (!found || found->yields_to(*ring)) found = ring;
    }
    return found;
}

void Heartbeats::on_quorum_state(const wire::QuorumState& state) {
    if (state.epoch > epoch_ || state == quorum_) return;
    quorum_ = state;
    tell_non_members();
}

bool Heartbeats::holds_all_leases(Instant now) const {
    return std::ranges::all_of(peers_, [&](const auto& each) {
        return !each.second.member || !each.second.heartbeats || each.second.held.until() > now;
    });
}

bool Heartbeats::has_broken_lease(Instant now) const {
    return std::ranges::any_of(peers_, [&](const auto& each) {
        return each.second.member && each.second.heartbeats && !each.second.held.unbroken(now);
    });
}

bool Heartbeats::needs_new_ring(Instant now) const {
    return !ringless_ && confirmed() && holds_all_leases(now) && (quorum_.lapsed || has_broken_lease(now));
}

bool Heartbeats::is_stored(std::uint64_t ring_seq) const {
    std::vector<NodeId> nodes = members();
    const auto behind = [&](NodeId node) {
        if (node == config_.self) return stored_.value_or(UINT64_MAX) < ring_seq;
        return peers_.at(node).heartbeats && peers_.at(node).report.stored < ring_seq;
    };
    return std::erase_if(nodes, behind) == 0 || are_majority(config_.file.rule, nodes);
}

Instant Heartbeats::granted_to_others_until(bool inherited) const {
    Instant until;
    for (const auto& [node, peer] : peers_)
        if (!peer.member) until = std::max(until, inherited ? peer.granted.until() : peer.granted.own_until());
    return until;
}

}  // namespace motet::detector
