// One ring after the other, and what nodes tell each other about their votes.
#include <algorithm>

#include "workers/quorum/core/votes.h"

namespace motet::quorum {

namespace wire_vq = wire::votequorum;

void Votes::init(RingId ring, std::span<const NodeId> members, std::span<const NodeId> continuing) {
    if (counting())
        back_to(counted_);
    else
        counted_ = now();
    catching_up_ = false;
    claimed_ = {};
    // In its first ring, too, a node says that it is new: one that came back within one change is counted again.
    if (members.size() > 1 && phase_ != Phase::ringless) us().flags &= ~wire_vq::kFirst;
    phase_ = Phase::begun;
    const auto among = [](std::span<const NodeId> nodes, NodeId id) {
        return std::find(nodes.begin(), nodes.end(), id) != nodes.end();
    };
    bool somebody_left = false;
    for (const NodeId id : members_) {
        if (among(members, id)) continue;
        if (Voter* voter = find(id)) {
            voter->state = NodeState::dead;
            somebody_left = true;
        }
    }
    // A ring that was given up before its votes were counted decided nothing: the one before it is what we come from.
    std::erase_if(continuing_, [&](NodeId id) { return !among(continuing, id); });
    tie_allowed_ = quorate_ && uncounted_.empty() && std::all_of(members.begin(), members.end(), [&](NodeId id) { return among(continuing_, id); });
    if (quorate_ && !settled_.empty() && !lowered_quorum_goes_on()) {
        set_quorate(false);
        if (waits_for_all()) set_wait(true);
    }
    if (last_man_) {
        const bool enough = members.size() >= quorum_;
        const bool tie = members.size() <= quorum_ && settings_.breaks_ties() && among(members, low_);
        if ((enough && somebody_left) || tie) window_timer_.start(settings_.last_man_standing_window);
    }
    members_.assign(members.begin(), members.end());
    ring_ = ring;
    device_waits_ = false;
    if (!settings_.device.configured) {
        us().flags &= ~wire_vq::kQdeviceCastVote;   // no ring waits for a device that the file lacks, so its last vote ends here
    } else if (device_registered() && (us().flags & wire_vq::kQdeviceAlive) != 0) {
        device_timer_.stop();   // it hears of the ring in process(), which may be a lease away
        device_waits_ = true;
    }
}

void Votes::back_to(const Counted& counted) {
    set_quorate(counted.quorate);
    quorum_ = counted.quorum;
    low_ = counted.low;
    high_ = counted.high;
    us().expected_votes = counted.expected_votes;
    set_wait(counted.wait_status);
}

bool Votes::process(Effects& out) {
    if (phase_ == Phase::begun) phase_ = Phase::voting;
    if (std::ranges::any_of(members_, [&](NodeId id) { return std::ranges::count(continuing_, id) == 0; }))
        for (const NodeId id : members_)
            if (std::ranges::count(uncounted_, id) == 0 && uncounted_.size() < kNodesMax) uncounted_.push_back(id);
    if (device_waits_) device_timer_.start(settings_.device.sync_timeout);
    send_own(out);
    send_device(out);
    if (!device_name_.empty()) send_reg(true, device_name_, out);
    // One on its way may have been lost with the ring before; a second copy does nothing.
    if (!registering_.empty() && registering_ != device_name_) send_reg(true, registering_, out);
    out.nodes_changed();
    return !device_waits_;
}

void Votes::activate(Effects& out) {
    phase_ = Phase::ending;
    // What the incomplete counts made of wait_for_all is counted again; what a peer taught stays.
    if (counted_.wait_status && !claimed_.all_seen) set_wait(true);
    recalculate(agree_on_expected(), false, out);
    phase_ = Phase::counted;
    MOTET_ASSERT(!quorate_ || !withheld_);
    settled_ = continuing_ = members_;
    uncounted_.clear();
    if (published_ != quorate_) note_decision(out);
    published_ = quorate_;
    out.decided();
}

// Members may come with different expectations: one was restarted, one was away when they were lowered. All have heard the same words
// in this synchronisation, so all choose the same number. Those who are quorate know best; of several the highest is safe.
// With expected_votes_tracking each node goes by what it remembers. False: nothing was chosen.
bool Votes::agree_on_expected() {
    const std::uint32_t agreed = std::min(claimed_.quorate != 0 ? claimed_.quorate : claimed_.any, kExpectedMax);
    if (agreed == 0 || settings_.expected_votes_tracking) return false;
    for (Voter& v : voters_)
        if (v.state == NodeState::member) v.expected_votes = agreed;
    return true;
}

void Votes::send_own(Effects& out) {
    Bytes bytes;
    wire_vq::encode_nodeinfo({settings_.self, us().votes, us().expected_votes, us().flags}, bytes);
    out.send(bytes);
}

void Votes::send_device(Effects& out) {
    Bytes bytes;
    wire_vq::encode_nodeinfo({0, device_votes_, 0, 0}, bytes);
    out.send(bytes);
}

void Votes::send_reg(bool registering, std::string_view name, Effects& out) {
    Bytes bytes;
    wire_vq::encode_qdevice_reg({registering ? 1u : 0u, name}, bytes);
    out.send(bytes);
}

void Votes::send_reconfigure(wire_vq::Parameter what, NodeId node, std::uint32_t value, Effects& out) {
    Bytes bytes;
    wire_vq::encode_reconfigure({node, value, static_cast<std::uint8_t>(what)}, bytes);
    out.send(bytes);
}

bool Votes::message(NodeId from, ByteView body, bool foreign_order, Effects& out, const VotingRule* instead) {
    const auto header = wire::decode_service_header(body, foreign_order);
    if (!header) return false;
    switch (static_cast<wire_vq::Function>(header->function())) {
        case wire_vq::Function::nodeinfo:
            if (const auto info = wire_vq::decode_nodeinfo(body, foreign_order)) {
                if (info->nodeid != 0 && info->nodeid != from) return false;
                if (info->nodeid == 0 && find(from) == nullptr) return false;
                if (info->nodeid != 0) on_nodeinfo(from, *info, instead, out);
                else if (instead == nullptr) on_device_votes(from, info->votes, out);
                return true;
            }
            return false;
        case wire_vq::Function::reconfigure:
            if (const auto change = wire_vq::decode_reconfigure(body, foreign_order)) {
                on_reconfigure(from, *change, out);
                return true;
            }
            return false;
        case wire_vq::Function::qdevice_reg:
            if (const auto reg = wire_vq::decode_qdevice_reg(body, foreign_order)) {
                on_device_reg(from, *reg, out);
                return true;
            }
            return false;
        case wire_vq::Function::qdevice_reconfigure:
            if (const auto change = wire_vq::decode_qdevice_reconfigure(body, foreign_order)) {
                on_device_renamed(*change);
                return true;
            }
            return false;
        case wire_vq::Function::extra_info: return wire_vq::decode_extra_info(body, foreign_order).operator bool();
    }
    return false;
}

void Votes::on_nodeinfo(NodeId from, wire_vq::NodeInfo info, const VotingRule* instead, Effects& out) {
    if (instead != nullptr) {
        if (const VotingRule::Node* listed = instead->find(from)) info.votes = listed->votes;
        info.expected_votes = us().expected_votes;
    }
    Voter* voter = find(from);
    const bool fresh = voter == nullptr;
    if (fresh) voter = &insert(from);
    const Voter before = *voter;
    if (incomplete() && !claimed_.by_hand && instead == nullptr) {
        claimed_.any = std::max(claimed_.any, info.expected_votes);
        if ((info.flags & wire_vq::kQuorate) != 0) claimed_.quorate = std::max(claimed_.quorate, info.expected_votes);
    }
    if (info.votes != 1) last_man_ = false;  // last_man_standing counts nodes, not votes
    // An own message may have waited for a ring, and must not bring back a vote that the device has withdrawn since.
    voter->flags = from == settings_.self ? (info.flags & ~kDeviceFlags) | (before.flags & kDeviceFlags) : info.flags;
    voter->votes = info.votes;
    voter->state = NodeState::member;
    bool decrease = false, by_current = false;
    if ((info.flags & wire_vq::kLeaving) != 0) {
        voter->state = NodeState::leaving;
        decrease = by_current = true;
    }
    if (!quorate_ && (info.flags & wire_vq::kQuorate) != 0) {
        decrease = true;
        us().expected_votes = info.expected_votes;
    }
    const bool word_counts = (info.flags & wire_vq::kQuorate) != 0 || settings_.expected_votes_tracking;
    voter->expected_votes = word_counts ? info.expected_votes : us().expected_votes;
    if (fresh || from == settings_.self || (info.flags & wire_vq::kFirst) != 0 || *voter != before)
        recalculate(decrease, by_current, out);
    // A peer that is quorate and waits for nobody has seen all, or one who had. Not one that says good-bye with it.
    constexpr std::uint32_t kWord = wire_vq::kQuorate | wire_vq::kWaitForAll | wire_vq::kLeaving;
    if (waits_for_all() && (info.flags & kWord) == wire_vq::kQuorate) {
        set_wait(false);
        if (from != settings_.self) claimed_.all_seen = true;
        if (catching_up_ && !counting()) recalculate(false, false, out);
    }
}

void Votes::on_device_votes(NodeId from, std::uint32_t votes, Effects& out) {
    const std::uint32_t before = device_votes_;
    const bool theirs = !quorate_ && (find(from)->flags & wire_vq::kQuorate) != 0;
    device_votes_ = theirs ? votes : std::max(device_votes_, votes);
    if (before != device_votes_) recalculate(false, false, out);
}

void Votes::on_reconfigure(NodeId from, const wire_vq::Reconfigure& change, Effects& out) {
    switch (static_cast<wire_vq::Parameter>(change.parameter)) {
        case wire_vq::Parameter::expected_votes:
            if (change.value != 0) {
                for (Voter& v : voters_)
                    if (v.state == NodeState::member) v.expected_votes = change.value;
            }
            out.expected_votes_changed(us().expected_votes);
            floor_ = change.value;
            if (incomplete() && change.value != 0) claimed_ = {change.value, change.value, true, claimed_.all_seen};
            if (settings_.expected_votes_tracking) us().expected_votes = std::max(us().expected_votes, tracked_);
            recalculate(true, false, out);
            break;
        case wire_vq::Parameter::node_votes:
            if (Voter* voter = find(change.nodeid)) {
                voter->votes = change.value;
                if (change.value != 1) last_man_ = false;
                recalculate(true, false, out);
            }
            break;
        case wire_vq::Parameter::cancel_wait_for_all:
            set_wait(false);
            recalculate(false, false, out);
            break;
        case wire_vq::Parameter::last_man_window: on_last_man_window(from, change, out); break;
    }
}

// Each node has a clock of its own. The first whose window is over says so, and all lower their expectation at the same point of the order.
void Votes::on_last_man_window(NodeId from, const wire_vq::Reconfigure& change, Effects& out) {
    const bool of_this_ring = change.nodeid == ring_.rep && change.value == static_cast<std::uint32_t>(ring_.seq);
    if (of_this_ring && quorate_ && last_man_ && !counting())
        recalculate(true, true, out);
    else if (from == settings_.self)
        window_timer_.start(settings_.last_man_standing_window);   // the ring has changed on the way
}

Instant Votes::deadline() const { return std::min(device_timer_.deadline(), window_timer_.deadline()); }

void Votes::on_time(Instant now, bool all_motet, Effects& out) {
    if (window_timer_.fires(now) && quorate_ && last_man_) {
        if (counting())
            window_timer_.start(settings_.last_man_standing_window);
        else if (all_motet)
            send_reconfigure(wire_vq::Parameter::last_man_window, ring_.rep, static_cast<std::uint32_t>(ring_.seq), out);
        else
            recalculate(true, true, out);
    }
    if (device_timer_.fires(now)) device_silent(out);
}

Refusal Votes::set_expected(std::uint32_t votes, Effects& out) {
    const Calculated would = calculate(true, votes);
    if (votes < would.total || votes > kExpectedMax) return Refusal::invalid_param;
    if (quorate_ && would.quorum > would.total) return Refusal::invalid_param;
    send_reconfigure(wire_vq::Parameter::expected_votes, settings_.self, votes, out);
    return Refusal::ok;
}

Refusal Votes::set_votes(NodeId node, std::uint32_t votes, Effects& out) {
    if (node == 0) node = settings_.self;
    Voter* voter = find(node);
    if (voter == nullptr) return Refusal::name_not_found;
    const std::uint32_t before = voter->votes;
    voter->votes = votes;
    const Calculated would = calculate(true, 0);
    voter->votes = before;
    if (votes > kExpectedMax || would.quorum < would.total / 2 || would.quorum > would.total) return Refusal::invalid_param;
    send_reconfigure(wire_vq::Parameter::node_votes, node, votes, out);
    return Refusal::ok;
}

void Votes::cancel_wait_for_all(Effects& out) { send_reconfigure(wire_vq::Parameter::cancel_wait_for_all, 0, 0, out); }

void Votes::reconfigure(const Settings& settings, Effects& out) {
    const std::uint32_t votes = us().votes, expected = us().expected_votes;
    Settings wanted = settings;
    // What Corosync reads at start only.
    wanted.last_man_standing = settings_.last_man_standing;
    wanted.last_man_standing_window = settings_.last_man_standing_window;
    wanted.auto_tie_breaker = settings_.auto_tie_breaker;
    wanted.tie_breaker = settings_.tie_breaker;
    wanted.tie_breaker_nodes = settings_.tie_breaker_nodes;
    wanted.allow_downscale = settings_.allow_downscale;
    wanted.expected_votes_tracking = settings_.expected_votes_tracking;
    wanted.stored_expected_votes = tracked_;
    const bool waited = waits_for_all();
    // Votes of a device that this file never named were learned from other nodes; they stay while one of those has the device.
    const bool registered = std::any_of(voters_.begin(), voters_.end(), [](const Voter& v) { return (v.flags & wire_vq::kQdeviceRegistered) != 0; });
    if (!wanted.device.configured && (settings_.device.configured || !registered)) device_votes_ = 0;
    adopt_settings(wanted);
    if (!waited && waits_for_all()) set_wait(!quorate_);
    if (waited && !waits_for_all()) set_wait(false);
    send_own(out);
    send_device(out);
    if (us().votes != votes) send_reconfigure(wire_vq::Parameter::node_votes, settings_.self, us().votes, out);
    if (us().expected_votes != expected)
        send_reconfigure(wire_vq::Parameter::expected_votes, settings_.self, us().expected_votes, out);
}

void Votes::stored(std::uint32_t votes) {
    if (!settings_.expected_votes_tracking || votes <= tracked_) return;
    settings_.stored_expected_votes = tracked_ = votes;
    if (phase_ == Phase::ringless) us().expected_votes = std::max(votes, us().expected_votes);
}

void Votes::leave(Effects& out) {
    if (!settings_.allow_downscale) return;
    us().flags |= wire_vq::kLeaving;
    send_own(out);
}

}  // namespace motet::quorum
