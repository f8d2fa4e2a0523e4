#include "membership/detector/heartbeats.h"

#include <algorithm>
#include <utility>

#include "libs/base/assert.h"

namespace motet::detector {

using leases::kCoalesce;
using leases::next_multiple;

Heartbeats::Heartbeats(const Config& config, std::uint64_t session, leases::Leases& leases, const Gossip& gossip,
                       Output& out)
    : session_(session), leases_(leases), gossip_(gossip), out_(out), map_(config.self, session), turn_(config.self) {
    MOTET_ASSERT(session != 0);
    reconfigure(config);
}

void Heartbeats::reconfigure(const Config& config) {
    if (config.timeout < config_.timeout) round_due_ = {};
    config_ = config;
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
    if (node == 0 || node == config_.self || !may_hear(node) || peers_.size() >= kNodesMax) return nullptr;
    leases_.add(node);
    return &peers_.emplace(node, Peer(forgotten_probes_)).first->second;
}

// A node that has been taken out of the configuration is remembered until what it was granted has run out.
void Heartbeats::forget_removed(Instant now) {
    if (!config_.block_unlisted) return;
    std::erase_if(peers_, [&](const auto& each) {
        const auto& [node, peer] = each;
        if (peer.member || peer.link.good() || config_.nodes.contains(node) || !leases_.forget(node, now)) return false;
        forgotten_probes_ = std::max(forgotten_probes_, peer.link.sent());
        return true;
    });
}

void Heartbeats::takes_part(NodeId node, bool heartbeats) {
    if (Peer* const known = peer(node)) known->heartbeats = heartbeats;
    leases_.takes_part(node, heartbeats);
}

void Heartbeats::on_votes_needed(const quorum::Need& need) {
    if (need == need_) return;
    need_ = need;
    if (need.device == quorum::Need::Device::votes) device_refused_until_ = {};
    follow_links_soon();
}

// --- from peers

bool Heartbeats::on_heartbeat(const wire::Heartbeat& beat, Instant now) {
    Peer* const from = peer(beat.header.nodeid);
    if (from == nullptr) return false;
    const NodeId node = beat.header.nodeid;
    if (!from->heartbeats) takes_part(node, true);
    const std::pair link_before{from->link.good(), from->link.usable()};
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
        if (!beat.answer) report.waits_for = beat.wait.node, report.waits_until = now + milliseconds(beat.wait.ms);
        if (beat.wants_lease && beat.lease_ms != 0) report.timeout = milliseconds(beat.lease_ms);
        if (gossip_.take(beat, report)) tell_non_members();
    }
    if (link_before != std::pair{from->link.good(), from->link.usable()}) follow_links_soon();
    // To look at all peers for each heartbeat would cost too much. With a round's last answer it saves a wake-up.
    deadline_ = std::min(deadline_, probe_due(node, *from));
    if (fresh && beat.answer && unanswered_ > 0 && --unanswered_ == 0) schedule();
    return fresh;
}

bool Heartbeats::proves_rollback(const wire::Heartbeat& beat) const {
    if (beat.highest_probe == 0 || !beat.answer || beat.probe.session != session_) return false;
    const auto from = peers_.find(beat.header.nodeid);
    return from != peers_.end() && beat.highest_probe > from->second.link.sent();
}

void Heartbeats::begin_session(std::uint64_t session) {
    MOTET_ASSERT(session != 0 && session != session_);
    session_ = session;
    map_.begin_session(session);
    follow_links_soon();
    for (auto& [node, peer] : peers_) {
        peer.session = 0;
        peer.report = {};
        peer.urgent = true;
    }
    schedule();
}

void Heartbeats::take_list(Peer& peer, const wire::Heartbeat& beat, Instant now) {
    if (map_.take(beat.header.nodeid, peer, beat, now)) follow_links_soon();
    peer.report.has_ours = beat.has_reachable;
    if (!beat.reachable || (peer.report.digest != 0 && *beat.reachable == peer.report.reachable)) return;
    // The few probes at rest can all pass a link that loses half of them, and the peer will rely on this node's report.
    // What a peer has lost while it was cut off, or with its last process, says nothing of the others.
    if (!peer.link.good()) peer.report.reachable.clear();
    for (const NodeId node : peer.report.reachable) {
        const auto lost = std::ranges::binary_search(*beat.reachable, node) ? peers_.end() : peers_.find(node);
        if (lost == peers_.end()) continue;
        lost->second.link.suspect();
        deadline_ = std::min(deadline_, probe_due(node, lost->second));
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
        peer.report.has_stamp = 0;
        send(from, peer, answer, now);
        return false;
    }
    if (beat.probe.number < peer.last_probe) {  // it was overtaken and is not lost, or its sender was rolled back
        answer.highest_probe = peer.last_probe;
        send(from, peer, answer, now);
    }
    if (beat.probe.number <= peer.last_probe) return false;
    peer.last_probe = beat.probe.number;
    take_list(peer, beat, now);  // the answer says whether it is admitted
    leases_.on_probe(beat, peer.link.usable(), answer, now);
    if (beat.wait.node != 0) leases_.vouch(answer, now);
    // It has come to count this node as a member, so it will grant what it has refused before.
    if (beat.wants_lease && peer.member && leases_.held(from).until() <= now) peer.urgent = true;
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
    if (!peer.link.usable()) peer.usable_since = now;
    if (beat.session != peer.session) {
        if (beat.probe.number <= peer.session_from) return false;
        if (std::exchange(peer.session, beat.session) != 0) peer.restarted_at = now;
        peer.session_since = now;
        peer.session_from = peer.link.sent();
        peer.last_probe = beat.probes_sent;  // those may have been meant for an earlier process of this node
        peer.urgent = true;
        leases_.on_session(from, beat.session);
        peer.report.reachable.clear();
        peer.report.digest = 0;
        // The silence between two processes says nothing of the link.
        if (peer.considered()) peer.considered_since = now;
    }
    take_list(peer, beat, now);
    peer.link.answered(beat.probe.number);
    update_reachable(from, peer);
    peer.round_trip = now - beat.probe.sent;
    if (is_silent_again(peer, now)) peer.repeated_silence_ended_at = now;
    if (now - peer.answered_at >= silence()) peer.silence_ended_at = now;
    peer.awaited_since = peer.answered_at = now;
    const Duration queued = peer.round_trip - peer.least_round_trip;
    peer.least_round_trip = std::min(peer.round_trip, peer.least_round_trip + queued / kAnswersToForget);
    leases_.on_answer(beat, now);
    // A link that works again proves that within milliseconds.
    peer.urgent |= !peer.link.good();
    if (peer.link.good() && !was_good) {
        // A peer that goes by `admits` waits for that.
        peer.urgent |= !peer.member && !(map_.chooses() && peer.chooses());
    }
    return true;
}

// --- to peers

void Heartbeats::on_time(Instant now) {
    if (now < deadline_) return;
    if (closed_until_ <= now) closed_until_ = {};
    forget_removed(now);
    follow_links(now);
    if (round_due_ <= now) probe_in_turn(now);
    for (auto& [node, peer] : peers_) {
        if (probe_due(node, peer) > now) continue;
        send_probe(node, peer, now);
        if (!peer.member && !peer.link.usable() && leases_.granted_until(node) > now) ask_about(node);
    }
    schedule();
}

// A node that this one does not reach may have given its lease back to one that does.
void Heartbeats::ask_about(NodeId node) {
    const auto reaches = [node](const auto& each) {
        return each.second.member && each.second.link.good() && each.second.report.reaches(node);
    };
    if (const auto found = std::ranges::find_if(peers_, reaches); found != peers_.end()) found->second.urgent = true;
}

// A round reaches half of the peers, and goes on until they are a quorum with this node. So the leases that keep the
// quorum are never older than one round, and no link is left alone for more than two.
void Heartbeats::probe_in_turn(Instant now) {
    round_due_ = next_multiple(now, round());
    unanswered_ = 0;
    std::uint64_t votes = config_.votes;
    auto at = peers_.upper_bound(turn_);
    const bool device_votes = need_.device == quorum::Need::Device::votes;
    const std::uint32_t enough =
        need_.threshold.votes - (device_votes ? std::min(need_.arbiter_votes, need_.threshold.votes) : 0);
    for (std::size_t i = 0; i < peers_.size() && (i * 2 < peers_.size() || votes < enough); ++i, ++at) {
        if (at == peers_.end()) at = peers_.begin();
        auto& [node, peer] = *at;
        turn_ = node;
        if (peer.link.in_doubt()) continue;
        if (peer.member && peer.link.good()) votes += peer.votes;
        send_probe(node, peer, now);
        ++unanswered_;
    }
}

// Out of turn.
Instant Heartbeats::probe_due(NodeId node, const Peer& peer) const {
    const Instant last = peer.link.sent_at();
    // At most four probes are under way at a time, or a long link would look like one that loses them.
    const Duration quick = std::min(config_.join, config_.timeout / kProbesPerLeaseInDoubt);
    const Instant soon = last + std::max(quick, std::min(peer.round_trip / 4, round()));
    // Where the last probe had to wait, in this node, the network or the peer, news at once would make it worse. A link in
    // doubt keeps its pace: it is judged by a count of probes, and the others rely on the time that this takes.
    const Instant news =
        last + std::max(kCoalesce, std::min((peer.round_trip - peer.least_round_trip) * kBackOff, round()));
    const Instant due = peer.urgent ? news : kNever;
    // A ring may be waiting for this node to give its lease back.
    if (!peer.member && leases_.granted_until(node) > last) return std::min(due, soon);
    const Instant held = leases_.held(node).until();
    const bool lease_runs_out = held > last && held < last + config_.timeout / 2;
    return std::min({due, in_doubt_due(peer, soon), lease_runs_out ? soon : kNever});
}

Instant Heartbeats::in_doubt_due(const Peer& peer, Instant soon) const {
    const Instant last = peer.link.sent_at();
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
    deadline_ = std::min({round_due_, follow_due_, map_.deadline()});
    for (const auto& [node, peer] : peers_) deadline_ = std::min(deadline_, probe_due(node, peer));
}

void Heartbeats::send_probe(NodeId to, Peer& peer, Instant now) {
    if (!peer.link.awaits(peer.link.sent())) peer.awaited_since = now;
    wire::Heartbeat beat;
    beat.probe = {session_, peer.link.probe(now), now};
    update_reachable(to, peer);
    peer.urgent = false;
    send(to, peer, std::move(beat), now);
}

void Heartbeats::send(NodeId to, Peer& peer, wire::Heartbeat beat, Instant now) {
    beat.header.nodeid = config_.self;
    beat.header.target = to;
    beat.session = session_;
    beat.admits = merge_policy().admits(to);
    beat.departure = peer.left;
    beat.quorate = leases_.quorate();
    leases_.stamp(beat, now);
    gossip_.stamp(beat, peers_, now);
    map_.stamp(beat, peer, now);
    beat.links->closed = closed();
    beat.links->holds_count = holds_count_;
    beat.links->misses_witness = config_.rule.has_witness() && !reaches_witness(now);
    beat.links->down = links_down_;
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

void Heartbeats::tell_non_members() {
    for (auto& [node, peer] : peers_) peer.urgent |= !peer.member && peer.link.usable();
    schedule();
}

void Heartbeats::depart(wire::Departure reason, Instant now) {
    MOTET_ASSERT(reason != wire::Departure::none);
    follow_links(now);
    for (auto& [node, peer] : peers_) {
        if (peer.considered() || closed()) peer.left = reason;
        if (peer.considered()) send_probe(node, peer, now);
    }
}

void Heartbeats::depart_from(std::span<const NodeId> nodes, wire::Departure reason, Instant now) {
    for (const NodeId node : nodes) {
        Peer& peer = peers_.at(node);
        peer.left = reason;
        send_probe(node, peer, now);
    }
}

void Heartbeats::farewell(Instant now) {
    MOTET_ASSERT(leases_.ringless());
    closed_until_ = kNever;
    follow_links(now);
    for (auto& [node, peer] : peers_) {
        // Twice: a peer that misses it waits until the lease has run out.
        send_probe(node, peer, now);
        send_probe(node, peer, now);
    }
}

// --- the ring

void Heartbeats::set_members(std::span<const NodeId> members) {
    for (const NodeId node : members) peer(node);
    for (auto& [node, peer] : peers_) {
        const bool member = std::ranges::binary_search(members, node);
        if (std::exchange(peer.member, member) || !member) continue;
        peer.left = wire::Departure::none;
        peer.urgent = true;
    }
}

void Heartbeats::set_considered(std::span<const NodeId> nodes, Instant now) {
    for (auto& [node, peer] : peers_) {
        const bool considered = std::ranges::binary_search(nodes, node);
        if (peer.considered() && !considered) peer.lost_at = now;
        peer.considered_since = considered ? std::min(peer.considered_since, now) : kNever;
        if (!considered) peer.outside_since = kNever;
    }
    follow_links_soon();
    schedule();
}

// --- the parts

// The witness gets sixteen requests in T, and is missed after half of them, as a link is.
wire::LinkReport::Content Heartbeats::own_report(Instant now) const {
    const bool witness = config_.rule.has_witness();
    const bool reached = witness ? reaches_witness(now) : device_refused_until_ <= now;
    // A count waits for the device for seconds, also in a ring that its vote cannot help.
    const bool too_few = config_.rule.has_device() && !config_.rule.is_quorum(leases_.members(), true);
    return {.votes = config_.votes,
            .quorate = need_.has_quorum && (leases_.counted() || !too_few),
            .was_cut_off = was_cut_off_ || now < stutters_until_,
            .stood_still = now < paused_lately_until_,
            .needed = need_.threshold,
            .tie_ring = need_.tie_ring,
            .arbiter_votes = reached ? need_.arbiter_votes : 0,
            .all_need_arbiter = witness,
            .good = {},
            .poor = {}};
}

// A node with a longer T would still list a dead one when the others choose, and take one of those for the loser.
Duration Heartbeats::shortest_timeout() const {
    Duration shortest = config_.timeout;
    for (const auto& [node, peer] : peers_)
        if (peer.member && peer.report.timeout != Duration{}) shortest = std::min(shortest, peer.report.timeout);
    return shortest;
}

// The links of a node that returns come back one by one, and no healthy node may make way for it meanwhile. An outage
// counts when it takes links out of the reports.
void Heartbeats::follow_reach(Instant now) {
    std::size_t members = 1, lost = 0;
    bool all_good = true;
    for (const auto& [node, peer] : peers_) {
        if (!peer.member) continue;
        ++members;
        lost += peer.link.unusable_since() <= now - config_.timeout / 2 ? 1 : 0;
        all_good &= peer.link.good();
    }
    was_cut_off_ = need_.has_quorum && (lost * 2 > members || (was_cut_off_ && !(all_good && leases_.counted())));
}

void Heartbeats::follow_links(Instant now) {
    // This runs in every round. The links of a node that stutters prove themselves to some members and not to others.
    if (followed_at_ != Instant{} && now - followed_at_ >= silence()) {
        was_cut_off_ |= now - followed_at_ >= config_.timeout / 2;
        if (followed_at_ < paused_lately_until_) stutters_until_ = now + config_.timeout;
        paused_lately_until_ = now + config_.timeout;
    }
    followed_at_ = now;
    follow_due_ = kNever;
    follow_reach(now);
    // A node that is left out gets no vote anyway, so it learns nothing of its own way to the device. What it has learned
    // before ends while nobody is quorate, or no part with it would be tried when the server is back.
    const std::vector<NodeId>& best = map_.choice().best;
    const bool refused =
        need_.device == quorum::Need::Device::refuses && best.size() > 1 && leases_.counted() && leases_.members() == best;
    const auto is_at_work = [](const auto& each) { return each.second.at_work(); };
    if (refused || (device_refused_until_ > now && std::ranges::any_of(peers_, is_at_work)))
        device_refused_until_ = now + config_.timeout + config_.rule.device_sync_timeout;
    map_.update({own_report(now), closed(), ring_works_, shortest_timeout(), round(),
                 config_.rule.has_device() || config_.rule.has_witness()},
                peers_, now);
}

// One search serves for all the news of a moment. That moment grows with the cluster, as the search and the news do.
void Heartbeats::follow_links_soon() {
    follow_due_ = followed_at_ + kCoalesce * (1 + static_cast<std::int64_t>(peers_.size()) / kPeersForAPause);
    deadline_ = std::min(deadline_, follow_due_);
}

// The reports keep the links of a node that has fallen silent for half of T. The nodes of its part know better.
bool Heartbeats::is_missed_in_best_part(NodeId node) const {
    const Choice& choice = map_.choice();
    const auto is_good = [this](NodeId peer) { return peers_.contains(peer) && peers_.at(peer).link.good(); };
    if (node == config_.self || is_good(node)) return false;
    bool missed = false;
    for (const NodeId other : choice.best) {
        if (other != config_.self && !is_good(other)) continue;
        if (other != config_.self && peers_.at(other).report.reaches(node)) return false;
        missed |= !std::ranges::binary_search(choice.bad_links, std::pair(std::min(node, other), std::max(node, other)));
    }
    return missed;
}

std::vector<NodeId> Heartbeats::outside(std::span<const NodeId> nodes, Instant now) {
    follow_links(now);
    schedule();
    std::vector<NodeId> found;
    if (!map_.has_lasted(now - round() * kRoundsToAgree)) return found;
    // The report of a node that has stopped outlasts it where its farewell was lost, and no member makes way for that one.
    const auto is_silent = [this](const auto& each) {
        return each.second.in_part && each.second.considered() && !map_.has_lasted(each.second.answered_at);
    };
    if (std::ranges::any_of(peers_, is_silent)) return found;
    const auto is_missed = [this](NodeId node) { return is_missed_in_best_part(node); };
    if (need_.has_quorum && std::ranges::any_of(map_.choice().best, is_missed)) return found;
    // The ring that is forming cannot take a node back that it has given up, so no other member makes way for that one.
    const auto was_given_up = [&](const auto& each) {
        return each.second.in_part && !each.second.considered() && each.second.lost_at > now - config_.timeout;
    };
    if (need_.has_quorum && !leases_.counted() && std::ranges::any_of(peers_, was_given_up)) return found;
    for (const NodeId node : nodes) {
        const auto known = peers_.find(node);
        if (known == peers_.end()) {
            if (map_.chooses() && node != config_.self && !may_hear(node)) found.push_back(node);
            continue;
        }
        if (map_.is_outside(node, known->second)) found.push_back(node);
    }
    return found;
}

bool Heartbeats::answers(NodeId node, Instant now) const {
    const auto found = peers_.find(node);
    if (!map_.chooses() || found == peers_.end()) return false;
    const Peer& peer = found->second;
    return peer.link.good() && !(peer.member && peer.session_since > now - config_.timeout);
}

bool Heartbeats::is_silent_again(const Peer& peer, Instant now) const {
    return now - peer.answered_at >= silence() && peer.answered_at - peer.silence_ended_at < config_.timeout;
}

bool Heartbeats::flaps(NodeId node, Instant now) const {
    const auto found = peers_.find(node);
    if (found == peers_.end() || !found->second.heartbeats) return false;
    return is_silent_again(found->second, now) || now - found->second.repeated_silence_ended_at < silence() * 2;
}

bool Heartbeats::believes(NodeId sender, NodeId given_up) const {
    const auto is_good = [this](NodeId node) { return peers_.contains(node) && peers_.at(node).link.good(); };
    const auto in_part = [this](NodeId node) { return peers_.contains(node) && peers_.at(node).in_part; };
    if (!all_members_report(peers_) || !is_good(given_up)) return true;
    return is_good(sender) && (in_part(sender) || !in_part(given_up));
}

bool Heartbeats::has_to_part(Instant now) const {
    return std::ranges::any_of(peers_, [&](const auto& each) {
        const Peer& peer = each.second;
        if (!need_.has_quorum) return peer.outside_since <= now - config_.timeout / 2;
        // A poor link that the quorum needs leaves the reports after an outage of half of T. It gets the whole T too.
        const Instant unusable = peer.link.unusable_since();
        if (unusable <= now - config_.timeout / 2 && unusable > now - config_.timeout) return false;
        return peer.outside_since <= now - round() * kRoundsToAgree && peer.link.failing() &&
               peer.link.bad_since() <= now - config_.timeout;
    });
}

std::vector<NodeId> Heartbeats::bad_links(Instant now) const {
    std::vector<NodeId> nodes;
    if (!all_members_report(peers_)) return nodes;
    for (const auto& [node, peer] : peers_)
        if (std::max(peer.link.bad_since(), peer.considered_since) <= now - config_.timeout) nodes.push_back(node);
    return nodes;
}

bool Heartbeats::needs_outsiders() const {
    if (!need_.has_quorum || closed() || !map_.chooses()) return false;
    std::vector<NodeId> nodes = leases_.members();
    if (map_.would_be_quorate_in(nodes)) return false;
    for (const auto& [node, peer] : peers_)
        if (!peer.member && peer.link.good() && !peer.report.closed && !peer.report.quorate) nodes.push_back(node);
    return map_.would_be_quorate_in(nodes);
}

std::vector<NodeId> Heartbeats::kept_out_by(Instant now) const {
    const auto outside = std::ranges::find_if(peers_, [&](const auto& each) {
        const auto& [node, peer] = each;
        return !peer.member && peer.report.quorate && peer.report.at + config_.timeout / 2 > now &&
               !merge_policy().may_merge(node);
    });
    if (outside == peers_.end() || leases_.quorate() || closed()) return {};
    std::vector<NodeId> nodes = outside->second.report.reachable;
    nodes.insert(std::ranges::lower_bound(nodes, outside->first), outside->first);
    std::erase_if(nodes, [&](NodeId node) {
        const auto found = peers_.find(node);
        return node == config_.self ||
               (found != peers_.end() && found->second.link.bad_since() > now - config_.timeout / 2);
    });
    return nodes;
}

}  // namespace motet::detector
