// The count: who is here, how many votes that takes, and whether it is enough.
#include "workers/quorum/core/votes.h"

#include <algorithm>
#include <utility>

namespace motet::quorum {

namespace wire_vq = wire::votequorum;

Votes::Votes(const Settings& settings) : settings_(settings) {
    Voter own;
    own.id = settings.self;
    own.state = NodeState::member;
    own.flags = wire_vq::kFirst;
    voters_.push_back(own);
    low_ = high_ = settings.self;
    adopt_settings(settings);
    last_man_ = settings.last_man_standing;
    if (waits_for_all()) set_wait(true);
    const Calculated first = calculate(false, 0);
    quorum_ = first.quorum;
}

void Votes::adopt_settings(const Settings& settings) {
    settings_ = settings;
    Voter& own = us();
    own.votes = settings.votes;
    own.expected_votes = settings.expected_votes;
    // The highest ever seen; a cluster that has grown since expects more.
    if (settings.expected_votes_tracking) own.expected_votes = std::max(own.expected_votes, settings.stored_expected_votes);
    tracked_ = std::max(tracked_, settings.stored_expected_votes);
    floor_ = settings.expected_votes;
    device_votes_ = settings.device.configured ? settings.device.votes : device_votes_;
}

std::size_t Votes::us_index() const {
    for (std::size_t i = 0; i < voters_.size(); ++i)
        if (voters_[i].id == settings_.self) return i;
    return 0;
}

Voter* Votes::find(NodeId id) {
    for (Voter& v : voters_)
        if (v.id == id) return &v;
    return nullptr;
}

// Corosync's order, which clients see: before the first greater id, else before the last entry. Ids compare signed.
Voter& Votes::insert(NodeId id) {
    if (voters_.size() >= kVotersMax) {
        const auto dead = std::find_if(voters_.begin(), voters_.end(), [&](const Voter& v) {
            return v.state != NodeState::member && v.id != settings_.self;
        });
        if (dead != voters_.end()) voters_.erase(dead);
    }
    const auto greater = [id](const Voter& v) { return static_cast<std::int32_t>(id) < static_cast<std::int32_t>(v.id); };
    auto at = std::find_if(voters_.begin(), voters_.end(), greater);
    if (at == voters_.end()) --at;
    Voter fresh;
    fresh.id = id;
    return *voters_.insert(at, fresh);
}

std::uint32_t Votes::member_count() const {
    return static_cast<std::uint32_t>(
        std::count_if(voters_.begin(), voters_.end(), [](const Voter& v) { return v.state == NodeState::member; }));
}

namespace {
// What peers claim is bounded before it is added up: no claim may make many votes few.
std::uint32_t bounded(std::uint32_t votes) { return std::min(votes, Votes::kExpectedMax); }
}  // namespace

std::uint32_t Votes::member_votes() const {
    std::uint32_t total = 0;
    for (const Voter& v : voters_)
        if (v.state == NodeState::member) total += bounded(v.votes);
    return total;
}

std::uint32_t Votes::total_votes() const {
    return member_votes() + witness_votes() + ((us().flags & wire_vq::kQdeviceCastVote) != 0 ? bounded(device_votes_) : 0);
}

std::uint32_t Votes::node_votes_needed() const {
    const std::uint32_t needed = counting() ? counted_.quorum : quorum_;
    const std::uint32_t device = (us().flags & wire_vq::kQdeviceCastVote) != 0 ? device_votes_ : 0;
    return needed > device ? needed - device : 1;
}

NodeId Votes::tie_breaker() const {
    const Counted counted = counting() ? counted_ : now();
    if (!settings_.breaks_ties() || (counted.quorum - 1) * 2 != counted.expected_votes) return 0;
    const NodeId node = preferred(counted.low, counted.high);
    return std::ranges::count(settled_, node) != 0 ? node : 0;
}

// `max_expected` other than 0 takes the place of the highest expected votes.
Votes::Calculated Votes::calculate(bool decrease, std::uint32_t max_expected) const {
    if (settings_.allow_downscale && decrease && max_expected != 0) max_expected = std::max(floor_, max_expected);
    std::uint32_t nodes = member_count(), highest = 0;
    for (const Voter& v : voters_)
        if (v.state == NodeState::member) highest = std::max(highest, v.expected_votes);
    const std::uint32_t total = total_votes();
    if ((us().flags & wire_vq::kQdeviceCastVote) != 0) ++nodes;
    if (max_expected != 0) highest = max_expected;
    highest = std::min(highest, UINT32_MAX / 2);
    auto quorum = static_cast<std::uint32_t>(Settings::majority_of(std::max(highest, total)));
    if (!decrease) quorum = std::max(quorum_, quorum);
    if (settings_.two_node && nodes <= 2) quorum = 1;
    return {quorum, total};
}

void Votes::recalculate(bool decrease, bool by_current, Effects& out) {
    const std::uint32_t present = member_votes() + bounded(device_votes_);
    const std::uint32_t count = by_current ? member_count() + (device_votes_ != 0 ? 1 : 0) : 0;
    if (present > us().expected_votes) {
        us().expected_votes = present;
        out.expected_votes_changed(present);
    }
    if (settings_.expected_votes_tracking && us().expected_votes > tracked_) {
        tracked_ = us().expected_votes;
        out.store_expected_votes(tracked_);
    }
    quorum_ = calculate(decrease, count).quorum;
    if (count != 0) {
        for (Voter& v : voters_)
            if (v.state == NodeState::member) v.expected_votes = count;
    }
    take_decision(out);
}

void Votes::set_wait(bool on) {
    wait_status_ = on;
    if (on)
        us().flags |= wire_vq::kWaitForAll;
    else
        us().flags &= ~wire_vq::kWaitForAll;
}

void Votes::set_quorate(bool on) {
    quorate_ = on;
    us().flags = (us().flags & ~wire_vq::kQuorate) | (on ? wire_vq::kQuorate : 0);
}

void Votes::take_decision(Effects& out) {
    const Decision decision = by_members();
    const bool ok = decision.quorate() && !withheld_, changed = ok != quorate_;
    set_quorate(ok);
    if (!ok && !incomplete()) tie_allowed_ = false;   // who has lost quorum does not get it back by a tie, whatever is reloaded
    if (decision.why == Reason::waits_for_all) return;
    if (waiting_for_all()) set_wait(false);
    if (decision.why == Reason::enough_votes) {
        low_ = high_ = settings_.self;
        for (const Voter& v : voters_) {
            if (v.state != NodeState::member) continue;
            low_ = std::min(low_, v.id);
            high_ = std::max(high_, v.id);
        }
    }
    if (waits_for_all() && !incomplete()) set_wait(!ok);
    MOTET_ASSERT(!(quorate_ && waiting_for_all()));
    if (!changed || counting()) return;   // a count during a synchronisation is incomplete: activate() tells the result
    note_decision(out);
    if (ring_ != RingId{}) {
        published_ = quorate_;
        out.decided();
    }
}

void Votes::note_decision(Effects& out) const {
    const std::uint32_t total = total_votes();
    const char* why = withheld_ ? ", but too few under another node's file" : quorate_ && member_votes() < quorum_ && witness_votes() != 0 ? ", with that of the witness"
                      : !quorate_ || total >= quorum_ ? "" : device_master_wins() ? ", because the master's device votes for this part" : ", by the tie breaker";
    out.note_quorum(quorate_, std::to_string(total) + " of " + std::to_string(us().expected_votes) + " votes present, " + std::to_string(quorum_) + " needed" + why);
}

void Votes::lose_ring() {
    if (!counting() && quorate_ && members_.size() == 1) return;   // no other node has seen it go, or can have gained by that
    if (counting()) back_to(counted_);
    set_quorate(false);
    published_ = tie_allowed_ = false;
    if (waits_for_all()) set_wait(true);
    counted_ = now();
}

void Votes::assign(NodeId node, std::uint32_t votes) {
    if (Voter* voter = find(node)) voter->votes = votes;
}

void Votes::withhold(bool on, Effects& out) {
    withheld_ = on;
    if (!counting()) recalculate(false, false, out);
}

void Votes::beside_last_man(bool on) {
    if (std::exchange(beside_last_man_, on) != on && !settings_.wait_for_all) set_wait(on && !quorate_);
}

void Votes::repeat(Effects& out) {
    catching_up_ = true;
    send_own(out);
    send_device(out);
}

bool Votes::device_master_wins() const {
    if (!settings_.device.configured) return false;
    constexpr std::uint32_t kBoth = wire_vq::kQdeviceMasterWins | wire_vq::kQdeviceCastVote;
    if ((us().flags & wire_vq::kQdeviceMasterWins) == 0) return false;
    return std::any_of(voters_.begin(), voters_.end(),
                       [](const Voter& v) { return v.state == NodeState::member && (v.flags & kBoth) == kBoth; });
}

std::optional<VoteInfo> Votes::info(NodeId node) const {
    const Voter* voter = find(node == 0 ? settings_.self : node);
    if (voter == nullptr) return std::nullopt;
    VoteInfo info;
    info.node = *voter;
    for (const Voter& v : voters_)
        if (v.state == NodeState::member) info.highest_expected = std::max(info.highest_expected, v.expected_votes);
    info.total_votes = total_votes();
    info.quorum = quorum_;
    info.device_votes = device_votes_;
    info.device_name = device_name_;
    // Corosync's interface has one place for a voter that is no node. pcs reads it to tell whether a node may stop.
    if (settings_.witness) {
        info.device_votes = 1;
        info.device_name = "Witness";
        info.node.flags |= wire_vq::kQdeviceRegistered | (witness_grants_ ? wire_vq::kQdeviceAlive | wire_vq::kQdeviceCastVote : 0);
    }
    return info;
}

}  // namespace motet::quorum
