#include "workers/quorum/core/voting.h"

#include <tuple>
#include <utility>

namespace motet::quorum {
namespace {

namespace wire_vq = wire::votequorum;

void send_reconfigure(wire_vq::Parameter what, NodeId node, std::uint32_t value, Effects& out) {
    Bytes bytes;
    wire_vq::encode_reconfigure({node, value, static_cast<std::uint8_t>(what)}, bytes);
    out.send(bytes);
}

Standing standing_of(bool quorate, bool excused) {
    return quorate ? Standing::quorate : excused ? Standing::excused : Standing::waiting;
}

}  // namespace

Voting::Voting(NodeId self, const Rule& rule) : rule_(rule), last_{{self}} {
    adopt_rule();
    last_.needed = rule.threshold(std::max(last_.expected(), total_votes())).votes;
    if (rule.provider == Provider::none) last_.reason = Reason::none;
}

void Voting::adopt_rule() {
    Voter& own = last_.voters.own();
    const Rule::Node* const listed = rule_.find(own.id);
    own.votes = listed != nullptr ? listed->votes : rule_.unlisted_votes;
    own.expected_votes = std::max(rule_.expected_votes, last_.tracked);
    last_.floor = rule_.expected_votes;
    if (rule_.has_device()) last_.voters.device_votes = rule_.device_votes;
}

// --- one ring after the other

void Voting::init(RingId ring, NodeSpan members, NodeSpan continuing) {
    // In its first ring, too, a node says that it is new: one that came back within one change is counted again.
    if (members.size() > 1 && ring_ != RingId{}) life_ &= ~wire_vq::kFirst;
    const auto has_left = [&](NodeId id) { return !among(members, id) && voters().find(id) != nullptr; };
    const bool fewer = members.size() >= last_.needed && std::ranges::any_of(this->members(), has_left);
    const bool tie = members.size() <= last_.needed && rule_.breaks_ties() && among(members, last_.lowest);
    if (last_man_stands(rule_, last_.voters) && (fewer || tie)) window_.start(rule_.last_man_standing_window);

    std::erase_if(continuing_, [&](NodeId id) { return !among(continuing, id); });
    const bool together =
        quorate() && uncounted_.empty() && std::ranges::all_of(members, [&](NodeId id) { return among(continuing_, id); });
    const bool keeps = quorate() && keeps_quorum(together);
    if (quorate() && !keeps) quorate_ring_ = 0;
    Tally tally{
        last_.voters, {members.begin(), members.end()}, Occasion::ring, standing_of(keeps, last_.excused), together};
    for (Voter& voter : tally.voters.all)
        if (voter.id != tally.voters.self && !among(continuing_, voter.id)) voter.state = NodeState::dead;
    if (!rule_.has_votes())
        for (const NodeId id : members) tally.voters.entry(id) = {id, NodeState::member, 1, rule_.expected_votes};
    tally_ = std::move(tally);
    ring_ = ring;
    repeated_ = false;

    // No ring waits for a device that the file lacks, so its last vote ends here.
    if (!rule_.has_device()) local_.device_flags &= ~wire_vq::kQdeviceCastVote;
    device_.awaited = rule_.has_device() && local_.has(wire_vq::kQdeviceAlive);
    if (device_.awaited) device_.timer.stop();  // it hears of the ring in process(), which may be a lease away
}

bool Voting::process(Effects& out) {
    if (std::ranges::any_of(members(), [&](NodeId id) { return !among(continuing_, id); }))
        for (const NodeId id : members())
            if (!among(uncounted_, id) && uncounted_.size() < kNodesMax) uncounted_.push_back(id);
    if (tally_) tally_->named_ring = std::exchange(quorate_ring_, 0);
    if (device_.awaited) device_.timer.start(rule_.device_sync_timeout);
    send_own(out);
    send_device(out);
    send_registrations(out);
    out.nodes_changed();
    return !device_.awaited;
}

void Voting::stopped_in(std::uint64_t ring_seq) {
    if (ring_ == RingId{} && ring_seq != 0 && rule_.tie_breaker != 0) quorate_ring_ = ring_seq;
}

void Voting::allow_tie(NodeId preferred) {
    if (!tally_) return;
    tally_->may_tie = true;
    if (last_.preferred == 0 && preferred != 0) last_.preferred = last_.lowest = last_.highest = preferred;
}

void Voting::activate(Effects& out) {
    const std::optional<Tally> tally = std::exchange(tally_, std::nullopt);
    if (!tally) return;
    continuing_ = tally->members;
    uncounted_.clear();
    conclude(*tally, out);
}

void Voting::lose_ring() {
    if (!tally_ && quorate() && members().size() == 1) return;  // no other node has seen it go, or can have gained by that
    last_.reason = Reason::no_ring;
    quorate_ring_ = 0;  // Membership may vote in the next ring without this worker.
    last_.may_tie = last_.excused = last_.inquorate_not_waiting = false;
    if (tally_) tally_->standing = Standing::waiting, tally_->may_tie = false;
}

// --- counting

Tally Voting::next_event() const {
    const Occasion occasion = repeated_ ? Occasion::recent_change : Occasion::change;
    Tally event{last_.voters, last_.members, occasion, standing_of(quorate(), last_.excused), last_.may_tie};
    event.not_waiting.inquorate = last_.inquorate_not_waiting;
    event.named_ring = quorate_ring_;
    return event;
}

// In a synchronisation the word is kept for its end. Otherwise it is counted at once, if `say` finds it news.
template <class Say>
void Voting::hear(Effects& out, Say say) {
    std::optional<Tally> event;
    Tally& tally = tally_ ? *tally_ : event.emplace(next_event());
    if (ring_ == RingId{} || !say(tally)) return;
    if (tally.expect_those_present()) out.expected_votes_changed(tally.voters.own().expected_votes);
    if (event) conclude(*event, out);
}

void Voting::recount(Effects& out) {
    hear(out, [](const Tally&) { return true; });
}

void Voting::conclude(const Tally& tally, Effects& out) {
    const Count before = std::exchange(last_, count(rule_, last_, tally, local_));
    const bool no_member_quorate = last_.reason == Reason::too_few_votes || last_.reason == Reason::tie_lost;
    const bool of_ring = tally.occasion == Occasion::ring;
    const bool same_votes = last_.expected() == before.expected() && (of_ring || !tally.expectations.may_need_fewer);
    quorate_ring_ = quorate() ? ring_.seq : no_member_quorate && same_votes ? tally.named_ring : 0;
    if (last_.tracked != before.tracked) out.store_expected_votes(last_.tracked);
    if (of_ring || quorate() != before.quorate()) out.decided();
}

void Voting::bind(bool overruled, bool beside_last_man, Effects& out) {
    // The ring in which such a file is met for the first time does not wait for it.
    if (tally_ && tally_->standing == Standing::waiting && !rule_.wait_for_all && !local_.beside_last_man)
        tally_->standing = Standing::excused;
    local_.beside_last_man = beside_last_man;
    if (std::exchange(local_.overruled, overruled) != overruled) recount(out);
}

bool Voting::waiting_for_all() const {
    return (rule_.wait_for_all || local_.beside_last_man) &&
           (tally_ ? tally_->standing == Standing::waiting && !tally_->not_waiting.quorate : !quorate() && !last_.excused);
}

Need Voting::need() const {
    if (rule_.provider == Provider::none) return {.threshold = {}, .has_quorum = true};
    Need need{threshold()};
    const std::uint64_t last_ring = tally_ && tally_->named_ring != 0 ? tally_->named_ring : quorate_ring_;
    if (last_ring == 0) need.threshold.tie_breaker = 0;
    if (rule_.breaks_ties()) need.tie_ring = static_cast<std::uint32_t>(last_ring);
    if (rule_.has_witness()) need.arbiter_votes = 1;
    // Nobody waits for a witness.
    if (waiting_for_all())
        need = {{std::max({last_.expected(), last_.floor, need.arbiter_votes + 1}) - need.arbiter_votes}};
    need.has_quorum = quorate();
    if (rule_.has_witness() || !local_.has(wire_vq::kQdeviceAlive)) return need;

    need.arbiter_votes = std::min(voters().device_votes, kVotesMax);
    if (local_.device_casts())
        need.device = Need::Device::votes;
    else if (!counting() && (quorate() || last_.reason == Reason::no_arbiter_vote))
        need.device = Need::Device::refuses;
    return need;
}

// --- messages

// Corosync's flags speak of the members that have been heard so far.
std::uint32_t Voting::flags() const {
    bool is_quorate = tally_ ? tally_->standing == Standing::quorate : quorate(), waits = waiting_for_all();
    if (tally_ && tally_->expectations.by_any != 0) {
        const Reason so_far = count(rule_, last_, *tally_, local_).reason;
        is_quorate = so_far == Reason::none;
        waits = waits && (so_far == Reason::waits_for_all || so_far == Reason::other_file);
    }
    return life_ | local_.device_flags | (is_quorate ? wire_vq::kQuorate : 0) | (waits ? wire_vq::kWaitForAll : 0);
}

void Voting::send_own(Effects& out) const {
    Bytes bytes;
    wire_vq::encode_nodeinfo({voters().self, voters().own().votes, voters().own().expected_votes, flags()}, bytes);
    out.send(bytes);
}

void Voting::send_device(Effects& out) const {
    Bytes bytes;
    wire_vq::encode_nodeinfo({kDeviceVoter, voters().device_votes, 0, 0}, bytes);
    out.send(bytes);
}

void Voting::repeat(Effects& out) {
    repeated_ = true;
    send_own(out);
    send_device(out);
}

bool Voting::message(NodeId from, ByteView body, bool foreign_order, Effects& out, Sender sender) {
    if (const auto info = wire_vq::decode_nodeinfo(body, foreign_order)) {
        if (info->nodeid == kDeviceVoter ? voters().find(from) == nullptr : info->nodeid != from) return false;
        hear(out, [&](Tally& tally) {
            if (info->nodeid == kDeviceVoter) return sender != Sender::other_rule && tally.hear_device(from, info->votes);
            return tally.hear(rule_, *info, sender);
        });
    } else if (const auto change = wire_vq::decode_reconfigure(body, foreign_order)) {
        on_reconfigure(from, *change, out);
    } else if (const auto reg = wire_vq::decode_qdevice_reg(body, foreign_order)) {
        on_device_reg(from, *reg, out);
    } else if (const auto names = wire_vq::decode_qdevice_reconfigure(body, foreign_order)) {
        const bool sound = !names->new_name.empty() && names->new_name.size() < wire_vq::kQdeviceNameSize;
        if (sound && names->old_name == device_.name) device_.name = names->new_name;
    } else {
        return static_cast<bool>(wire_vq::decode_extra_info(body, foreign_order));
    }
    return true;
}

void Voting::on_reconfigure(NodeId from, const wire_vq::Reconfigure& change, Effects& out) {
    const auto what = static_cast<wire_vq::Parameter>(change.parameter);
    if (what == wire_vq::Parameter::expected_votes && change.value != 0) out.expected_votes_changed(change.value);
    if (what != wire_vq::Parameter::last_man_window) return hear(out, [&](Tally& tally) { return tally.hear(change); });
    // Each node has a clock of its own. The first whose window is over says so, and all shrink at that point of the order.
    const bool of_this_ring = change.nodeid == ring_.rep && change.value == static_cast<std::uint32_t>(ring_.seq);
    if (of_this_ring && quorate() && last_man_stands(rule_, last_.voters) && !counting())
        hear(out, [](Tally& tally) { return tally.expectations.shrink = true; });
    else if (from == voters().self)
        window_.start(rule_.last_man_standing_window);  // the ring has changed on the way
}

void Voting::on_time(Instant now, bool all_motet, Effects& out) {
    if (window_.fires(now) && quorate() && last_man_stands(rule_, last_.voters)) {
        if (counting())
            window_.start(rule_.last_man_standing_window);
        else if (all_motet)
            send_reconfigure(wire_vq::Parameter::last_man_window, ring_.rep, static_cast<std::uint32_t>(ring_.seq), out);
        else
            hear(out, [](Tally& tally) { return tally.expectations.shrink = true; });
    }
    if (!device_.timer.fires(now)) return;
    const std::uint32_t silent = local_.device_flags & ~(wire_vq::kQdeviceAlive | wire_vq::kQdeviceCastVote);
    if (silent != local_.device_flags)
        out.note("the quorum device \"" + device_.name + "\" did not poll in time; its vote does not count");
    set_device_flags(silent, out);
    end_wait_for_device(out);
}

// --- what administrators and the configuration ask

Refusal Voting::set_expected(std::uint32_t votes, Effects& out) const {
    const std::uint32_t needed =
        needed_by(rule_, voters(), local_, std::max(votes, rule_.allow_downscale ? last_.floor : 0));
    if (votes < total_votes() || votes > kVotesMax || (quorate() && needed > total_votes())) return Refusal::invalid_param;
    send_reconfigure(wire_vq::Parameter::expected_votes, voters().self, votes, out);
    return Refusal::ok;
}

Refusal Voting::set_votes(NodeId node, std::uint32_t votes, Effects& out) const {
    if (node == 0) node = voters().self;
    if (voters().find(node) == nullptr) return Refusal::name_not_found;
    Voters then = voters();
    then.entry(node).votes = votes;
    const std::uint32_t needed = needed_by(rule_, then, local_, then.highest_expected());
    const std::uint32_t total = then.member_votes() + local_.arbiter_votes(then);
    if (votes > kVotesMax || needed < total / 2 || needed > total) return Refusal::invalid_param;
    send_reconfigure(wire_vq::Parameter::node_votes, node, votes, out);
    return Refusal::ok;
}

void Voting::cancel_wait_for_all(Effects& out) { send_reconfigure(wire_vq::Parameter::cancel_wait_for_all, 0, 0, out); }

Rule Voting::in_force(Rule rule) const {
    // What Corosync reads at start only.
    const auto at_start = [](auto& r) {
        return std::tie(r.provider, r.last_man_standing, r.last_man_standing_window, r.auto_tie_breaker, r.preference,
                        r.preferred_nodes, r.allow_downscale, r.expected_votes_tracking);
    };
    at_start(rule) = at_start(rule_);
    return rule;
}

void Voting::reconfigure(const Rule& rule, bool anew, NodeSpan with_other_files, Effects& out) {
    const Voter before = voters().own();
    const Rule old = std::exchange(rule_, rule);
    if (!anew) return;
    if (old != rule_ || before.expected_votes != rule_.expected_votes) {
        if (!quorate()) quorate_ring_ = 0;
        if (tally_) tally_->named_ring = 0;
    }
    // Votes of a device that this file never named were learned from other nodes; they stay while one has the device.
    const auto has_device = [](const Voter& voter) { return (voter.flags & wire_vq::kQdeviceRegistered) != 0; };
    if (old.has_device() || !(device_registered() || std::ranges::any_of(voters().all, has_device)))
        last_.voters.device_votes = 0;
    adopt_rule();
    witness_grants(local_.witness_grants);
    for (Voters* const each : {&last_.voters, tally_ ? &tally_->voters : &last_.voters}) {
        each->own() = last_.voters.own();
        each->device_votes = last_.voters.device_votes;
        // Where votes move from one node to another, a sum of old and new ones would raise the expected votes for good.
        for (const Rule::Node& listed : rule_.nodes)
            if (const Rule::Node* was = old.find(listed.id);
                was != nullptr && was->votes != listed.votes && each->find(listed.id) != nullptr)
                each->entry(listed.id).votes = listed.votes;
        for (const NodeId node : with_other_files)
            if (const Rule::Node* listed = rule_.find(node); listed != nullptr && each->find(node) != nullptr)
                each->entry(node).votes = listed->votes;
    }
    if (!rule_.has_votes()) {
        if (counting() || ring_ == RingId{}) return;
        Tally again = next_event();
        again.occasion = Occasion::ring;
        return conclude(again, out);
    }
    send_own(out);
    send_device(out);
    const Voter& own = last_.voters.own();
    if (own.votes != before.votes) send_reconfigure(wire_vq::Parameter::node_votes, own.id, own.votes, out);
    if (own.expected_votes != before.expected_votes)
        send_reconfigure(wire_vq::Parameter::expected_votes, own.id, own.expected_votes, out);
}

void Voting::stored(std::uint32_t expected_votes) {
    if (!rule_.expected_votes_tracking) return;
    last_.tracked = std::max(last_.tracked, expected_votes);
    if (ring_ == RingId{}) adopt_rule();
}

void Voting::leave(Effects& out) {
    if (!rule_.allow_downscale) return;
    life_ |= wire_vq::kLeaving;
    send_own(out);
}

}  // namespace motet::quorum
