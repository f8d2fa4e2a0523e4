// Rings, steps and messages; what the votes ask for is carried out.
#include "workers/quorum/core/core.h"

#include <algorithm>
#include <set>
#include <utility>

namespace motet::quorum {

namespace client = wire::quorum_client;

namespace {
bool among(std::span<const NodeId> nodes, NodeId id) { return std::find(nodes.begin(), nodes.end(), id) != nodes.end(); }
}  // namespace

// The service whose step ends with the decision.
bool Core::decides(std::uint32_t service) const {
    if (settings_.provider == Provider::none) return false;
    return service == (settings_.provider == Provider::votequorum ? kVotequorumService : kQuorumService);
}

template <class Call>
auto Core::with(Output& out, Call call) {
    struct Lend {
        Output*& at;
        ~Lend() { at = nullptr; }
    } lend{out_};
    out_ = &out;
    return call();
}

Core::Core(const Settings& settings, const OwnFile& file) : settings_(settings), timeout_(file.timeout), votes_(settings), comparison_(settings.self, file) {}

void Core::on_file(const OwnFile& file) {
    timeout_ = file.timeout;
    comparison_.set_file(file);
}

bool Core::counted_quorate() const {
    switch (settings_.provider) {
        case Provider::none: return true;
        case Provider::votequorum: return votes_.quorate();
        default: return list_quorate_;
    }
}

void Core::on_init(std::uint32_t service, Round round, RingId ring, std::span<const NodeId> members,
                   std::span<const NodeId> continuing) {
    if (service == (settings_.provider == Provider::votequorum ? kVotequorumService : kQuorumService)) comparison_.on_ring(continuing);
    if (service == kQuorumService) {
        ring_ = ring;
        members_.assign(members.begin(), members.end());
        joined_.clear();
        left_.clear();
        for (const NodeId id : settled_)
            if (!among(continuing, id) || !among(members, id)) left_.push_back(id);
        for (const NodeId id : members)
            if (!among(settled_, id) || among(left_, id)) joined_.push_back(id);
        return;
    }
    if (service != kVotequorumService || settings_.provider != Provider::votequorum) return;
    vote_round_ = round;
    in_step_ = false;
    votes_.init(ring, members, continuing);
}

void Core::on_process(std::uint32_t service, Round round, Output& out) {
    if (decides(service)) with(out, [&] { state_terms_in(service, round); });
    if (service != kVotequorumService || settings_.provider != Provider::votequorum) return out.sync_done(service, round);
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
        if (decides(service)) {
            comparison_.merge();
            // A ring that ended before any member voted in it does not cost the members their tie.
            if (comparison_.on_counted(ring_.seq, members_.size())) votes_.allow_tie();
            judge();
            stalled_ = false;
        }
        const bool regains = decides(service) && std::exchange(lapsed_, false) && counted_quorate();
        if (service == kVotequorumService && settings_.provider == Provider::votequorum) {
            in_step_ = false;
            votes_.activate(*this);
        } else if (service == kQuorumService) {
            settled_ = members_;
            settled_ring_ = ring_;
            each(client::Interface::quorum, [&](ConnId conn, const Client& c) {
                if (c.model == 1) tell_nodelist(conn, joined_, left_);
            });
            decide_by_list();
        }
        if (regains && quorate()) note_quorum(true, "the members of a new ring have granted their leases");
    });
}

void Core::on_abort(std::uint32_t service, Round) {
    if (service == kVotequorumService) in_step_ = false;
}

// Providers without votes: by the node list alone, the same on every node of a ring.
bool Core::quorate_by_list() const {
    std::vector<Vote> heads;
    for (const NodeId id : std::set(members_.begin(), members_.end())) heads.push_back({id, 1});
    return decide({.needed = settings_.needed(settings_.listed), .binding = comparison_.other_rules()}, {}, heads).quorate();
}

void Core::decide_by_list() {
    if (settings_.provider != Provider::majority && settings_.provider != Provider::all) return;
    const std::size_t here = members_.size();
    const bool before = list_quorate_;
    list_quorate_ = quorate_by_list();
    if (before != list_quorate_)
        note_quorum(list_quorate_, std::to_string(here) + " of " +
             std::to_string(settings_.listed) + " listed nodes present" + (unsatisfied_file() != nullptr ? ", too few under another node's file" : ""));
    decided();
}

void Core::on_complete(RingId, bool all_motet, Output& out) {
    synchronised_ = true;
    all_motet_ = all_motet;
    // Without a provider there is no step for it, and a Corosync node would not know the service.
    with(out, [&] { state_terms(settings_.provider == Provider::none); });
    // Corosync 3.1 keeps the needed votes in 8 bits.
    constexpr std::uint32_t kNarrowMax = 509;
    if (!all_motet && !warned_wide_ && votes_.expected_votes() > kNarrowMax && settings_.provider == Provider::votequorum) {
        warned_wide_ = true;
        out.note("with " + std::to_string(votes_.expected_votes()) +
                 " expected votes Corosync nodes of this ring count wrongly (they cut the needed votes to 8 bits) and may go on "
                 "without a majority; keep the sum at or below 509 while they are here");
    }
}

void Core::on_message(NodeId from, ByteView body, bool foreign_order, Output& out) {
    with(out, [&] {
        if (const auto statement = wire::decode_statement(body, foreign_order)) comparison_.on_statement(from, *statement);
        else if (settings_.provider == Provider::votequorum) on_votes(from, body, foreign_order);
        compare_again();
    });
}

Instant Core::deadline() const {
    return std::min({settings_.provider == Provider::votequorum ? votes_.deadline() : kNever, expires(), look_due(), late_from(), held_until_});
}

void Core::on_time(Instant now, Output& out) {
    if (now < deadline()) return;
    with(out, [&] {
        expire_leases(now);
        if (held_until_ <= now) held_until_ = kNever;
        if (!holds_polls()) release_poll();
        const bool had_vote = present({}).device;
        if (settings_.provider == Provider::votequorum) votes_.on_time(now, all_motet_, *this);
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
        held_until_ = late_since_ + settings_.device.timeout * 17 / 10 + seconds(1);
    late_since_ = kNever;
    with(out, [&] {
        check_leases();
        if (table.device == wire::LeaseTable::Device::withheld || held_until_ != kNever) held_poll_.poll.vote = 0;
        if (!holds_polls()) release_poll();
        if (!table.outside || !synchronised_ || counting()) return;
        comparison_.on_outside(*table.outside, quorate_members(), present(members_));
        compare_again();
    });
}

void Core::on_settings(const Settings& settings, Output& out) {
    const Provider provider = settings_.provider;
    settings_ = settings;
    settings_.provider = provider;  // read at start only
    with(out, [&] {
        state_terms(false);
        for (const VotingRule::Node& node : comparison_.rule().nodes)
            if (comparison_.differs(node.id)) votes_.assign(node.id, node.votes);
        if (provider == Provider::votequorum)
            votes_.reconfigure(settings_, *this);
        else if (synchronised_ && ring_ == settled_ring_)   // otherwise the end of the synchronisation decides
            decide_by_list();
        compare_again();
    });
}

void Core::on_settings_seen(const Settings& settings, Output& out) {
    comparison_.on_taken_over();
    Settings seen = settings;
    seen.provider = settings_.provider;
    if (seen != settings_) return on_settings(settings, out);
    with(out, [&] { compare_again(); });
}

void Core::on_stored(std::uint32_t expected_votes) { votes_.stored(expected_votes); }

void Core::on_cancel_wait_for_all(Output& out) {
    if (settings_.provider == Provider::votequorum) with(out, [&] { votes_.cancel_wait_for_all(*this); });
}

void Core::on_leave(Output& out) {
    if (settings_.provider == Provider::votequorum) with(out, [&] { votes_.leave(*this); });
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
    if (leases_.epoch != 0 && quorate() && !by_leases().quorate()) lapse("too few members have granted a lease");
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
void Core::note_quorum(bool quorate, const std::string& reason) { out_->note_quorum(quorate, reason); }

template <class Tell>
void Core::each(client::Interface interface, Tell tell) {
    for (const auto& [conn, c] : clients_)
        if (c.open && c.tracking && c.interface == interface) tell(conn, c);
}

}  // namespace motet::quorum
