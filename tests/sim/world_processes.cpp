// The links between a node's processes, their faults, and the promises Notice, Recovery and Containment; see world.h.
#include <numeric>

#include "tests/sim/world.h"

namespace motet::sim {
namespace {

constexpr std::array<ServiceSet, kAdmin> kServicesOf{
    0, service_set(sync::kCpg),     service_set(sync::kCmap) | service_set(1), QuorumWorker::kServices,
    0, service_set(kForeignService)};
constexpr std::array kOwnServices{kCpg, kConfdb, kQuorum};
// Faults that are shorter than this altogether cost no client its connection.
constexpr Duration kHarmless = milliseconds(5500);

}  // namespace

// --- what the cores ask of a node

LinkedWorker* SimNode::linked(Process worker) {
    if (worker == kCpg) return this;
    if (worker == kQuorum) return quorum_.get();
    return plain_.at(worker).get();
}

bool SimNode::attached(Process worker) {
    const LinkedWorker* const one = linked(worker);
    return one != nullptr && workers_->has({worker, one->link.incarnation}) && one->broken() == nullptr;
}

bool SimNode::works(Process worker) {
    if (!processes_) return !paused_ || (hangs_ && worker == kQuorum);
    const LinkedWorker* const one = linked(worker);
    return one != nullptr && one->broken() == nullptr &&
           processes_->serves(worker, one->link.incarnation, world_.queue_.now());
}

wire::Fencers SimNode::fencers() {
    if (!processes_) return {.sbd = id_ % 2 == 1, .serving = serving_};
    const wire::Fencers all = wire::Fencers::of(world_.plan_.fencers);
    const std::size_t members = world_.history_.nodes[id_].last_members.size();
    return {.dlm = all.dlm && members > 1, .pacemaker = all.pacemaker && members > 1, .sbd = all.sbd && members > 0};
}

void SimNode::give_up(node::LinkId id, const char* why) {
    world_.trace("node %u gives %s up: %s", id_, kProcessNames.at(id.worker), why);
    if (!processes_) return world_.history_.violate("Containment", "node %u gives up a worker that works: %s", id_, why);
    processes_->send(control::header_of(control::LinkBroken{id.worker, id.incarnation}), world_.queue_.now());
    if (world_.mutator_ != nullptr && world_.mutator_->awaits_no_confirmation()) presumed_ended_ = id;
}

bool SimNode::has_deliveries(Process worker) { return linked(worker) != nullptr && !linked(worker)->has_read_all(); }

void SimNode::disconnect_clients(Process worker) {
    world_.trace("node %u: the clients of %s are disconnected", id_, kProcessNames.at(worker));
    if (worker == kCpg) world_.drop_clients(*this);
    if (worker == kQuorum) {
        world_.arbiter_.forget(id_);
        world_.promises_.notified(id_, {}, world_.queue_.now());
    }
    if (processes_->state().stopping()) return;
    ++world_.history_.figures.disconnected;
    if (struck_for_[worker] == Duration{} ||
        std::accumulate(struck_for_.begin(), struck_for_.end(), Duration{}) < kHarmless)
        world_.history_.violate("Containment", "node %u disconnects the clients of %s without need", id_,
                                kProcessNames.at(worker));
}

// The next process exists from now on, and waits for the supervisor's `go`.
void SimNode::membership_ended() {
    paused_ = hangs_ = ready_sent_ = false;
    world_.renew_membership(*this);
    if (plain_[kConfdb]) plain_[kConfdb]->sync_started();
}

// --- the world

void World::take_link(SimNode& n, node::LinkId id) {
    if (n.linked(id.worker) == nullptr || n.linked(id.worker)->link.incarnation != id.incarnation) {
        if (id.worker == kCpg) {
            renew_cpg(n);
        } else if (id.worker == kQuorum) {
            n.quorum_ = std::make_unique<QuorumWorker>(n.id_, n.in_force_, n.token_, plan_, promises_, arbiter_, mutator_);
        } else {
            if (id.worker == kConfdb) n.keys_->worker_replaced(n.lives_ << 16 | id.incarnation);
            n.plain_.at(id.worker) = std::make_unique<PlainWorker>(id.worker == kConfdb ? n.keys_.get() : nullptr);
        }
        n.linked(id.worker)->link = {.incarnation = id.incarnation};
    }
    n.workers_->add(id, kServicesOf.at(id.worker), *n.linked(id.worker), queue_.now());
}

void World::read_control(SimNode& n) {
    if (const auto id = std::exchange(n.presumed_ended_, std::nullopt)) n.workers_->remove(*id, queue_.now());
    while (const std::optional<control::Header> message = n.processes_->receive()) {
        const auto type = static_cast<control::Type>(message->type);
        const auto link = control::fields_of<control::Link>(*message);
        const node::LinkId id{static_cast<std::uint32_t>(link.worker), link.incarnation};
        if (type == control::Type::go) n.lifecycle_->start(queue_.now());
        if (type == control::Type::stop) n.lifecycle_->stop(queue_.now());
        if (type == control::Type::link) message->n != 0 ? take_link(n, id) : n.workers_->remove(id, queue_.now());
    }
}

void World::exit_membership(SimNode& n) {
    if (n.lifecycle_->misled() != nullptr) {
        trace("node %u ends for the sake of %s", n.id_, n.lifecycle_->misled());
        ++history_.figures.ended;
        judge_loss_of_node(n);
        n.processes_->send(control::header_of(control::Fatal{.exit_code = supervisor::kExitGaveUp}), queue_.now());
    }
    n.processes_->exit(queue_.now());
    schedule_processes(n);
}

void World::schedule_processes(SimNode& n) {
    if (!n.processes_) return;
    Instant due = n.processes_->deadline(queue_.now());
    for (Process worker = kCpg; worker < kAdmin; ++worker)
        if (n.plain_[worker] && n.works(worker) && n.has_deliveries(worker))
            due = std::min(due, queue_.now() + microseconds(plan_.worker_delay_us));
    if (due >= n.processes_at_) return;
    n.processes_at_ = due;
    queue_.at(due, {Event::Kind::processes, n.id_, ++n.processes_generation_, nullptr});
}

void World::run_processes(SimNode& n) {
    n.processes_at_ = kNever;
    n.processes_->run(queue_.now());
    if (n.processes_->has_quit()) return end_node(n);
    if (!n.processes_->is_late(kSupervisor, queue_.now()))
        judge_deadline(n, "supervisor", n.processes_->state().deadline());
    n.stopping_ |= n.processes_->state().stopping();
    for (Process worker = kCpg; worker < kAdmin; ++worker)
        if (n.plain_[worker] && n.works(worker)) n.plain_[worker]->work();
    if (!n.works(kQuorum)) promises_.stands_still(n.id_, true);
    n.quorum_->keep_device_waiting(!n.works(kQuorum), queue_.now());
    if (n.processes_->is_late(kMembership, queue_.now()))
        n.paused_ = n.hangs_ = true;
    else
        resume(n);
    settle(n);
}

void World::strike(SimNode& n, Process process, Fault fault, Duration length) {
    if (!n.processes_) return;
    const bool dies = fault == Fault::killed || fault == Fault::state_lost;
    if (process == kSupervisor && dies) return stop(n);
    // The supervisor doubles its pause between two tries to start a process.
    const Duration pause = fault != Fault::no_start ? Duration{} : std::min(length + milliseconds(50), seconds(10));
    const bool loses_link = fault == Fault::state_lost || fault == Fault::overflow;
    n.struck_for_[process] = n.struck_for_[process] + (loses_link ? kHarmless : length + pause + milliseconds(50));
    const bool may_stay_alone = wire::Fencers::of(plan_.fencers).sbd && (process == kMembership || process == kSupervisor);
    disturb(length + pause + (may_stay_alone ? plan_.stay_alone() : Duration{}));
    if (fault == Fault::overflow && process < kAdmin && runs(n) && n.attached(process)) {
        n.linked(process)->link.overflown = true;
        settle(n);
        if (!n.alive()) return;  // A step that has waited for this moment has ended the node.
    }
    n.processes_->strike(process, fault, length, queue_.now());
    run_processes(n);
}

// --- the promises

void World::judge_loss_of_node(const SimNode& n) {
    const auto struck = [&](Process process) { return n.struck_for_[process] != Duration{}; };
    if (n.processes_ && !struck(kMembership) && !(struck(kSupervisor) && std::ranges::any_of(kOwnServices, struck)))
        history_.violate("Containment", "node %u goes for a fault that may only cost a service", n.id_);
}

// This is what a contender for a lock sees. Order covers the processes that leave with their node.
void World::judge_notice(const Seen& event) {
    constexpr std::uint32_t kProcessDown = 5;
    if (plan_.supervised == 0 || event.kind != Entry::Kind::view) return;
    for (const Address& gone : event.view.left)
        for (const Life& life : history_.lives)
            if (gone.reason == kProcessDown && gone.key() == Key{life.node, life.pid} && life.end == Life::End::alive &&
                promises_.reads_quorate(life.node))
                history_.violate("Notice", "node %u hears of the end of %s, which is connected and reads 'quorate'",
                                 event.node, text(history_, life.id).c_str());
}

// The clients of the other services are not simulated, so this looks at the links that the supervisor holds for them.
void World::judge_notice(SimNode& n) {
    for (const Process worker : kOwnServices) {
        const std::uint64_t link = n.linked(worker) != nullptr ? n.linked(worker)->link.incarnation : 0;
        if (link != 0 && link == n.processes_->state().link(worker) && !n.workers_->has({worker, link}))
            history_.violate("Notice", "node %u synchronises without %s, whose clients are connected", n.id_,
                             kProcessNames.at(worker));
    }
}

// Pacemaker may be stuck on that disk, so only a failed query makes sbd reset the node in time.
void World::judge_watchdog(SimNode& n) {
    const std::optional<bool> answered = n.quorum_->answers_sbd();
    if (!answered) return;
    const bool quorate = promises_.reads_quorate(n.id_), counted = promises_.ring_read(n.id_).seq >= n.at_risk_since_;
    const bool at_risk = n.at_risk_since_ != 0;
    history_.figures.unanswered += at_risk && !*answered;
    if (at_risk && *answered != (quorate && counted))
        history_.violate(
            "Watchdog", "at %lld ms node %u, which has lost peers and its disk, %s",
            static_cast<long long>(queue_.now().ns / 1'000'000), n.id_,
            *answered ? "answers sbd without a new quorum" : "leaves sbd unanswered although it has found quorum");
}

void World::judge_recovery(SimNode& n) {
    const RingId ring = n.node_->totem().ring();
    const auto in_ring = [&](Process worker) {
        if (!n.attached(worker) || !n.works(worker)) return false;
        if (worker == kCpg) return observer_.announced(n.id_) == ring;
        return (worker == kQuorum ? n.quorum_->synchronised() : n.plain_.at(worker)->synchronised()) == ring;
    };
    for (Process child = 0; child < kSupervisor; ++child)
        if (n.processes_->state().phase(child) != supervisor::Phase::ready ||
            (child != kMembership && child != kAdmin && !in_ring(child)))
            history_.violate("Recovery", "at %lld ms %s of node %u does not work, 2 T after the last fault",
                             static_cast<long long>(queue_.now().ns / 1'000'000), kProcessNames.at(child), n.id_);
}

}  // namespace motet::sim
