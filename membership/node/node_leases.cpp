// Where Totem, the heartbeats, the leases and the synchronisation meet; docs/internals/totem.md has the rules.
#include <algorithm>

#include "libs/base/assert.h"
#include "libs/wire/header.h"
#include "membership/node/node.h"

namespace motet::node {
namespace {

// In a large cluster libknet takes up to two seconds to bring all links back, and the last of them still has to be proved.
constexpr Duration kMergeWaitMax = seconds(3);

// The frames by which a node makes itself known to other rings.
bool introduces(ByteView frame) {
    if (frame.size() < wire::kHeaderSize) return false;
    const auto type = static_cast<wire::FrameType>(frame[wire::kTypeAt]);
    return type == wire::FrameType::join || type == wire::FrameType::merge_detect;
}

// Silence does not tell a node that sends no heartbeats from one whose heartbeats get lost, so each node says what it is.
Bytes marked(ByteView frame) {
    Bytes copy(frame.begin(), frame.end());
    copy[wire::kEncapsulatedAt] = wire::kSendsHeartbeats;
    return copy;
}

}  // namespace

// --- who takes part in heartbeats

void Node::multicast(ByteView frame) {
    if (!introduces(frame)) return transport_.multicast(frame);
    // Corosync nodes would stop their ring for each merge detect, and wait in vain.
    if (!heartbeats_.closed() || totem_.state() != totem::State::operational) transport_.multicast(marked(frame));
}

void Node::unicast(NodeId to, ByteView frame) {
    if (introduces(frame)) return transport_.unicast(to, marked(frame));
    transport_.unicast(to, frame);
}

void Node::note_kind(ByteView frame) {
    if (!introduces(frame)) return;
    if (const auto header = wire::decode_header(frame))
        heartbeats_.takes_part(header->nodeid, header->encapsulated == wire::kSendsHeartbeats);
}

// --- who is in the ring

bool Node::may_merge(NodeId node) {
    const detector::MergePolicy policy = heartbeats_.merge_policy();
    if (!policy.may_merge(node)) return false;
    // A ring that is changing anyway takes all who are ready.
    return !leases_.counted() || !policy.awaits_others(node, std::min(config_.timeout() / 2, kMergeWaitMax), now_);
}

void Node::on_heartbeat(ByteView frame) {
    const auto beat = wire::decode_heartbeat(frame);
    if (!beat || !started()) return;
    if (heartbeats_.proves_rollback(*beat)) return on_rollback(beat->highest_probe);
    if (!heartbeats_.on_heartbeat(*beat, now_)) return;
    const NodeId from = beat->header.nodeid;
    const detector::Peer& peer = heartbeats_.peers().at(from);
    // A node that is joining still names the reason for which it left, and two rings name different parts for a moment.
    const bool is_joining = !peer.member && peer.chooses() && !peer.report.closed;
    if (!peer.considered()) {
        if (may_merge(from)) totem_.invite(from, now_, *this);
    } else if (beat->departure != wire::Departure::none && !is_joining && !heartbeats_.merge_policy().may_merge(from)) {
        totem_.give_up({&from, 1}, now_, *this);  // its last join may have been lost, and the ring would wait for it
    }
}

// Once this node has synchronised, every member knows whether all run Motet, and renews then.
void Node::token_visits(wire::Token& token, std::uint32_t stable) {
    if (sync_.all_motet())
        leases_.token_visits(totem_.members(), sync_.complete(), token.lease, now_);
    else
        token.lease = {};
    if (sync_.complete()) ring_monitor_.token_visits(token, stable, config_.totem.token, now_);
}

// A ring is of no use to a member whose quorum has ended with a lease that it cannot get again.
bool Node::ring_works() const {
    const totem::Config& times = config_.totem;
    if (totem_.state() != totem::State::operational || !leases_.quorate()) return false;
    return ring_monitor_.has_worked(times.token + times.consensus, times.token, now_) && leases_.lacks_lease_of(now_) == 0;
}

bool Node::has_bad_link_but_to(NodeId next) {
    return std::ranges::any_of(heartbeats_.peers(), [next](const auto& each) {
        return each.second.member && each.first != next && !each.second.link.good();
    });
}

// After a boot this node alone waits for a lost node's lease. Were it to boot again and again, the others would wait for
// ever.
bool Node::holds_up_a_quorum() const {
    const Wait own = held_.wait(now_);
    if (totem_.state() != totem::State::operational || own.reason != Wait::For::inherited_lease) return false;
    std::vector<NodeId> quorate;
    Instant others_wait = now_;
    for (const auto& [node, peer] : heartbeats_.peers()) {
        if (!peer.member) continue;
        if (peer.report.quorate) quorate.push_back(node);
        others_wait = std::max(others_wait, peer.report.waits_until);
    }
    return own.until > others_wait + config_.timeout() / 4 && leases_.is_quorum_by_votes(quorate);
}

// Nodes that stutter, or come and go, can keep a ring from forming until the healthy ones have to step aside too.
std::vector<NodeId> Node::in_the_way() const {
    if (!leases_.quorate() || stale_view_.in_vain_for(now_) < config_.timeout()) return {};
    std::vector<NodeId> steady, others;
    for (const NodeId node : totem_.considered()) (heartbeats_.flaps(node, now_) ? others : steady).push_back(node);
    // A node that has just died does not flap, and is no part of a quorum either.
    const detector::Peers& peers = heartbeats_.peers();
    std::erase_if(steady, [&](NodeId node) {
        return peers.contains(node) && peers.at(node).heartbeats && !peers.at(node).link.usable();
    });
    return leases_.may_be_quorum(steady) ? others : std::vector<NodeId>();
}

// A further member that has just gone needs the whole time to be given up.
bool Node::has_formed_in_vain() const {
    const Duration earlier = stale_view_.left_earlier();
    const auto answers = [](const auto& each) { return !each.second.member || each.second.link.good(); };
    const bool all_answer = earlier > Duration{} && std::ranges::all_of(heartbeats_.peers(), answers);
    return stale_view_.in_vain_for(now_) + (all_answer ? earlier : Duration{}) >= config_.timeout() * 3 / 2;
}

// Without these members there would be no quorum, and they have not been silent for T.
std::vector<NodeId> Node::still_needed(std::span<const NodeId> silent) {
    std::vector<NodeId> rest = totem_.considered(), needed;
    std::erase_if(rest, [&](NodeId node) { return std::ranges::contains(silent, node); });
    if (!leases_.quorate() || !heartbeats_.link_map().chooses() || leases_.may_be_quorum(rest)) return {};
    for (const auto& [node, peer] : heartbeats_.peers()) {
        const bool is_heard =
            peer.link.good() || (!peer.in_part && quorum::among(heartbeats_.link_map().choice().heard, node));
        const bool was_lately_there =
            peer.answered_at > now_ - config_.timeout() * 3 / 4 && peer.restarted_at <= now_ - config_.timeout();
        if (peer.member && std::ranges::contains(silent, node) && !is_heard && was_lately_there) needed.push_back(node);
    }
    rest.append_range(needed);
    std::ranges::sort(rest);
    return leases_.may_be_quorum(rest) ? needed : std::vector<NodeId>();
}

// Totem notices silence, but a link that loses most packets can keep it forming rings for ever.
void Node::detect_failures() {
    // Nobody fences a node that the clients still take for a member.
    if (leases_.quorate() && has_formed_in_vain() && totem_.considered().size() > 1) {
        depart(wire::Departure::missing_frames, "no ring has formed since it lost a member");
        return totem_.step_aside(now_, *this);
    }
    if (const std::vector<NodeId> nodes = in_the_way(); !nodes.empty()) return totem_.give_up(nodes, now_, *this);
    if (holds_up_a_quorum()) {
        heartbeats_.stay_alone(held_.wait(now_).until);
        depart(wire::Departure::booted);
        return totem_.step_aside(now_, *this);
    }
    if (heartbeats_.has_to_part(now_))
        if (const std::vector<NodeId> nodes = outside(totem_.considered()); !nodes.empty())
            return totem_.give_up(nodes, now_, *this);
    if (totem_.state() == totem::State::operational && sync_.complete() && leases_.needs_new_ring(now_))
        totem_.start(now_, *this);
}

// Every way out of the ring.
void Node::depart(wire::Departure reason, std::string detail) {
    heartbeats_.depart(reason, now_);
    departure_ = {reason, std::move(detail)};
}

// Back at once, the node would break the others' new ring up before they have counted it, again and again.
void Node::leaves_for_missing_frames() {
    const bool counted = totem_.state() == totem::State::operational && sync_.complete();
    if (!counted && !heartbeats_.closed()) {
        heartbeats_.stay_alone(now_ + config_.timeout());
        // A device's server may choose this node for a moment, before the others have agreed on their ring.
        sick_ = totem_.live_members().size() > 2;
    }
    depart(wire::Departure::missing_frames);
}

void Node::stay_alone(Instant until, wire::Departure reason, std::string detail) {
    heartbeats_.stay_alone(until);
    sick_ = true;
    depart(reason, std::move(detail));
    withdraw(now_);
    if (started()) totem_.step_aside(now_, *this);
}

void Node::isolate(std::string detail, Instant now) {
    MOTET_ASSERT(started() && !isolated());
    now_ = now;
    state_ = Isolated();
    stay_alone(kNever, wire::Departure::late_worker, std::move(detail));
    after_step(now);
}

void Node::end_isolation(Instant now) {
    MOTET_ASSERT(is<Isolated>() && leases_.ringless() && heartbeats_.closed());
    state_ = Withdrawn();
    heartbeats_.stay_alone({});
    heartbeats_.tell_non_members();
    start(now);
}

std::vector<NodeId> Node::outside(std::span<const NodeId> nodes) {
    heartbeats_.on_ring_works(ring_works());
    return heartbeats_.outside(nodes, now_);
}

// A node that nobody reaches is simply gone. Where others still reach it, the links are to blame, and the administrator
// has to learn which.
void Node::note_parting(std::span<const NodeId> considered) {
    const detector::Choice& choice = heartbeats_.link_map().choice();
    std::vector<NodeId> parted;
    for (const auto& [node, peer] : heartbeats_.peers())
        if (peer.considered() && !quorum::among(considered, node) && !peer.in_part && quorum::among(choice.heard, node))
            parted.push_back(node);
    if (parted.empty() || heartbeats_.closed()) return;
    parting_ = choice;
    if (choice.own == choice.best) return;
    left_out_ = considered.size() == 1;
    heartbeats_.depart_from(parted, wire::Departure::bad_links, now_);
    if (told_parting_until_ > now_) return;
    told_parting_until_ = now_ + config_.timeout() / 2;
    departure_ = {wire::Departure::bad_links, "it comes back when its links are good"};
}

void Node::follow_totem() {
    const bool counted = totem_.state() == totem::State::operational && sync_.complete();
    // A ring that merges in vain again and again stands only for moments, too short for a round.
    if (leases_.set_counted(counted) && counted && leases_.quorate()) heartbeats_.tell_non_members();
    if (std::exchange(followed_, totem_.changes()) == totem_.changes()) return;
    const std::vector<NodeId> live = totem_.live_members();
    stale_view_.on_change(live, heartbeats_.peers(), config_.timeout(), now_);
    if (without_leases()) return;
    const std::vector<NodeId> considered = totem_.considered();
    left_out_ &= live.size() == 1;
    note_parting(considered);
    set_members(live, considered);
}

void Node::set_members(std::span<const NodeId> members, std::span<const NodeId> considered) {
    heartbeats_.set_members(members);
    leases_.set_members(members, now_);
    heartbeats_.set_considered(considered, now_);
}

// --- the witness

void Node::ask_witness() {
    std::vector<NodeId> reached = leases_.members();
    std::erase_if(reached, [&](NodeId node) {
        const auto peer = heartbeats_.peers().find(node);
        return peer != heartbeats_.peers().end() && peer->second.heartbeats &&
               (!peer->second.link.usable() || heartbeats_.link_map().is_outside(node, peer->second));
    });
    leases::WitnessClient::Ring ring = held_.ring_for_witness();
    ring.granted_until = leases_.wait(true).until;
    for (const auto& [node, peer] : heartbeats_.peers())
        if (peer.member) ring.granted_until = std::max(ring.granted_until, peer.report.waits_until);
    witness::Request request = witness_.ask(ring, std::move(reached), now_);
    request.signature = transport_.sign(config_.session, request.number);
    transport_.to_witness(witness::encode(request));
}

bool Node::on_witness(ByteView bytes, Instant now) {
    now_ = now;
    const std::optional<witness::Answer> answer = witness::decode_answer(bytes);
    if (answer && leases_.witness().is_ahead(*answer) &&
        answer->signature == transport_.sign(config_.session, answer->highest))
        on_rollback(answer->highest);
    const auto outcome =
        answer ? witness_.on_answer(*answer, held_.ring_for_witness(), now) : leases::WitnessClient::Outcome();
    if (outcome.new_ring) totem_.start(now, *this);
    after_step(now);
    return outcome.chosen;
}

// --- the quorum worker

bool Node::without_leases() const { return is<Starting>() ? std::get<Starting>(state_).withdrawn : !is<Member>(); }

void Node::withdraw(Instant now) {
    now_ = now;
    if (is<Starting>()) state_ = Starting{.withdrawn = true};
    if (is<Member>()) state_ = Withdrawn();
    leases_.drop_witness();
    set_members({}, {});
}

void Node::lease_table(const wire::LeaseTable& leases) {
    Service* const worker = services_[sync::kQuorum];
    if (worker == nullptr) return take_quorum_state({.epoch = leases.epoch});
    wire::LeaseTable table = leases;
    table.outside = gossip_.ring_outside(heartbeats_.peers());
    table.disk_doubted_since = under_sbd_ ? disk_doubted_since_ : 0;
    table.stopped_in = config_.stopped_in;
    table.bad_links = heartbeats_.kept_out_by(now_);
    // The device's server chooses this node if a member of the chosen part has lost the device, and does not know that yet.
    // Quorate alone, it would fence the healthy nodes with which it is about to form a ring.
    left_out_ &= heartbeats_.link_map().choice().best != std::vector{config_.totem.self};
    if (left_out_) table.device = wire::LeaseTable::Device::not_yet;
    if (heartbeats_.closed() && sick_) table.device = wire::LeaseTable::Device::withheld;
    worker->lease_table(table);
}

// As long as its queries are answered, sbd learns of a lost quorum only from Pacemaker. That needs the disk, so on a node
// that has lost its disk with its quorum, the reset would come after the others have assumed it.
void Node::doubt_disk() {
    disk_doubted_since_ = totem_.ring().seq;
    disk_doubted_at_ = now_;
    if (under_sbd_) leases_.publish(now_, false);
}

void Node::set_under_sbd(bool is, Instant now) {
    if (std::exchange(under_sbd_, is) == is || disk_doubted_since_ == 0) return;
    now_ = now;
    leases_.publish(now, false);
}

void Node::on_disk_written(Instant now) {
    now_ = now;
    disk_doubted_since_ = 0;
    if (under_sbd_) leases_.publish(now, false);
}

void Node::take_quorum_state(const wire::QuorumState& state) {
    if (leases_.on_quorum_state(state)) heartbeats_.tell_non_members();
}

void Node::on_quorum_state(const wire::QuorumState& state, Instant now) {
    now_ = now;
    if (state.stalled && !heartbeats_.closed() && !without_leases())
        stay_alone(now + config_.stay_alone, wire::Departure::stalled,
                   "it stays alone for " + std::to_string(config_.stay_alone.ms()) +
                       " ms, so that the resources on this node stop");
    const bool was_quorate = leases_.quorate();
    take_quorum_state(state);
    if (was_quorate && !leases_.quorate()) doubt_disk();
    witness_.ask_soon(now);
    after_step(now);
}

}  // namespace motet::node
