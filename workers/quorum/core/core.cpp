// Rings, steps and messages; what the votes ask for is carried out.
#include "workers/quorum/core/core.h"

#include <algorithm>
#include <utility>

namespace motet::quorum {

namespace client = wire::quorum_client;

namespace {

// What a count goes by. Of the list of nodes that is only the votes of this node.
Rule as_counted(NodeId self, Rule rule) {
    if (const Rule::Node* const listed = rule.find(self)) rule.unlisted_votes = listed->votes;
    if (!rule.has_device()) rule.device_votes = 0;
    rule.nodes.clear();
    rule.needed = rule.tie_breaker = 0;
    return rule;
}

}  // namespace

template <class Call>
auto Core::with(Output& out, Call call) {
    struct Lend {
        Output*& at;
        ~Lend() { at = nullptr; }
    } lend{out_};
    out_ = &out;
    return call();
}

Core::Core(NodeId self, const OwnFile& file) : timeout_(file.timeout), votes_(self, file.rule), comparison_(self, file) {}

bool Core::is_valid() const {
    const auto fits = [](const auto& info) { return !info.second.empty() && info.second.size() <= client::kExtraInfoMax; };
    if (extra_info_.size() > kVotersMax || !std::ranges::all_of(extra_info_, fits)) return false;
    return comparison_.self() == self() && clients_.size() <= kClientsMax && !clients_.contains(0) &&
           std::max({members_.size(), settled_.size(), joined_.size(), left_.size(), decided_.members.size()}) <= kNodesMax &&
           decided_.states.size() <= 2 * (kVotersMax + 1) && is_plausible(timeout_) && is_plausible(late_since_) &&
           is_plausible(held_until_);
}

void Core::on_init(std::uint32_t service, Round, RingId ring, std::span<const NodeId> members,
                   std::span<const NodeId> continuing) {
    if (service == kQuorumService) {
        ring_ = ring;
        if (members.size() > 1) peer_given_up_ = false;
        members_.assign(members.begin(), members.end());
        joined_.clear();
        left_.clear();
        for (const NodeId id : settled_)
            if (!among(continuing, id) || !among(members, id)) left_.push_back(id);
        for (const NodeId id : members)
            if (!among(settled_, id) || among(left_, id)) joined_.push_back(id);
    }
    if (!decides(service)) return;
    comparison_.on_ring(continuing);
    in_step_ = false;
    if (rule().provider != Provider::none) votes_.init(ring, members, continuing);
}

void Core::on_process(std::uint32_t service, Round round, Output& out) {
    if (decides(service) && votes_.counting()) with(out, [&] { state_terms_in(service, round); });
    if (!decides(service) || !rule().has_votes()) return out.sync_done(service, round);
    vote_round_ = round;
    in_step_ = true;
    with(out, [&] {
        // The hold keeps the vote from a node that is alone. In a ring with others it would stop them all.
        if (votes_.members().size() > 1) held_until_ = kNever;
        if (!holds_polls()) release_poll();
        if (votes_.process(*this)) step_done();
    });
}

void Core::on_activate(std::uint32_t service, Round, Output& out) {
    with(out, [&] {
        if (service == kQuorumService) {
            settled_ = members_;
            settled_ring_ = ring_;
            each(client::Interface::quorum, [&](ConnId conn, const Client& c) {
                if (c.model == 1) tell_nodelist(conn, joined_, left_);
            });
        }
        if (!decides(service) || !votes_.counting()) return;
        comparison_.merge();
        if (comparison_.name_one_ring(members_.size())) votes_.allow_tie(comparison_.preferred_by_others());
        judge();
        stalled_ = lapsed_ = in_step_ = false;
        votes_.activate(*this);
    });
}

void Core::on_abort(std::uint32_t service, Round) {
    if (service == kVotequorumService) in_step_ = false;
}

void Core::on_complete(RingId, bool all_motet, Output& out) {
    synchronised_ = true;
    all_motet_ = all_motet;
    // Without a provider there is no step for it, and a Corosync node would not know the service.
    with(out, [&] { state_terms(rule().provider == Provider::none); });
    if (extra_info_.contains(self())) with(out, [&] { send_extra_info(); });
    // Corosync 3.1 keeps the needed votes in 8 bits.
    constexpr std::uint32_t kNarrowMax = 509;
    if (!all_motet && !warned_wide_ && votes_.last().expected() > kNarrowMax) {
        warned_wide_ = true;
        out.note("with " + std::to_string(votes_.last().expected()) +
                 " expected votes Corosync nodes of this ring count wrongly (they cut the needed votes to 8 bits) and may go on "
                 "without a majority; keep the sum at or below 509 while they are here");
    }
}

void Core::on_message(NodeId from, ByteView body, bool foreign_order, Output& out) {
    with(out, [&] {
        if (const auto statement = wire::decode_statement(body, foreign_order)) comparison_.on_statement(from, *statement);
        else if (rule().has_votes()) on_votes(from, body, foreign_order);
        compare_again();
    });
}

Instant Core::deadline() const {
    return std::min({votes_.deadline(), expires(), look_due(), late_from(), held_until_});
}

void Core::on_time(Instant now, Output& out) {
    if (now < deadline()) return;
    with(out, [&] {
        expire_leases(now);
        if (held_until_ <= now) held_until_ = kNever;
        if (!holds_polls()) release_poll();
        const bool had_vote = present({}).device;
        votes_.on_time(now, all_motet_, *this);
        if (had_vote && !present({}).device) check_leases();
    });
}

void Core::on_leases(const wire::LeaseTable& table, Output& out) {
    if (leases_.ringless && !table.ringless) stalled_ = false;   // membership has acted on it, and has a ring again
    leases_ = table;
    leases_.outside.reset();
    look_ = Look::due;
    // After a hung Corosync nothing runs until the server has given the node up: its client polls at half of the time-out,
    // and is missed after 1.2 times that. A successor that came sooner could win the tie against a healthy node.
    if (table.ringless && stalled_ && late_since_ != kNever && held_poll_.conn != 0)
        held_until_ = late_since_ + rule().device_timeout * 17 / 10 + seconds(1);
    late_since_ = kNever;
    with(out, [&] {
        check_leases();
        votes_.stopped_in(table.stopped_in);
        if (table.device == wire::LeaseTable::Device::withheld || held_until_ != kNever) held_poll_.poll.vote = 0;
        if (!holds_polls()) release_poll();
        if (synchronised_ && !votes_.counting()) note_reason();
        if (!table.outside || !synchronised_ || votes_.counting()) return;
        comparison_.on_outside(*table.outside, quorate_members(), present(members_));
        compare_again();
    });
}

void Core::on_config(const OwnFile& file, bool reload, Output& out) {
    timeout_ = file.timeout;
    comparison_.set_file(file);
    const Rule next = votes_.in_force(file.rule);
    const bool anew = reload || as_counted(self(), next) != as_counted(self(), rule());
    with(out, [&] {
        if (anew) state_terms(false);
        votes_.reconfigure(next, anew, comparison_.differing(), *this);
        compare_again();
    });
}

void Core::on_stored(std::uint32_t expected_votes) { votes_.stored(expected_votes); }

void Core::on_cancel_wait_for_all(Output& out) {
    if (rule().has_votes()) with(out, [&] { Voting::cancel_wait_for_all(*this); });
}

void Core::on_leave(Output& out) {
    with(out, [&] { votes_.leave(*this); });
}

// --- effects

// Within the own step a message belongs to that step; at any other time it waits for the end of a synchronisation. What is
// sent between the end of the step and its activation must not be lost with the step.
void Core::send(ByteView message) {
    if (in_step_)
        out_->submit_sync(vote_round_, message);
    else
        out_->submit(message);
}

void Core::step_done() {
    if (!in_step_) return;
    in_step_ = false;
    out_->sync_done(kVotequorumService, vote_round_);
}

void Core::nodes_changed() {
    each(client::Interface::votequorum, [&](ConnId conn, const Client& c) { tell_vote_nodelist(conn, c); });
}

void Core::decided() {
    // During a synchronisation subscribers may not know the new ring yet: what is decided then is about the one before.
    decided_ = {settled_ring_, settled_, states()};
    if (leases_.epoch != 0 && quorate() && quorate_until() == Instant{}) lapsed_ = true;
    note_reason();
    each(client::Interface::quorum, [&](ConnId conn, const Client&) { tell_quorum(conn); });
    each(client::Interface::votequorum, [&](ConnId conn, const Client& c) { tell_vote_quorum(conn, c); });
}

void Core::expected_votes_changed(std::uint32_t votes) {
    each(client::Interface::votequorum, [&](ConnId conn, const Client& c) {
        client::VoteEvent event;
        event.context = c.context;
        event.value = votes;
        const ByteView pieces[] = {{reinterpret_cast<const std::uint8_t*>(&event), sizeof event}};
        out_->event(conn, client::Event::vote_expected, pieces);
    });
}

void Core::device_registered(bool ok) {
    if (pending_.conn == 0) return;
    const PendingRegistration owed = pending_;
    pending_ = {};
    answer(owed.conn, owed.request, static_cast<std::uint32_t>(ok ? Refusal::ok : Refusal::exist));
}

void Core::store_expected_votes(std::uint32_t votes) { out_->store_expected_votes(votes); }
void Core::note(const std::string& line) { out_->note(line); }

template <class Tell>
void Core::each(client::Interface interface, Tell tell) {
    for (const auto& [conn, c] : clients_)
        if (c.open && c.tracking && c.interface == interface) tell(conn, c);
}

}  // namespace motet::quorum
