#include "membership/node/node.h"

#include <algorithm>
#include <array>
#include <utility>

#include "libs/wire/cmap.h"
#include "libs/wire/group.h"
#include "libs/wire/service.h"
#include "libs/wire/votequorum.h"

namespace motet::node {
namespace {

// Steps this node takes part in: those of a Corosync node that runs the same services, so that peers count its votes.
ServiceSet sync_services(const Config& config) {
    ServiceSet set = config.further | service_set(sync::kCmap) | service_set(sync::kCpg) | service_set(sync::kQuorum) |
                     service_set(sync::kMotet);
    if (config.votequorum) set |= service_set(sync::kVotequorum);
    return set;
}

std::vector<std::uint32_t> ascending(ServiceSet set) {
    std::vector<std::uint32_t> ids;
    for (std::uint32_t id = 0; id < wire::kServicesMax; ++id)
        if (contains(set, id)) ids.push_back(id);
    return ids;
}

detector::Config detector_config(const Config& config) {
    const totem::Config& t = config.totem;
    std::map<NodeId, std::uint32_t> nodes;
    for (const auto& [node, votes] : config.rule.nodes) nodes.emplace(node, votes);
    for (const NodeId node : t.nodes) nodes.emplace(node, 1);
    return {t.self, nodes, t.block_unlisted, config.votes, t.token + t.consensus, t.join, t.merge, config.rule};
}

leases::Config lease_config(const Config& config) {
    return {config.totem.self, config.totem.token + config.totem.consensus, config.rule};
}

}  // namespace

void Service::own_message(NodeId self, ByteView header, ByteView rest) {
    Bytes body(header.begin(), header.end());
    body.insert(body.end(), rest.begin(), rest.end());
    message(self, body, false, false);
}

Node::Node(const Config& config, std::uint64_t stored_ring_sequence, Transport& transport)
    : config_(config),
      synchronised_(sync_services(config)),
      transport_(transport),
      totem_(config.totem, stored_ring_sequence),
      sync_(config.totem.self, ascending(synchronised_), config.rounds_from),
      leases_(lease_config(config), config.session, config.rounds_from + 1, *this),
      heartbeats_(detector_config(config), config.session, leases_, gossip_, *this),
      services_(wire::kServicesMax, nullptr),
      told_(wire::kServicesMax, 0) {
    configure_parts();
    leases_.choice() = leases::WitnessChoice(!config.witness.empty(), config.witness_choice);
    for (const auto& [node, until] : config.granted) leases_.inherit(node, until);
}

void Node::configure_parts() {
    const totem::Config& t = config_.totem;
    gossip_.set_file({config_.config_version, t.self, config_.rule.told()});
    witness_.reconfigure({t.self, config_.rule, config_.preferred, t.token + t.consensus, t.join}, !config_.witness.empty(), now_);
}

Node::~Node() = default;

void Node::attach(ServiceSet services, Service* to) {
    for (std::uint32_t id = 0; id < wire::kServicesMax; ++id)
        if (contains(services, id)) give(id, to);
    if (holder(to) != nullptr) return;
    do ++last_owner_;
    while (last_owner_ == 0 || owner(last_owner_) != nullptr);
    holders_.push_back({to, last_owner_});
}

const Node::Holder* Node::holder(const Service* service) const {
    const auto at = std::find_if(holders_.begin(), holders_.end(), [service](const Holder& h) { return h.service == service; });
    return at == holders_.end() ? nullptr : &*at;
}

Service* Node::owner(std::uint16_t owner) const {
    for (const Holder& h : holders_)
        if (h.owner == owner) return h.service;
    return nullptr;
}

void Node::detach(Service* who) {
    for (std::uint32_t id = 0; id < wire::kServicesMax; ++id)
        if (services_[id] == who) give(id, nullptr);
    std::erase_if(holders_, [who](const Holder& h) { return h.service == who; });
}

void Node::give(std::uint32_t service, Service* to) {
    // Peers that are new in this ring would not know the votes of this node.
    if (awaited_.service == service) announce_resident(service);
    // A step that waits for the one who goes is over: nobody is left to say more.
    if (told_[service] != 0 && processing_ == service)
        deferred_.push_back({Deferred::Kind::done, service, told_[service], {}});
    services_[service] = to;
    told_[service] = 0;
    if (awaited_.service == service) awaited_ = {};
    // A worker that is new here has no clients that know of any quorum, nor has one that is gone.
    if (service == sync::kQuorum) take_quorum_state({.epoch = leases_.epoch()});
}

bool Node::attached(std::uint32_t service, sync::Round round) const {
    return service < wire::kServicesMax && services_[service] != nullptr && told_[service] == round;
}

void Node::start(Instant now) {
    now_ = now;
    if (const Starting* starting = std::get_if<Starting>(&state_)) state_ = starting->withdrawn ? State(Withdrawn()) : State(Member());
    totem_.start(now, *this);
    after_step(now);
}

// Before the start there is nothing to form again.
void Node::resynchronise(Instant now) {
    if (started()) start(now);
}

void Node::on_frame(ByteView frame, Instant now) {
    now_ = now;
    if (wire::is_heartbeat(frame)) {
        on_heartbeat(frame);
    } else {
        note_kind(frame);
        totem_.on_frame(frame, now, *this);
    }
    after_step(now);
}

void Node::on_time(Instant now) {
    now_ = now;
    totem_.on_time(now, *this);
    follow_totem();
    if (started() && std::min(heartbeats_.deadline(), leases_.deadline()) <= now) {
        heartbeats_.on_ring_works(ring_works());
        heartbeats_.on_time(now);
        if (leases_.deadline() <= now) leases_.publish(now, false);
        detect_failures();
    }
    if (started() && witness_.deadline() <= now) ask_witness();
    after_step(now);
}

void Node::repeat_token(Instant now) {
    now_ = now;
    totem_.repeat_token(now, *this);
    follow_totem();
    after_step(now);
}

Instant Node::deadline() const {
    if (may_release_step()) return now_;
    const Instant held = held_.wait(now_).until;
    if (!started()) return kNever;
    return std::min({totem_.deadline(), heartbeats_.deadline(), leases_.deadline(), witness_.deadline(), held > now_ ? held : kNever});
}

void Node::leave(Instant now) {
    now_ = now;
    totem_.leave(*this);
    heartbeats_.stay_alone(kNever);
    sick_ = true;
    depart(wire::Departure::stop);
    heartbeats_.farewell(now);
    for (int copy = 0; copy < 2 && !config_.witness.empty(); ++copy) ask_witness();
}

// Which services take part in a synchronisation is fixed for the life of the process: peers count on it.
void Node::reconfigure(const Config& config) {
    config_.totem = config.totem;
    config_.votes = config.votes;
    config_.expected_votes = config.expected_votes;
    config_.rule = config.rule;
    config_.config_version = config.config_version;
    config_.outdated_stays = config.outdated_stays;
    config_.preferred = config.preferred;
    config_.device_sync_timeout = config.device_sync_timeout;
    if (std::exchange(config_.witness, config.witness) != config.witness) {
        leases_.drop_witness();
        leases_.choice() = leases::WitnessChoice(!config.witness.empty(), {});
    }
    configure_parts();
    witness_.ask_soon(now_);
    totem_.reconfigure(config.totem);
    leases_.reconfigure(lease_config(config_));
    heartbeats_.reconfigure(detector_config(config_));
}
std::size_t Node::room() const { return totem_.room(totem::Stream::normal); }

// --- from services

namespace {

// The front of a service message, copied out of memory that its owner may still change.
struct Checked {
    std::array<std::uint8_t, wire::kRequestHeaderSize> header;
    std::uint32_t service = 0;
    bool sound = false;
};

Checked check(ServiceSet own, ByteView body) {
    Checked c;
    if (body.size() < c.header.size()) return c;
    std::copy_n(body.data(), c.header.size(), c.header.data());
    Reader in(c.header);
    c.service = in.u32() >> 16;
    in.skip(4);
    c.sound = contains(own, c.service) && in.u32() == body.size() && body.size() <= wire::kMessageBodyMax;
    return c;
}

}  // namespace

Submitted Node::submit(ServiceSet own, ByteView body, Guarantee guarantee, bool unit_first, bool unit_last, Instant now,
                       const Service* by, std::uint64_t position) {
    const Checked checked = check(own, body);
    if (!checked.sound) return Submitted::refused;
    const ByteView pieces[] = {wire::kServicePrefix, checked.header, body.subspan(checked.header.size())};
    if (unit_first && unit_last && deliver_alone(checked.service, pieces[1], pieces[2], by, position)) return Submitted::taken;
    const Holder* const submitter = by == nullptr ? nullptr : holder(by);
    const totem::Tag tag{submitter == nullptr ? std::uint16_t{0} : submitter->owner, position};
    const totem::Submission submission{pieces, totem::Stream::normal, guarantee, unit_first, unit_last, tag};
    if (!totem_.submit(submission, now, *this)) return Submitted::no_room;
    after_step(now);
    return Submitted::taken;
}

// Alone, a message has its place in the order at once, and nobody else ever needs it: it goes straight back to its service.
bool Node::deliver_alone(std::uint32_t service, ByteView header, ByteView rest, const Service* by, std::uint64_t position) {
    Service* const to = services_[service];
    if (to == nullptr || to != by || holder(by) == nullptr || !totem_.alone_at_rest() || !to->has_room(header.size() + rest.size())) return false;
    to->numbered(position);
    to->own_next(position);
    to->own_message(config_.totem.self, header, rest);
    totem_.count_delivered_alone();
    return true;
}

Submitted Node::submit_sync(ServiceSet own, sync::Round round, ByteView body, Instant now) {
    const Checked checked = check(own, body);
    if (!checked.sound) return Submitted::refused;
    if (told_[checked.service] != round || processing_ != checked.service) return Submitted::taken;
    const ByteView pieces[] = {wire::kServicePrefix, checked.header, body.subspan(checked.header.size())};
    if (!totem_.submit({pieces, totem::Stream::sync, Guarantee::agreed, true, true, {}}, now, *this)) return Submitted::no_room;
    after_step(now);
    return Submitted::taken;
}

void Node::sync_done(std::uint32_t service, sync::Round round, Instant now) {
    now_ = now;
    if (awaited_ == Awaited{service, round}) awaited_ = {};
    sync_.service_done(service, round, *this);
    after_step(now);
}

// --- from Totem

void Node::loop_back(ByteView frame) { transport_.loop_back(frame); }
bool Node::store_ring_sequence(std::uint64_t seq) {
    if (transport_.store_ring_sequence(seq)) return true;
    // Clients must not go on as if the last ring still stood.
    if (without_leases() || store_is_pending()) return false;
    depart(wire::Departure::disk);
    withdraw(now_);
    return false;
}

totem::Verdict Node::deliver(NodeId from, ByteView message, bool foreign_order) {
    const std::uint16_t submitter = std::exchange(next_owner_, 0);
    const auto grouped = wire::decode_grouped(message, foreign_order);
    if (!grouped || !grouped->ours()) {
        ++unknown_messages_;
        return totem::Verdict::none;
    }
    if (grouped->service) {
        const auto header = wire::decode_service_header(grouped->payload, foreign_order);
        const std::uint32_t service = header ? header->service() : wire::kServicesMax;
        if (service == sync::kCmap) held_.compare_version(grouped->payload, foreign_order);
        if (service < wire::kServicesMax && services_[service] != nullptr) {
            Service* const to = services_[service];
            to->message(from, grouped->payload.first(header->size), foreign_order, from == config_.totem.self && owner(submitter) != to);
        } else if (service != sync::kCmap && service != sync::kVotequorum) {    // these two are told to us for nothing
            ++unknown_messages_;
        }
    }
    verdict_ = totem::Verdict::none;
    if (grouped->sync) sync_.deliver(from, grouped->payload, foreign_order, *this);
    return verdict_;
}

void Node::numbered(totem::Tag tag) {
    if (Service* to = owner(tag.owner)) to->numbered(tag.position);
}

void Node::own_next(totem::Tag tag) {
    next_owner_ = tag.owner;
    if (Service* to = owner(tag.owner)) to->own_next(tag.position);
}

void Node::transitional(RingId ring, std::span<const NodeId> members, std::span<const NodeId> left) {
    note({Event::Kind::transitional, ring, {members.begin(), members.end()}, {left.begin(), left.end()}, {}});
    lost_members_ = !left.empty();
    sync_.transitional(ring, members, *this);
}

void Node::regular(RingId ring, std::span<const NodeId> members, std::span<const NodeId> joined) {
    note({Event::Kind::regular, ring, {members.begin(), members.end()}, {}, {joined.begin(), joined.end()}});
    if (members.size() > 1) first_ = false;
    config_.stopped_in = 0;  // A later quorum worker would not know what the node has voted for from here on.
    if (is<Withdrawn>()) state_ = Member();
    // Members that are a quorum by themselves are about to count it, and must not be reset meanwhile.
    if (lost_members_ && !(config_.rule.is_majority(members) && config_.rule.is_quorum(members, false))) doubt_disk();
    ring_monitor_.ring_begins(std::exchange(ring_size_, members.size()) == members.size() && joined.empty(), now_);
    leases_.ring_formed(joined);
    stale_view_.on_ring(members);
    processing_ = kNobody;
    awaited_ = {};
    held_.release();
    deferred_.clear();      // of a round that is over
    sync_.regular(ring, members, *this);
}

// --- from the synchronisation

void Node::send_sync(ByteView message) {
    deferred_.push_back({Deferred::Kind::send, 0, 0, {message.begin(), message.end()}});
}

void Node::service_init(std::uint32_t service, sync::Round round, RingId ring, std::span<const NodeId> members,
                        std::span<const NodeId> continuing) {
    if (service >= wire::kServicesMax || services_[service] == nullptr) return;
    told_[service] = round;
    services_[service]->init(service, round, ring, members, continuing);
}

void Node::service_process(std::uint32_t service, sync::Round round) {
    if (HeldStep::waits(service)) return held_.hold({service, round}, now_);
    begin_step(service, round);
}

Node::Wait Node::wait(Instant now) const {
    if (totem_.state() != totem::State::operational) return {};
    Wait last = held_.step().service == sync::kCmap ? held_.wait(now_) : Wait{};
    for (const auto& [id, peer] : heartbeats_.peers())
        if (!sync_.complete() && peer.member && peer.report.waits_until > last.until)
            last = {Wait::For::lease, id, peer.report.waits_for, peer.report.waits_until};
    if (const leases::Wait lease = leases_.device_wait(); last.until <= now)
        last = {Wait::For::device, config_.totem.self, lease.node, lease.until};
    return last.until > now ? last : Wait{};
}

// The service whose worker the held step waits for.
std::uint32_t Node::held_by() const {
    if (held_.step().service != sync::kQuorum) return held_.step().service == kNobody || leases_.confirmed() ? kNobody : sync::kQuorum;
    return attached(sync::kCpg, held_.step().round) && !services_[sync::kCpg]->activated() ? sync::kCpg : kNobody;
}

bool Node::may_release_step() const {
    return held_.step().service != kNobody && !isolated() && held_by() == kNobody && !waits_for_others();
}

void Node::release_step() {
    if (!may_release_step()) return;
    const Awaited step = held_.release();
    begin_step(step.service, step.round);
}

bool Node::waits_for_others() const { return totem_.state() != totem::State::operational || held_.wait(now_).until > now_; }

// A ring that stands may rightly wait long for a worker, a quorum device or the witness of any member, and members without
// reports do not tell. So it may for leases, as after a boot. But Departure has no exception for the margin by which a lease
// outlasts T, so that much of such a wait counts.
void Node::follow_count() {
    const bool stands = totem_.state() == totem::State::operational && !sync_.complete();
    const Wait last = stands ? wait(now_) : Wait{};
    const bool holds = stands && (awaited().service != kNobody || last.reason == Wait::For::witness);
    heartbeats_.on_holds_count(holds);
    if (!stale_view_.is_stale()) return;
    const auto may_hold = [](const auto& each) {
        return each.second.member && (each.second.report.holds_count || !each.second.sends_links);
    };
    const bool for_leases = last.until > now_ && stale_view_.in_vain_for(now_) >= quorum::binding({});
    stale_view_.pass(holds || for_leases || (stands && std::ranges::any_of(heartbeats_.peers(), may_hold)), now_);
}

Node::Awaited Node::awaited() const {
    const std::uint32_t service = held_by();
    return service != kNobody ? Awaited{service, held_.step().round} : awaited_;
}

void Node::begin_step(std::uint32_t service, sync::Round round) {
    processing_ = service;
    awaited_ = {};
    if (attached(service, round)) {
        awaited_ = {service, round};
        services_[service]->process(service, round);
        return;
    }
    announce_resident(service);
    deferred_.push_back({Deferred::Kind::done, service, round, {}});
}

// What peers must hear from this node on behalf of a service that nobody serves here: its configuration version and its votes.
void Node::announce_resident(std::uint32_t service) {
    const auto send = [&](auto&& encode) {
        Deferred d{Deferred::Kind::send, service, 0, {wire::kServicePrefix.begin(), wire::kServicePrefix.end()}};
        encode(d.message);
        deferred_.push_back(std::move(d));
    };
    if (service == sync::kCmap) {
        send([&](Bytes& out) { wire::cmap::encode_config_version(wire::cmap::Reason::sync, config_.config_version, out); });
    } else if (service == sync::kVotequorum && config_.votequorum) {
        // The own entry comes first: Corosync 3.1 peers abort on a device entry of a node they do not know.
        const wire::votequorum::NodeInfo own{config_.totem.self, config_.votes, config_.expected_votes,
                                             first_ ? wire::votequorum::kFirst : 0};
        send([&](Bytes& out) { wire::votequorum::encode_nodeinfo(own, out); });
        send([&](Bytes& out) { wire::votequorum::encode_nodeinfo({}, out); });
    }
}

void Node::service_activate(std::uint32_t service, sync::Round round) {
    // New leases count for this decision and not for the one before. Not where it comes late, while the next ring is recovering.
    const bool decides = service == (config_.votequorum ? sync::kVotequorum : sync::kQuorum);
    if (decides && totem_.state() == totem::State::operational) leases_.ring_begins(totem_.ring().seq, now_);
    if (decides) stale_view_.on_counted(now_);
    if (attached(service, round)) services_[service]->activate(service, round);
}

void Node::service_abort(std::uint32_t service, sync::Round round) {
    if (attached(service, round)) services_[service]->abort(service, round);
}

void Node::sync_started() {
    for (const Holder& h : holders_) h.service->sync_started();
}

void Node::sync_complete(RingId ring, bool all_members_are_motet) {
    verdict_ = all_members_are_motet ? totem::Verdict::synchronised_restart : totem::Verdict::synchronised;
    if (totem_.members().size() > 1) held_.on_synchronised_with_others();
    witness_.ask_soon(now_);
    note({Event::Kind::synchronised, ring, {}, {}, {}});
    // Not to those who came in the middle: their services were not part of it.
    for (const Holder& h : holders_) {
        bool missed = false;
        for (std::uint32_t id = 0; id < services_.size(); ++id) missed |= services_[id] == h.service && contains(synchronised_, id) && told_[id] == 0;
        if (!missed) h.service->complete(ring, all_members_are_motet);
    }
}

// ---

void Node::after_step(Instant now) {
    now_ = now;
    follow_totem();
    if (rolled_back()) begin_session();
    release_step();
    follow_count();
    // Carrying one out may add another (a done step sends its barrier). What finds no room stays in front, in order.
    while (!deferred_.empty()) {
        Deferred& d = deferred_.front();
        if (d.kind == Deferred::Kind::done) {
            const Deferred done = std::move(d);
            deferred_.pop_front();
            sync_.service_done(done.service, done.round, *this);
            continue;
        }
        const ByteView message = d.message;
        if (!totem_.submit({std::span<const ByteView>(&message, 1), totem::Stream::sync, Guarantee::agreed, true, true, {}}, now, *this))
            return;
        deferred_.pop_front();
    }
}

const char* Node::broken_invariant() const {
    if (const char* broken = totem_.broken_invariant()) return broken;
    if (without_leases() && !leases_.ringless()) return "a node that is no member holds leases";
    if (isolated() && !heartbeats_.closed()) return "an isolated node would meet others";
    if (held_.step().service == kNobody) return nullptr;
    if (!started()) return "a step waits before the first ring";
    if (sync_.complete()) return "a ring is synchronised while one of its steps waits";
    if (awaited_.service != kNobody) return "a step is taken while another one waits";
    return nullptr;
}

void Node::note(Event event) {
    if (events_.size() == kEventsMax) events_.erase(events_.begin());
    events_.push_back(std::move(event));
}

std::vector<Event> Node::take_events() { return std::exchange(events_, {}); }

}  // namespace motet::node
