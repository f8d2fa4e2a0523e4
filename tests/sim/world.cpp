// Running a plan; see world.h. What happens to single nodes stands in world_node.cpp, the end of a run in world_end.cpp.
#include "tests/sim/world.h"

#include <algorithm>
#include <cstdarg>
#include <cstdio>

#include "tests/sim/content.h"

namespace motet::sim {

World::World(const Plan& plan, History& history, Mutator* mutator, int trace)
    : plan_(plan), history_(history), mutator_(mutator), trace_(trace), network_(plan, queue_), observer_(history), promises_(plan, history), chance_(plan.seed, 2),
      processors_(plan.has_machines() ? plan.nodes : plan.processors) {
    for (NodeId id = 1; id <= plan.nodes; ++id) {
        nodes_.push_back(std::make_unique<SimNode>(*this, id, plan.seed));
        nodes_.back()->worker_delay_us_ = plan.worker_delay_us;
        nodes_.back()->token_ = nodes_.back()->token_on_disk_ = plan.token();
        nodes_.back()->grants_lost_ = plan.cold != 0;
        nodes_.back()->on_disk_ = nodes_.back()->in_force_ = plan.file(0);
        for (std::uint32_t slot = 1; slot <= plan.clients_per_node; ++slot) {
            clients_.emplace_back(id, slot);
            clients_.back().reuse_pid = plan.reuse_pids;
            clients_.back().conns = &conns_;
            clients_.back().pids = &pids_;
        }
    }
}

World::~World() = default;

void World::trace(const char* format, ...) {
    if (!trace_) return;
    std::printf("%10.3f ms  ", static_cast<double>(queue_.now().ns) / 1e6);
    va_list args;
    va_start(args, format);
    std::vprintf(format, args);
    va_end(args);
    std::putchar('\n');
}

void World::run() {
    for (std::uint32_t i = 0; i < plan_.steps.size(); ++i)
        queue_.at(Instant{} + microseconds(plan_.steps[i].at_us), {Event::Kind::step, i, 0, nullptr});
    for (NodeId id = 1; id <= plan_.nodes; ++id)
        if (std::find(plan_.late.begin(), plan_.late.end(), id) == plan_.late.end()) start(at(id));
    disturb();
    if (plan_.flows_us != 0) judge_flow();
    run_until(Instant{} + microseconds(plan_.end_us));
    for (const auto& n : nodes_)
        if (std::uint64_t& least = history_.figures.packet_size; n->knet_ && (least == 0 || n->knet_->ip_packet_size() < least)) least = n->knet_->ip_packet_size();
    note_outcome();
    finish();
    history_.figures.frames = network_.frames();
    history_.figures.fail_to_receive = gave_up();
    history_.figures.virtual_ms = static_cast<std::uint64_t>(queue_.now().ns / 1000000);
    for (const auto& n : nodes_) {
        if (!n->alive()) continue;
        history_.figures.retransmits += n->core()->totem().counters().mcast_retransmitted;
        history_.figures.relayed += n->core()->totem().counters().mcast_relayed;
        history_.figures.relay_pauses += n->core()->totem().counters().relay_pauses;
    }
}

void World::run_until(Instant end) {
    const std::uint64_t events_max = std::max<std::uint64_t>(4000000, 2000ull * plan_.nodes * plan_.nodes);
    while (!over_ && !queue_.empty() && queue_.next() <= end) {
        if (availability_due_ <= queue_.next()) judge_availability();
        promises_.judge(queue_.next());
        if (queue_.now() - surveyed_at_ >= plan_.timeout() / 32) survey();
        dispatch(queue_.take());
        if (++history_.figures.events == events_max) {
            history_.violate("E5", "more than %llu events after %lld ms: the cluster is busy with itself",
                             static_cast<unsigned long long>(events_max), static_cast<long long>(queue_.now().ns / 1000000));
            over_ = true;
        }
        if (history_.violations.size() >= History::kViolationsMax) over_ = true;
    }
}

// What would cost too much after each event is looked at often enough, and before each step.
void World::survey() {
    const Duration since = queue_.now() - std::exchange(surveyed_at_, queue_.now());
    judge_departures(since);
    await_libknet();
    count_truth(since);
}

void World::handle_frame(SimNode& n, ByteView frame) {
    if (trace_ > 1) trace("node %u <- %s", n.id_, describe_frame(frame).c_str());
    if (const auto probe = trial::decode_probe(frame)) return n.keys_->on_probe(*probe);
    n.note_held(frame);
    n.node_->on_frame(frame, queue_.now());
    settle(n);
}

void World::handle_time(SimNode& n) {
    n.timer_at_ = kNever;
    n.node_->on_time(queue_.now());
    judge_deadline(n, "ring", n.node_->deadline());
    settle(n);
}

void World::dispatch(Event event) {
    switch (event.kind) {
    case Event::Kind::frame: {
        SimNode& n = at(event.node);
        if (!n.alive() || n.booting() || (event.generation != 0 && event.generation != n.generation_)) return;
        if (!n.paused_ && processors_.empty()) return handle_frame(n, *event.frame);
        if (n.inbox_.size() < plan_.socket_frames) n.inbox_.push_back(event.frame);
        else ++history_.figures.overflow;
        if (!n.paused_) make_runnable(n);
        return;
    }
    case Event::Kind::timer: {
        SimNode& n = at(event.node);
        if (!n.alive() || n.paused_ || event.generation != n.timer_generation_) return;
        return processors_.empty() ? handle_time(n) : make_runnable(n);
    }
    case Event::Kind::packet: return on_packet(at(event.node), event.packet);
    case Event::Kind::knet:
        if (SimNode& n = at(event.node); n.knet_ && !n.paused_ && event.generation == n.knet_generation_) run_knet(n);
        return;
    case Event::Kind::processor: return run_processor(event.node);
    case Event::Kind::processes:
        if (SimNode& n = at(event.node); n.alive() && event.generation == n.processes_generation_) run_processes(n);
        return;
    case Event::Kind::worker: {
        SimNode& n = at(event.node);
        if (!n.alive() || event.generation != n.worker_generation_) return;
        n.worker_scheduled_ = false;
        if (!n.works(kCpg)) return;
        const bool more = n.worker_->work(1 + static_cast<unsigned>(chance_.below(24)), chance_, queue_.now());
        if (n.worker_->synchronised() && !std::exchange(n.ready_, true) && n.processes_) {
            client(n.id_, 1).add({.kind = Op::Kind::join, .group = "g1"});
            pump(index(client(n.id_, 1)));
        }
        settle(n);
        if (more) schedule_worker(n);
        return;
    }
    case Event::Kind::quorum: {
        SimNode& n = at(event.node);
        if (!n.quorum_ || event.generation != n.quorum_generation_) return;
        n.quorum_at_ = kNever;
        if (!n.works(kQuorum)) return;
        const bool was_quorate = n.quorum_->quorate();
        n.quorum_->work(1 + static_cast<unsigned>(chance_.below(24)), queue_.now());
        promises_.stands_still(n.id_, false);
        judge_deadline(n, "quorum worker", n.quorum_->core_deadline());
        judge_watchdog(n);
        if (n.quorum_->quorate() != was_quorate) {
            trace("node %u: %s", n.id_, was_quorate ? "not quorate" : "quorate");
            n.lost_quorum_ |= was_quorate;
            changed_at_ = queue_.now();
        }
        settle(n);
        return;
    }
    case Event::Kind::keys: {
        SimNode& n = at(event.node);
        if (!n.alive() || event.generation != n.lives_) return;
        n.keys_scheduled_ = false;
        if (n.paused_ || (n.processes_ && n.processes_->is_late(kSupervisor, queue_.now()))) return;
        n.keys_->work();
        settle(n);
        return;
    }
    case Event::Kind::boot: {
        SimNode& n = at(event.node);
        if (!n.alive() || !n.booting() || event.generation != n.generation_) return;
        n.lifecycle_->start(queue_.now());
        settle(n);
        return;
    }
    case Event::Kind::step: {
        const Step& step = plan_.steps[event.node];
        if (ended_) return;
        if (step.when == When::always) take_step(step);
        else if (holds(step)) take_step(step);
        else waiting_steps_.push_back(event.node);
        return;
    }
    case Event::Kind::client: pump(event.node); return;
    case Event::Kind::resume: {
        SimNode& n = at(event.node);
        if (!n.alive() || event.generation != n.generation_) return;
        if (n.stopping_) {
            trace("node %u leaves the ring and stops", n.id_);
            n.lifecycle_->stop(queue_.now());
            settle(n);
        } else resume(n);
        return;
    }
    case Event::Kind::to_witness: return witness_.on_request(event.node, *event.frame);
    case Event::Kind::from_witness: {
        SimNode& n = at(event.node);
        if (!n.alive() || n.booting()) return;
        if (n.paused_) return queue_.at(queue_.now() + milliseconds(100), event);
        if (trace_ > 1) trace("node %u <- the witness, verdict %u", n.id_, (*event.frame)[5]);
        witness_.on_answer(n.id_, *n.node_, *event.frame);
        return settle(n);
    }
    case Event::Kind::poll: return;
    }
}

void World::pump(std::uint32_t i) {
    Client& c = clients_[i];
    SimNode& n = at(c.node());
    if (!n.alive() || n.stopping_ || n.worker_ == nullptr) {
        c.forget_ops();
        return;
    }
    const std::uint32_t before = c.conn();
    const std::uint32_t again_us = c.pump(*n.worker_, n.ready_, observer_, history_, queue_.now());
    if (c.conn() != before) client_of_[c.conn()] = i;
    schedule_worker(n);
    if (again_us != 0) queue_.at(queue_.now() + microseconds(again_us), {Event::Kind::client, i, 0, nullptr});
}

// --- what the worker tells the clients

std::uint32_t World::index(const Client& c) const { return static_cast<std::uint32_t>(&c - clients_.data()); }
Client& World::client(NodeId node, std::uint32_t slot) { return clients_[(node - 1) * plan_.clients_per_node + slot - 1]; }

void World::replied(std::uint32_t conn, std::uint64_t request, std::uint32_t error) {
    const auto found = client_of_.find(conn);
    if (found == client_of_.end() || clients_[found->second].conn() != conn) return;
    clients_[found->second].replied(request, error, observer_, history_);
    queue_.at(queue_.now() + microseconds(static_cast<std::int64_t>(1 + chance_.below(40))), {Event::Kind::client, found->second, 0, nullptr});
}

void World::closed(std::uint32_t conn, bool violation) {
    const auto found = client_of_.find(conn);
    if (found == client_of_.end() || clients_[found->second].conn() != conn) return;
    if (violation) history_.violate("E6", "node %u: the service cuts off a well-behaved client", clients_[found->second].node());
    clients_[found->second].dropped(observer_);
    queue_.at(queue_.now() + microseconds(20), {Event::Kind::client, found->second, 0, nullptr});
}

std::uint32_t World::life_of(std::uint32_t conn) {
    const auto found = client_of_.find(conn);
    if (found == client_of_.end() || clients_[found->second].conn() != conn) return kGone;
    return clients_[found->second].life();
}

void World::traced(const Seen& e) {
    judge_notice(e);
    if (!trace_) return;
    std::string what;
    if (e.kind == Entry::Kind::deliver) {
        std::uint32_t id = kNone;
        if (!read_content(e.bytes, id)) id = kNone;
        what = "message " + (id == kNone ? "?" : std::to_string(id)) + " of " + std::to_string(e.bytes.size()) + " bytes from " + std::to_string(e.sender.first) + "/" +
               std::to_string(e.sender.second);
        if (id < history_.messages.size() && history_.messages[id].safe) what += " SAFE";
    } else if (e.kind == Entry::Kind::view) {
        what = "view of " + std::to_string(e.view.members.size());
        for (const Address& a : e.view.left) what += " -" + std::to_string(a.node) + "/" + std::to_string(a.pid) + " reason " + std::to_string(a.reason);
        for (const Address& a : e.view.joined) what += " +" + std::to_string(a.node) + "/" + std::to_string(a.pid) + " reason " + std::to_string(a.reason);
    } else what = "ring " + text(e.ring.ring);
    trace("node %u: %s sees %s%s", e.node, e.life < kGone ? text(history_, e.life).c_str() : "a handle in no group", what.c_str(), e.transitional ? " (transitional)" : "");
}

void World::happened(std::uint32_t conn) {
    const auto found = client_of_.find(conn);
    if (found == client_of_.end() || clients_[found->second].conn() != conn) return;
    if (clients_[found->second].happened(history_)) queue_.at(queue_.now() + microseconds(20), {Event::Kind::client, found->second, 0, nullptr});
}

}  // namespace motet::sim
