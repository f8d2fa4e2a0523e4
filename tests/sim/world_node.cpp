// What happens to single nodes: frames, timers, start, crash, pause, and the steps of a plan; see world.h.
#include <algorithm>

#include "libs/config/totem_settings.h"
#include "libs/wire/join.h"
#include "libs/wire/mcast.h"
#include "libs/wire/service.h"
#include "tests/sim/content.h"
#include "tests/sim/world.h"

namespace motet::sim {
namespace {

constexpr std::size_t kPayloadOffset = 184;   // of the application's bytes in a cpg multicast

Frame make_frame(ByteView bytes) { return std::make_shared<const Bytes>(bytes.begin(), bytes.end()); }

}  // namespace

// --- one node and the world

void SimNode::multicast(ByteView bytes) { multicast_to({}, bytes); }

// Without members it is for all nodes.
void SimNode::multicast_to(std::span<const NodeId> members, ByteView bytes) {
    if (knet_) knet_->multicast_to(members, bytes);
    const Frame frame = make_frame(bytes);
    world_.network_.encipher(id_, bytes.size());
    for (NodeId to = 1; to <= world_.plan_.nodes && world_.plan_.link.knet == 0; ++to)
        if (to != id_ && (members.empty() || quorum::among(members, to)) && world_.understands(world_.at(to), *this, bytes.size()))
            world_.network_.send(id_, to, frame, true);
    note_sent(bytes);
}

void SimNode::note_sent(ByteView bytes) {
    const auto mcast = wire::decode_mcast(bytes);
    if (!mcast || mcast->encapsulated() || mcast->system_from != id_) return;
    auto& seqs = held_[mcast->ring];
    const std::uint32_t nth = mcast->seq - world_.plan_.first_seq;
    if (nth < seqs.size() && seqs[nth]) return;
    if (seqs.size() <= nth) seqs.resize(nth + 64);
    seqs[nth] = true;
    // Which messages begin in this frame (white box, for SAFE).
    const ByteView body = mcast->body;
    for (std::size_t i = 0; i + kContentHeader <= body.size(); ++i) {
        const void* const next = std::memchr(body.data() + i, kContentMagic & 0xff, body.size() - i);
        if (next == nullptr) break;
        i = static_cast<std::size_t>(static_cast<const std::uint8_t*>(next) - body.data());
        if (i + kContentHeader > body.size()) break;
        std::uint32_t head[4];
        std::memcpy(head, body.data() + i, sizeof head);
        if (head[0] != kContentMagic || head[1] >= world_.history_.messages.size()) continue;
        Message& m = world_.history_.messages[head[1]];
        m.frame_ring = mcast->ring;
        m.frame_seq = nth;
    }
}

void SimNode::unicast(NodeId to, ByteView bytes) {
    Bytes falsified;
    auto beat = wire::decode_heartbeat(bytes);
    if (beat && !beat->answer) last_probes_[to] = *beat;
    if (beat && world_.mutator_ != nullptr) {
        world_.mutator_->heartbeat(*beat);
        wire::encode_heartbeat(*beat, falsified);
        bytes = falsified;
    }
    if (const auto carrier = totem::decode_carrier(bytes))
        for (const ByteView one : carrier->frames) note_sent(one);
    if (to != id_) world_.network_.encipher(id_, bytes.size());
    if (to != id_ && world_.plan_.link.knet != 0) return knet_ ? knet_->unicast(to, bytes) : void();
    const Frame frame = make_frame(bytes);
    if (to == id_) world_.network_.send_self(id_, generation_, frame);
    else if (to == 0 || to > world_.plan_.nodes || world_.understands(world_.at(to), *this, bytes.size())) world_.network_.send(id_, to, frame, false);
}

void SimNode::to_witness(ByteView request) {
    last_request_.assign(request.begin(), request.end());
    world_.witness_.send(id_, *node_, request);
}

// A node cannot be copied. So its present state serves as the snapshot, and these are the last words of the day that it loses.
void SimNode::send_what_it_forgets() {
    constexpr std::uint64_t kInADay = 200'000;
    ++rollbacks_;
    for (auto [to, probe] : last_probes_) {
        probe.probe.number += kInADay;
        Bytes frame;
        wire::encode_heartbeat(probe, frame);
        unicast(to, frame);
    }
    if (auto request = witness::decode_request(last_request_)) {
        request->number += kInADay;
        to_witness(witness::encode(*request));
    }
}

void SimNode::loop_back(ByteView bytes) { world_.network_.send_self(id_, generation_, make_frame(bytes)); }

bool SimNode::store_ring_sequence(std::uint64_t seq) {
    if (disk_fails_) return false;
    if (slow_disk_) return slow_disk_->at(world_.queue_.now()).enter(seq);
    disk_ = seq;
    return true;
}

std::uint64_t SimNode::choose_ring_sequence(std::uint64_t least) { return slow_disk_ ? slow_disk_->at(world_.queue_.now()).choose(least) : least; }

// A frame counts as held if the node stores it in the state it is in.
void SimNode::note_held(ByteView bytes) {
    const auto state = node_->totem().state();
    if (state != totem::State::operational && state != totem::State::gather) return;
    if (const auto carrier = totem::decode_carrier(bytes))
        for (const ByteView one : carrier->frames) note_held(one);
    if (const auto piece = totem::decode_piece(bytes)) {
        const auto whole = pieces_[piece->ring][piece->seq].add(*piece);
        if (whole) note_held(*whole);
        return;
    }
    const auto mcast = wire::decode_mcast(bytes);
    if (!mcast || mcast->encapsulated()) return;
    auto& seqs = held_[mcast->ring];
    const std::uint32_t nth = mcast->seq - world_.plan_.first_seq;
    if (seqs.size() <= nth) seqs.resize(nth + 64);
    seqs[nth] = true;
}

bool SimNode::holds(RingId ring, std::uint32_t seq) const {
    const auto found = held_.find(ring);
    return found != held_.end() && seq < found->second.size() && found->second[seq];
}

void SimNode::feed(FeedRecord record) {
    world_.collect_events(*this);
    record.transitional = transitional_;
    if (worker_) worker_->feed(std::move(record));
}
void SimNode::sync_started() { feed({.kind = FeedRecord::Kind::sync_started}); }
void SimNode::init(std::uint32_t, sync::Round round, RingId ring, std::span<const NodeId> members, std::span<const NodeId> continuing) {
    FeedRecord r{.kind = FeedRecord::Kind::init, .round = round, .ring = ring};
    r.members.assign(members.begin(), members.end());
    r.continuing.assign(continuing.begin(), continuing.end());
    if (!processes_) keys_->synchronise(members, continuing);
    feed(std::move(r));
}
void SimNode::process(std::uint32_t, sync::Round round) { feed({.kind = FeedRecord::Kind::process, .round = round}); }
void SimNode::activate(std::uint32_t, sync::Round round) { feed({.kind = FeedRecord::Kind::activate, .round = round}); }
void SimNode::abort(std::uint32_t, sync::Round round) { feed({.kind = FeedRecord::Kind::abort, .round = round}); }
void SimNode::complete(RingId ring, bool all_motet) {
    FeedRecord r{.kind = FeedRecord::Kind::complete, .ring = ring};
    r.all_motet = all_motet;
    complete_ = ring;
    feed(std::move(r));
}
void SimNode::message(NodeId from, ByteView body, bool foreign_order, bool of_predecessor) {
    FeedRecord r{.kind = FeedRecord::Kind::message};
    r.from = from;
    r.body.assign(body.begin(), body.end());
    r.foreign_order = foreign_order;
    r.of_predecessor = of_predecessor;
    feed(std::move(r));
    if (const std::uint64_t own = std::exchange(own_next_, 0); own != 0 && worker_) worker_->delivered(own);
    world_.check_safe_held(*this, body);
    world_.promises_.delivered(id_, complete_, world_.history_.ring_members[complete_]);
}
void SimNode::numbered(std::uint64_t position) {
    if (worker_) worker_->numbered(position);
}

// --- the world and one node

void World::collect_events(SimNode& n) {
    for (const node::Event& e : n.node_->take_events()) {
        observer_.node_event(n.id_, e);
        if (e.kind == node::Event::Kind::transitional) n.lost_peers_ = !e.left.empty();
        if (e.kind == node::Event::Kind::regular) {
            promises_.ring_entered(n.id_, e.members, queue_.now());
            const File& file = n.in_force_;
            const std::uint32_t votes = file.votes_of(e.members), of_nodes = file.votes_of(file.nodes);
            const bool need_nobody = votes * 2 > of_nodes + file.device + (file.witness ? 1 : 0);
            if (n.lost_peers_ && !need_nobody && n.disk_hangs_ && n.fencers().sbd) n.at_risk_since_ = e.ring.seq;
        }
        if (e.kind == node::Event::Kind::synchronised) promises_.synchronised(n.id_, queue_.now());
        if (e.kind == node::Event::Kind::synchronised && n.processes_) {
            judge_notice(n);
            if (!std::exchange(n.ready_sent_, true)) n.processes_->send(control::header_of(control::Type::ready), queue_.now());
        }
        if (e.kind != node::Event::Kind::synchronised) n.transitional_ = e.kind == node::Event::Kind::transitional;
        if (!trace_) continue;
        std::string members;
        for (const NodeId m : e.members) members += " " + std::to_string(m);
        static const char* const names[] = {"transitional", "regular", "synchronised"};
        trace("node %u: %s ring %s members%s", n.id_, names[static_cast<int>(e.kind)], text(e.ring).c_str(), members.c_str());
    }
}

// A frame in a few words, for the trace: type and, where it has one, its number.
std::string World::describe_frame(ByteView bytes) {
    const auto header = wire::decode_header(bytes);
    if (!header) return "malformed frame";
    static const char* const names[] = {"token", "mcast", "merge detect", "join", "commit token", "hold cancel"};
    std::string s = names[static_cast<int>(header->type)];
    if (const auto c = totem::decode_carrier(bytes)) {
        s = c->token_seq ? "last carrier of" : "carrier of";
        for (const ByteView one : c->frames)
            if (const auto m = wire::decode_mcast(one)) s += " " + std::to_string(m->seq);
    }
    if (const auto b = wire::decode_heartbeat(bytes))
        s = (b->answer ? "answer " : "probe ") + std::to_string(b->probe.number) + (b->answer && b->lease_ms != 0 ? " granting" : "") + (b->released ? " released" : "");
    if (const auto m = wire::decode_mcast(bytes); m && header->type == wire::FrameType::mcast)
        s += " " + std::to_string(m->seq) + " of ring " + text(m->ring) + (m->encapsulated() ? " (recovery)" : "");
    if (const auto j = wire::decode_join(bytes); j && header->type == wire::FrameType::join) {
        s += " after " + std::to_string(j->ring_seq) + " of";
        for (const NodeId n : j->proc_list) s += " " + std::to_string(n);
        s += " without";
        for (const NodeId n : j->failed_list) s += " " + std::to_string(n);
    }
    return s + " from " + std::to_string(header->nodeid);
}

void World::settle(SimNode& n) {
    if (!n.alive()) return;
    if (n.paused_) {
        schedule_worker(n);
        schedule_quorum(n);
        return schedule_processes(n);
    }
    if (n.processes_) read_control(n);
    n.keys_->finish_key_change(queue_.now());
    if (n.node_->started()) {
        if (n.attached(kCpg)) n.worker_->submit_to(*n.node_, &n, queue_.now());
        if (!n.processes_ || (n.attached(kConfdb) && n.works(kConfdb))) {
            n.keys_->submit_all(queue_.now());
            judge_deadline(n, "reload", n.keys_->deadline());
        }
        for (Process worker = kCpg; worker < kAdmin; ++worker)
            if (n.plain_[worker] && n.attached(worker)) n.plain_[worker]->submit_to(*n.node_, queue_.now());
    }
    if (n.slow_disk_) n.slow_disk_->at(queue_.now());
    const bool writes = !n.disk_fails_ && !n.disk_hangs_;
    if (writes && n.node_->disk_doubted_since() != 0) n.node_->on_disk_written(queue_.now());
    if (writes && n.stored_lease_ != n.timeout()) {
        n.stored_lease_ = n.node_->leases().length_to_store(queue_.now());
        n.node_->on_stored_length(n.stored_lease_);
    }
    using Phase = node::Lifecycle::Phase;
    if (n.attached(kQuorum) && n.lifecycle_->phase() != Phase::waiting) n.quorum_->submit_to(*n.node_, queue_.now());
    n.lifecycle_->read_quorum_state(queue_.now());
    n.lifecycle_->advance(queue_.now());
    judge_deadline(n, "life cycle", n.lifecycle_->deadline());
    if (n.lifecycle_->phase() == Phase::ended) return n.processes_ ? exit_membership(n) : end_node(n);
    if (const wire::Departure reason = n.node_->take_departure().reason; reason != wire::Departure::none) {
        if (reason == wire::Departure::bad_links || reason == wire::Departure::stalled || reason == wire::Departure::late_worker) ++history_.figures.stepped_aside;
        if (reason == wire::Departure::stalled || reason == wire::Departure::late_worker) judge_loss_of_node(n);
        if (reason == wire::Departure::rolled_back && std::exchange(n.rollbacks_, 0) == 0) history_.violate("Patience", "node %u takes itself for rolled back", n.id_);
        trace("node %u leaves the ring: %s", n.id_, wire::reason_of(reason));
    }
    if (n.keys_->has_work() && !n.keys_scheduled_ && !n.paused_) {
        n.keys_scheduled_ = true;
        queue_.at(queue_.now() + microseconds(static_cast<std::int64_t>(100 + n.keys_delay_.below(plan_.read_us))), {Event::Kind::keys, n.id_, n.lives_, nullptr});
    }
    serve_knet(n);
    collect_events(n);
    if (const char* broken = n.node_->broken_invariant())
        history_.violate("Invariant", "node %u: %s: %s", n.id_, broken, n.node_->totem().describe().c_str());
    if (const auto state = n.node_->totem().state(); state != n.last_state_) {
        n.last_state_ = state;
        changed_at_ = queue_.now();
        first_changed_at_ = std::min(first_changed_at_, changed_at_);
        if (state == totem::State::gather) promises_.ring_left(n.id_, queue_.now());
        trace("node %u: %s", n.id_, totem::name(state));
    }
    const Instant due = std::min({n.node_->deadline(), n.lifecycle_->deadline(), n.booting() ? kNever : n.keys_->deadline()});
    if (due != n.timer_at_) {
        n.timer_at_ = due;
        ++n.timer_generation_;
        if (due != kNever) queue_.at(due, {Event::Kind::timer, n.id_, n.timer_generation_, nullptr});
    }
    schedule_worker(n);
    schedule_quorum(n);
    schedule_processes(n);
    for (std::size_t i = 0; i < waiting_steps_.size();) {
        const Step& step = plan_.steps[waiting_steps_[i]];
        if (step.when_node != n.id_ || !holds(step)) {
            ++i;
            continue;
        }
        waiting_steps_.erase(waiting_steps_.begin() + static_cast<std::ptrdiff_t>(i));
        take_step(step);
        if (!n.alive()) return;
    }
}

// To be called when that part has done what was due. One step may make the next one due, but not for ever.
void World::judge_deadline(SimNode& n, const char* part, Instant deadline) {
    constexpr unsigned kRoundsMax = 4;
    if (deadline > queue_.now()) return void(n.sleepless_.erase(part));
    if (++n.sleepless_[part] <= kRoundsMax) return;
    history_.violate("Sleep", "at %lld ms a deadline of the %s of node %u stays in the past", static_cast<long long>(queue_.now().ns / 1'000'000), part, n.id_);
    over_ = true;
}

void World::schedule_worker(SimNode& n) {
    if (n.worker_scheduled_ || !n.worker_ || !n.worker_->has_work() || !n.works(kCpg)) return;
    n.worker_scheduled_ = true;
    queue_.at(queue_.now() + microseconds(static_cast<std::int64_t>(1 + chance_.below(n.worker_delay_us_ + 1))),
              {Event::Kind::worker, n.id_, n.worker_generation_, nullptr});
}

// It is as late as the cpg worker of a node that is not slow.
void World::schedule_quorum(SimNode& n) {
    if (!n.quorum_) return;
    const Instant due = n.quorum_->due(queue_.now());
    const Duration late = microseconds(plan_.worker_delay_us + 1);
    if (due == kNever || due + late >= n.quorum_at_ || !n.works(kQuorum)) return;
    n.quorum_at_ = due + Duration{1 + static_cast<std::int64_t>(chance_.below(static_cast<std::uint64_t>(late.ns)))};
    queue_.at(n.quorum_at_, {Event::Kind::quorum, n.id_, ++n.quorum_generation_, nullptr});
}

bool World::holds(const Step& step) {
    if (step.when_node == 0 || step.when_node > plan_.nodes) return false;
    SimNode& n = at(step.when_node);
    if (!n.alive() || n.booting()) return false;
    const totem::State state = n.node_->totem().state();
    switch (step.when) {
    case When::always: return true;
    case When::synchronising: return state == totem::State::operational && !n.node_->sync().complete();
    case When::gather: return state == totem::State::gather;
    case When::commit: return state == totem::State::commit;
    case When::recovery: return state == totem::State::recovery;
    case When::operational: return state == totem::State::operational && n.node_->sync().complete();
    case When::counted: return n.quorum_ && n.quorum_->quorate() && n.quorum_->members() == plan_.nodes;
    case When::reading: return n.keys_->stage() == "preparing";
    case When::trying: return n.keys_->stage() == "trying";
    case When::applying: return n.keys_->stage() == "applying";
    case When::switching: return n.keys_->stage() == "switching";
    case When::voting: return n.node_->awaited().service == sync::kVotequorum;
    case When::sending: return n.worker_ && !n.worker_->drained();
    }
    return false;
}

node::Config World::node_config(const SimNode& n) const {
    const File& file = n.in_force_;
    node::Config config;
    totem::Config& t = config.totem;
    t.self = n.id_;
    t.nodes = file.nodes;
    t.token = n.token_;
    // A node that rested the token for longer than another waits for it would break every ring, as with Corosync.
    t.token_retransmit = milliseconds(plan_.token().ms() * 10 / 42);
    t.hold = milliseconds(std::max<std::int64_t>(14, t.token_retransmit.ms() * 8 / 10 - 10));
    t.consensus = n.timeout() - n.token_;
    t.join = milliseconds(50);
    t.merge = milliseconds(200);
    t.fail_recv_const = plan_.fail_recv;
    t.miss_count_const = plan_.miss_count;
    t.window_size = plan_.window;
    t.max_messages = plan_.max_messages;
    t.adaptive_window = plan_.window == totem::Config{}.window_size;
    t.quick_requests = plan_.miss_count == totem::Config{}.miss_count_const;
    t.quick_rest = plan_.quick_rest != 0;
    t.relay = static_cast<totem::Config::Relay>(plan_.relay);
    if (plan_.as_corosync != 0) t.adaptive_window = t.quick_requests = t.quick_rest = false, t.relay = totem::Config::Relay::never;
    t.first_seq = plan_.first_seq;
    t.netmtu = plan_.netmtu;
    t.cancel_token_hold_on_retransmit = plan_.cancel_hold;
    t.random_seed = scrambled(plan_.seed) * 64 + n.id_;
    config.expected_votes = file.votes_of(file.nodes) + file.device;
    config.votequorum = file.by_list == 0;
    config.stay_alone = plan_.stay_alone();
    config.votes = file.votes_of({n.id_});
    config.witness = file.witness ? "0" : "";
    config.further = plan_.supervised != 0 ? service_set(kForeignService) : 0;
    config.preferred = plan_.prefer;
    config.config_version = file.version;
    config.outdated_stays = plan_.outdated == 0;
    config.rule = config::derive(file.snapshot()).rule;
    if (file.device != 0) config.device_sync_timeout = config.rule.device_sync_timeout;
    return config;
}

std::unique_ptr<node::Node> World::make_node(SimNode& n) {
    node::Config config = node_config(n);
    config.rounds_from = ++n.lives_ << 32;
    config.session = n.lives_;
    config.stopped_in = std::exchange(n.stopped_in_, 0);
    config.witness_choice = witness_.begin(n.id_);
    if (n.slow_disk_ && !n.grants_lost_) n.slow_disk_->flush();
    if (n.slow_disk_ && n.grants_lost_) history_.nodes[n.id_].highest_seq = history_.nodes[n.id_].highest_client_seq = 0;
    n.stored_lease_ = mutator_ != nullptr && mutator_->forgets_length() ? n.timeout() : std::max(n.stored_lease_, n.timeout());
    if (std::exchange(n.grants_lost_, false))
        for (NodeId id = 1; id <= plan_.nodes; ++id) n.granted_[id] = queue_.now() + quorum::binding(n.stored_lease_);
    if (mutator_ == nullptr || !mutator_->forgets_grants()) config.granted = n.granted_;
    if (mutator_ != nullptr)
        for (auto& [id, until] : config.granted) until = until + mutator_->longer_inherited();
    ++n.generation_;
    ++n.timer_generation_;
    n.timer_at_ = kNever;
    n.own_next_ = n.at_risk_since_ = 0;
    n.disk_hangs_ = false;
    n.inbox_.clear();
    close_knet(n);
    if (plan_.disk_ms != 0) n.slow_disk_.emplace(n.disk_, milliseconds(plan_.disk_ms));
    auto made = std::make_unique<node::Node>(config, n.slow_disk_ ? n.slow_disk_->at(queue_.now()).first() : n.disk_, n);
    made->on_stored_length(n.stored_lease_);
    made->limit_frames(plan_.netmtu, plan_.as_corosync != 0 ? 0 : Network::kPacket);
    n.workers_ = std::make_unique<node::Workers>(*made, n);
    n.lifecycle_ = std::make_unique<node::Lifecycle>(*made, *n.workers_, n);
    return made;
}

void World::attach(SimNode& n) {
    take_link(n, {kCpg, n.link.incarnation});
    take_link(n, {kQuorum});
    n.node_->attach(service_set(static_cast<std::uint32_t>(wire::Service::cfg)), n.keys_.get());
}

void World::start(SimNode& n) {
    n.restarts_ = n.stopping_;
    if (n.alive()) return;
    trace("node %u starts", n.id_);
    ++n.worker_generation_;
    n.paused_ = n.stopping_ = n.worker_scheduled_ = n.keys_scheduled_ = n.ready_ = n.transitional_ = false;
    take_file(n);
    n.token_ = n.token_on_disk_;
    n.node_ = make_node(n);
    observer_.node_reset(n.id_);
    n.worker_ = std::make_unique<Worker>(n.id_, observer_, mutator_, *this, history_);
    n.quorum_ = std::make_unique<QuorumWorker>(n.id_, n.in_force_, n.token_, plan_, promises_, arbiter_, mutator_);
    n.quorum_at_ = kNever;
    n.keys_ = std::make_unique<Keys>(n.id_, n.lives_, n.node_, plan_.file(0).nodes, key_, mutator_, Keys::Around{history_, addresses_, network_, n.edit_, n.readable_edit_});
    n.link = {};
    if (plan_.supervised != 0) {
        n.processes_ = std::make_unique<Processes>(n, n.timeout(), mutator_, chance_, queue_.now());
    } else {
        attach(n);
        n.lifecycle_->start(queue_.now());
    }
    settle(n);
}

void World::drop_clients(SimNode& n) {
    n.ready_ = false;
    for (Client& c : clients_) {
        if (c.node() != n.id_) continue;
        c.dropped(observer_);
        c.forget_ops();
    }
}

void World::end_node(SimNode& n) {
    const bool again = n.restarts_;
    if (n.stopping_ && !n.slow_disk_ && !n.disk_fails_) n.stopped_in_ = n.disk_;
    stop(n);
    disturb();
    if (again) start(n);
}

void World::stop(SimNode& n) {
    if (!n.alive()) return;
    drop_clients(n);
    collect_events(n);
    n.processes_.reset();
    n.processes_at_ = kNever;
    n.plain_ = {};
    n.struck_for_ = {};
    n.node_.reset();
    n.worker_.reset();
    n.keys_.reset();
    n.quorum_.reset();
    arbiter_.forget(n.id_);
    promises_.notified(n.id_, {}, queue_.now());
    n.inbox_.clear();
    close_knet(n);
    ++n.generation_;
    ++n.timer_generation_;
    ++n.worker_generation_;
    n.paused_ = n.hangs_ = n.stopping_ = n.restarts_ = n.ready_sent_ = false;
}

void World::resume(SimNode& n) {
    if (!n.alive() || !n.paused_) return;
    trace("node %u runs on with %zu frames waiting", n.id_, n.inbox_.size());
    n.lifecycle_->read_quorum_state(queue_.now());    // each round of the process begins with that
    n.paused_ = n.hangs_ = false;
    if (n.lifecycle_->misled() != nullptr) return exit_membership(n);
    resume_knet(n);
    // Whether the timers or the sockets are looked at first after a pause is anybody's guess.
    const bool timers_first = chance_.percent(50);
    if (timers_first && n.node_->deadline() <= queue_.now()) n.node_->on_time(queue_.now());
    std::deque<Frame> inbox = std::exchange(n.inbox_, {});
    for (const Frame& f : inbox) {
        n.note_held(*f);
        n.node_->on_frame(*f, queue_.now());
    }
    n.timer_at_ = kNever;
    settle(n);
}

void World::renew_membership(SimNode& n) {
    collect_events(n);
    n.node_ = make_node(n);
    observer_.membership_reset(n.id_);
    n.transitional_ = true;
    n.quorum_->take_over();
    const unsigned again = n.worker_->take_over();
    trace("node %u: the membership process is replaced; %u own messages are given again", n.id_, again);
    ++history_.figures.taken_over;
    history_.figures.given_again += again;
    n.keys_->transport_replaced();
    n.keys_scheduled_ = false;
}

// The worker and its clients go on; the other nodes see a member that ends and comes back.
void World::replace_membership(SimNode& n, Duration gap) {
    if (!n.alive() || n.paused_ || n.stopping_ || n.booting()) return;
    renew_membership(n);
    attach(n);
    queue_.at(queue_.now() + gap, {Event::Kind::boot, n.id_, n.generation_, nullptr});
    settle(n);
}

bool World::understands(const SimNode& to, const SimNode& from, std::size_t bytes) {
    if (!list_each_other(to, from)) return false;
    if (to.keys_ && from.keys_ && (to.keys_->network() != from.keys_->network() || !addresses_.carries(to.keys_->network(), from.id_, to.id_, bytes)))
        return false;
    if (!to.alive() || !from.keys_ || to.keys_->accepts(from.keys_->sends())) return true;
    ++history_.figures.refused_frames;
    const totem::Totem &a = to.node_->totem(), &b = from.node_->totem();
    const bool together = !to.booting() && a.state() == totem::State::operational && b.state() == totem::State::operational && a.ring() == b.ring();
    // Two rings that have decided on two keys cannot stay together.
    const bool same = to.keys_->in_force() == from.keys_->in_force();
    if (together && same && to.keys_->changed_in() == a.ring().seq && from.keys_->changed_in() == a.ring().seq)
        history_.violate("K1", "node %u refuses a frame of node %u in ring %s: %s; there: %s", to.id_, from.id_, text(a.ring()).c_str(),
                         to.keys_->describe().c_str(), from.keys_->describe().c_str());
    return false;
}

void World::renew_cpg(SimNode& n) {
    collect_events(n);
    ++n.worker_generation_;
    n.worker_scheduled_ = false;
    observer_.worker_reset(n.id_);
    n.worker_ = std::make_unique<Worker>(n.id_, observer_, mutator_, *this, history_);
}

void World::replace_worker(SimNode& n) {
    if (!n.alive() || n.paused_ || n.stopping_ || n.booting()) return;
    trace("node %u: the cpg worker is replaced", n.id_);
    drop_clients(n);
    take_link(n, {kCpg, n.link.incarnation + 1});
    settle(n);
}

void World::take_step(const Step& step) {
    const auto in_range = [&](std::uint32_t node) { return node >= 1 && node <= plan_.nodes; };
    const bool about_client = step.act >= Act::join;
    const bool about_witness = step.act >= Act::witness_loss && step.act <= Act::witness_restore;
    if (step.act != Act::partition && step.act != Act::heal && step.act != Act::limit_network && !about_witness && !in_range(step.node)) return;
    if (about_client && (step.client < 1 || step.client > plan_.clients_per_node)) return;
    trace("step: %s", to_text(step).c_str());
    if (!about_client) survey();
    if (!about_client) note_quorate_members(step);
    const bool lasts = step.act == Act::pause || step.act == Act::hang || step.act == Act::roll_back || step.act == Act::replace_membership;
    const Duration length = lasts ? microseconds(static_cast<std::int64_t>(step.a)) : Duration{};
    const bool may_stall = step.act != Act::pause && step.act != Act::roll_back && length > plan_.token();
    if (!about_client) disturb(may_stall ? length + plan_.stay_alone() : length);
    if (step.act == Act::hang || step.act == Act::fault)
        at(step.node).late_until_ = std::max(at(step.node).late_until_, queue_.now() + microseconds(static_cast<std::int64_t>(step.a)));
    const auto ask = [&](Op op) {
        Client& c = client(step.node, step.client);
        if (!at(step.node).alive()) return;
        c.add(std::move(op));
        queue_.at(queue_.now(), {Event::Kind::client, index(c), 0, nullptr});
    };
    switch (step.act) {
    case Act::start: start(at(step.node)); break;
    case Act::crash:
        stop(at(step.node));
        at(step.node).grants_lost_ = plan_.boots != 0;   // the machine boots, or else just the processes were killed
        break;
    case Act::leave_ring: {
        SimNode& n = at(step.node);
        if (n.processes_) {
            n.stopping_ = true;
            n.processes_->stop(queue_.now());
            schedule_processes(n);
        }
        if (!n.alive() || n.paused_ || n.stopping_ || n.booting()) break;
        n.stopping_ = true;
        promises_.notified(n.id_, {}, queue_.now());
        n.workers_->remove({kQuorum}, queue_.now());
        n.quorum_.reset();
        settle(n);
        for (Client& c : clients_)
            if (c.node() == n.id_ && c.conn() != 0) {
                n.worker_->disconnect(c.conn());
                c.dropped(observer_);
            }
        schedule_worker(n);
        queue_.at(queue_.now() + milliseconds(20), {Event::Kind::resume, n.id_, n.generation_, nullptr});
        break;
    }
    case Act::pause: case Act::hang: case Act::roll_back: {
        SimNode& n = at(step.node);
        if (!n.alive() || n.paused_ || n.stopping_ || n.booting()) break;
        if (step.act == Act::roll_back) n.send_what_it_forgets();
        n.paused_ = true;
        n.hangs_ = step.act == Act::hang;
        if (!n.hangs_) promises_.stands_still(n.id_, true);
        queue_.at(queue_.now() + microseconds(static_cast<std::int64_t>(step.a)), {Event::Kind::resume, n.id_, n.generation_, nullptr});
        break;
    }
    case Act::partition: network_.partition(step.components); break;
    case Act::heal: network_.heal(); break;
    case Act::cut:
        ++history_.figures.one_way;
        network_.cut(step.node, step.other, true);
        break;
    case Act::mend: network_.cut(step.node, step.other, false); break;
    case Act::deaf: network_.set_deaf(step.node, true); break;
    case Act::hear: network_.set_deaf(step.node, false); break;
    case Act::loss: network_.set_loss(step.node, step.other, static_cast<std::uint32_t>(step.a)); break;
    case Act::link_loss: network_.set_link_loss(step.node, step.other, static_cast<std::uint32_t>(step.b), static_cast<std::uint32_t>(step.a)); break;
    case Act::interface: network_.set_interface(step.node, step.other, static_cast<std::uint32_t>(step.a)); break;
    case Act::slow: at(step.node).worker_delay_us_ = step.a == 0 ? plan_.worker_delay_us : static_cast<std::uint32_t>(step.a); break;
    case Act::starve: at(step.node).starved_us_ = static_cast<std::uint32_t>(step.a); break;
    case Act::disk_fails: at(step.node).disk_fails_ = true; break;
    case Act::disk_hangs: at(step.node).disk_hangs_ = true; break;
    case Act::disk_works: at(step.node).mend_disk(); break;
    case Act::lag: network_.set_lag(step.node, step.other, static_cast<std::uint32_t>(step.a)); break;
    case Act::jitter: network_.set_jitter(step.node, step.other, static_cast<std::uint32_t>(step.a)); break;
    case Act::witness_path: case Act::witness_name: case Act::witness_rekey: case Act::witness_disk: case Act::witness_add: case Act::witness_second: case Act::witness_reinstall:
    case Act::witness_loss: case Act::witness_stop: case Act::witness_start: case Act::witness_wipe: case Act::witness_restore: witness_.take_step(step); break;
    case Act::serve: at(step.node).serving_ = step.other != 0; break;
    case Act::device_loss: arbiter_.lose(step.node); break;
    case Act::token: change_token(at(step.node), milliseconds(static_cast<std::int64_t>(step.a)), static_cast<TokenChange>(step.b)); break;
    case Act::mtu: network_.set_mtu(step.node, step.other, static_cast<std::uint32_t>(step.a)); break;
    case Act::fault: strike(at(step.node), step.other, static_cast<Fault>(step.b), microseconds(static_cast<std::int64_t>(step.a))); break;
    case Act::replace_worker: replace_worker(at(step.node)); break;
    case Act::replace_membership: replace_membership(at(step.node), microseconds(static_cast<std::int64_t>(step.a))); break;
    case Act::new_key: {
        ++key_;
        ++history_.figures.new_keys;
        for (const auto& each : nodes_)
            if (each->alive()) each->keys_->replace_file(key_);
        [[fallthrough]];
    }
    case Act::ask: {
        SimNode& n = at(step.node);
        if (!n.alive() || n.paused_ || n.stopping_ || n.booting()) break;
        n.keys_->reload();
        settle(n);
        break;
    }
    case Act::edit: {
        SimNode& n = at(step.node);
        n.edit_ = {static_cast<std::uint32_t>(step.a), static_cast<std::uint32_t>(step.b), step.c != 0};
        if (!n.edit_.broken) n.readable_edit_ = n.edit_;
        break;
    }
    case Act::limit_network: addresses_.limit(static_cast<std::uint32_t>(step.a), step.node, step.other, static_cast<std::uint32_t>(step.b)); break;
    case Act::give: at(step.node).on_disk_ = plan_.file(step.a); break;
    case Act::reload: reload(at(step.node)); break;
    case Act::join: ask({.kind = Op::Kind::join, .group = "g" + std::to_string(step.a)}); break;
    case Act::leave: ask({.kind = Op::Kind::leave, .group = ""}); break;
    case Act::finalize: ask({.kind = Op::Kind::finalize, .group = ""}); break;
    case Act::disconnect: {
        Client& c = client(step.node, step.client);
        SimNode& n = at(step.node);
        if (!n.alive() || n.stopping_ || c.conn() == 0) break;
        n.worker_->disconnect(c.conn());
        c.dropped(observer_);
        c.forget_ops();
        schedule_worker(n);
        break;
    }
    case Act::multicast:
        ask({.kind = Op::Kind::multicast, .group = "", .size = step.a, .count = step.b, .part = 0, .safe = (step.c & kFlagSafe) != 0, .with_reply = (step.c & kFlagSync) != 0, .awaited = (step.c & kFlagAwaited) != 0});
        break;
    case Act::parts:
        ask({.kind = Op::Kind::parts, .group = "", .size = step.a, .count = 1, .part = std::max<std::uint64_t>(1, step.b), .safe = (step.c & kFlagSafe) != 0});
        break;
    }
}

// A1, white box: when Totem hands out a SAFE message in the regular part, every node of the ring must hold the frame in
// which it begins.
void World::check_safe_held(SimNode& n, ByteView body) {
    if (n.transitional_ || body.size() < kPayloadOffset + kContentHeader) return;
    std::uint32_t id = kNone;
    if (!read_content(body.subspan(kPayloadOffset), id) || id >= history_.messages.size()) return;
    const Message& m = history_.messages[id];
    const auto& formed = history_.nodes[n.id_].formed;
    if (!m.safe || formed.empty() || formed.back().ring != m.frame_ring) return;
    for (const NodeId member : formed.back().members)
        if (!at(member).holds(m.frame_ring, m.frame_seq))
            history_.violate("A1", "node %u delivers SAFE message %u (frame %u of ring %s) in the regular part while node %u does not hold it", n.id_, id,
                             m.frame_seq, text(m.frame_ring).c_str(), member);
}

}  // namespace motet::sim
