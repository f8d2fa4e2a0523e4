// A whole cluster on virtual time: nodes of real cores, their network, their clients, and the plan that disturbs them.
#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "membership/node/lifecycle.h"
#include "membership/totem/carrier.h"
#include "membership/totem/pieces.h"
#include "membership/process/hints.h"
#include "tests/sim/client.h"
#include "tests/sim/disk.h"
#include "tests/sim/history.h"
#include "tests/sim/keys.h"
#include "tests/sim/knet.h"
#include "tests/sim/mutator.h"
#include "tests/sim/network.h"
#include "tests/sim/observer.h"
#include "tests/sim/plan.h"
#include "tests/sim/processes.h"
#include "tests/sim/promises.h"
#include "tests/sim/quorum_worker.h"
#include "tests/sim/witness.h"
#include "tests/sim/worker.h"

namespace motet::sim {

class World;

// One machine. Its disk (the ring sequence and the file) survives a crash, nothing else does.
class SimNode final : public node::Transport, public LinkedWorker, public node::Lifecycle::Host, public node::Workers::Host, public Processes::Owner {
public:
    SimNode(World& world, NodeId id, std::uint64_t seed) : world_(world), id_(id), keys_delay_(seed, 100 + id) {}

    bool alive() const { return node_ != nullptr; }
    node::Node* core() { return node_.get(); }
    bool holds(RingId ring, std::uint32_t seq) const;

private:
    friend class World;
    void multicast(ByteView frame) override;
    void multicast_to(std::span<const NodeId> members, ByteView frame) override;
    void unicast(NodeId to, ByteView frame) override;
    void loop_back(ByteView frame) override;
    bool store_ring_sequence(std::uint64_t seq) override;
    std::uint64_t choose_ring_sequence(std::uint64_t least) override;
    void store_grant(NodeId to, Instant until) override { granted_[to] = until; }
    void to_witness(ByteView request) override;
    void send_what_it_forgets();
    void mend_disk() { disk_fails_ = disk_hangs_ = false, at_risk_since_ = 0; }
    void before_withdrawal() override {}
    void before_start() override {}
    bool all_submitted() override { return worker_->drained() || !attached(kCpg); }
    Duration timeout() const { return token_ + milliseconds(token_.ms() * 12 / 10); }
    bool booting() const { return alive() && lifecycle_->phase() < node::Lifecycle::Phase::running; }
    void sync_started() override;
    void init(std::uint32_t service, sync::Round round, RingId ring, std::span<const NodeId> members,
              std::span<const NodeId> continuing) override;
    void process(std::uint32_t service, sync::Round round) override;
    void activate(std::uint32_t service, sync::Round round) override;
    void abort(std::uint32_t service, sync::Round round) override;
    void complete(RingId ring, bool all_motet) override;
    void message(NodeId from, ByteView body, bool foreign_order, bool of_predecessor) override;
    void numbered(std::uint64_t position) override;
    void own_next(std::uint64_t position) override { own_next_ = position; }
    void feed(FeedRecord record);
    void note_sent(ByteView frame);
    void note_held(ByteView frame);
    std::uint64_t cursor() const override { return worker_->cursor(); }
    bool has_read_all() const override { return worker_->feed_size() == 0; }
    bool activated() const override { return !processes_ || worker_->activated(); }

    // world_processes.cpp
    LinkedWorker* linked(Process worker);
    bool attached(Process worker);      // membership reads its link
    bool works(Process worker);         // and a worker process does
    wire::Fencers fencers() override;
    void give_up(node::LinkId id, const char* why) override;
    void release(std::uint32_t) override {}
    bool has_deliveries(Process worker) override;
    void disconnect_clients(Process worker) override;
    void membership_ended() override;

    World& world_;
    NodeId id_;
    std::unique_ptr<node::Node> node_;
    std::unique_ptr<node::Workers> workers_;
    std::unique_ptr<node::Lifecycle> lifecycle_;
    std::unique_ptr<sim::Worker> worker_;
    std::unique_ptr<QuorumWorker> quorum_;
    std::unique_ptr<Keys> keys_;
    // In a supervised plan.
    std::unique_ptr<Processes> processes_;
    std::array<std::unique_ptr<PlainWorker>, kAdmin> plain_;
    std::array<Duration, kProcesses> struck_for_{};
    std::optional<node::LinkId> presumed_ended_;
    Instant processes_at_ = kNever;
    std::uint64_t processes_generation_ = 0;
    bool ready_sent_ = false;
    // In a plan over knet.
    std::unique_ptr<Knet> knet_;
    TransportHints hints_;
    std::deque<std::shared_ptr<const Packet>> packets_;     // while it stands still
    Instant look_due_, knet_at_ = kNever;
    std::uint64_t knet_generation_ = 0;
    std::uint32_t knet_network_ = 0;
    Instant unlinked_until_;    // Availability does not count on this node before

    std::uint64_t generation_ = 0, worker_generation_ = 0, timer_generation_ = 0, disk_ = 0, stopped_in_ = 0;
    std::uint64_t lives_ = 0, own_next_ = 0;
    Instant timer_at_ = kNever, quorum_at_ = kNever, late_until_{};
    std::uint64_t quorum_generation_ = 0;
    bool runnable_ = false;     // it has a processor, or waits for one
    bool hangs_ = false;        // paused, but the quorum worker runs
    std::map<NodeId, Instant> granted_;
    bool grants_lost_ = false;
    std::map<NodeId, wire::Heartbeat> last_probes_;
    Bytes last_request_;
    unsigned rollbacks_ = 0;    // that it has not noticed
    Duration token_, token_on_disk_, stored_lease_;
    std::optional<SlowDisk> slow_disk_;
    File on_disk_, in_force_;
    Edit edit_, readable_edit_;     // on its disk, and the last one that was not broken
    RingId complete_;           // the last ring that was synchronised
    bool serving_ = false, paused_ = false, stopping_ = false, disk_fails_ = false, worker_scheduled_ = false, keys_scheduled_ = false, ready_ = false, transitional_ = false, unsubmitted_ = false;
    bool disk_hangs_ = false, lost_peers_ = false;
    std::uint64_t at_risk_since_ = 0;       // this ring, in which it has lost peers that it needs, under sbd and without a disk
    // What its client of quorum reads, how many of those members have left, and how long ago the last one has.
    RingId ring_read_;
    std::vector<NodeId> gone_;
    Duration stale_for_;
    std::map<std::string_view, unsigned> sleepless_;    // rounds in a row after which a deadline of that part had passed
    bool lost_quorum_ = false;  // since the last step
    bool restarts_ = false;     // it was started while it stopped
    std::uint32_t worker_delay_us_ = 0, starved_us_ = 0;
    Prng keys_delay_;
    std::deque<Frame> inbox_;
    std::map<RingId, std::vector<bool>, RingOrder> held_;
    std::map<RingId, std::map<std::uint32_t, totem::Pieces>, RingOrder> pieces_;
    totem::State last_state_ = totem::State::gather;
};

class World final : public ClientSide {
public:
    World(const Plan& plan, History& history, Mutator* mutator, int trace);   // 1: states, 2: frames too
    ~World() override;
    void run();

private:
    friend class SimNode;
    SimNode& at(NodeId id) { return *nodes_[id - 1]; }
    void dispatch(Event event);
    void handle_frame(SimNode& n, ByteView frame);
    void handle_time(SimNode& n);
    void run_until(Instant end);
    void survey();
    // After every call into a node: its events, timer, submissions, and steps that waited for its situation.
    void settle(SimNode& n);
    static std::string describe_frame(ByteView bytes);
    void collect_events(SimNode& n);
    void judge_deadline(SimNode& n, const char* part, Instant deadline);
    void schedule_worker(SimNode& n);
    void schedule_quorum(SimNode& n);
    void pump(std::uint32_t client);

    node::Config node_config(const SimNode& n) const;
    std::unique_ptr<node::Node> make_node(SimNode& n);
    void attach(SimNode& n);
    void start(SimNode& n);
    void stop(SimNode& n);           // at once, whatever the reason
    void end_node(SimNode& n);       // its last process has ended by itself
    void drop_clients(SimNode& n);
    void renew_cpg(SimNode& n);
    void renew_membership(SimNode& n);
    void resume(SimNode& n);
    void replace_worker(SimNode& n);
    void replace_membership(SimNode& n, Duration gap);
    bool understands(const SimNode& to, const SimNode& from, std::size_t bytes);   // by the addresses and the key
    void reload_outdated();
    bool one_key(std::string* why);
    void take_step(const Step& step);
    bool holds(const Step& step);
    Client& client(NodeId node, std::uint32_t slot);
    std::uint32_t index(const Client& c) const;

    // world_files.cpp
    static bool list_each_other(const SimNode& a, const SimNode& b);
    void take_file(SimNode& n);
    void change_token(SimNode& n, Duration token, TokenChange how);
    void reload(SimNode& asked);
    void reload_alone(SimNode& n);
    void disturb(Duration lasting = {});   // the time of Availability begins anew when this is over
    static bool runs(const SimNode& n);
    bool is_island(const std::vector<NodeId>& nodes);
    bool is_owed_quorum(const std::vector<NodeId>& nodes);
    void judge_availability();
    void judge_settling(const SimNode& n, const std::vector<NodeId>& island);

    // world_parts.cpp
    void note_quorate_members(const Step& step);
    bool is_quorum_of_all(const std::vector<NodeId>& some, const std::vector<NodeId>& running);
    std::vector<NodeId> sound_nodes(Instant due);
    void judge_progress(Instant due);
    void note_outcome();

    // world_departures.cpp
    static bool takes_part(const SimNode& n);
    bool has_left(const SimNode& member, const SimNode& reader);
    bool count_waits(const SimNode& reader);
    void judge_departures(Duration since_last);

    // world_processes.cpp
    void take_link(SimNode& n, node::LinkId id);
    void read_control(SimNode& n);
    void exit_membership(SimNode& n);
    void schedule_processes(SimNode& n);
    void run_processes(SimNode& n);
    void strike(SimNode& n, Process process, Fault fault, Duration length);
    void judge_loss_of_node(const SimNode& n);
    void judge_notice(const Seen& event);
    void judge_notice(SimNode& n);
    void judge_recovery(SimNode& n);
    void judge_watchdog(SimNode& n);

    // world_knet.cpp
    static constexpr Duration kLinkReturnsWithin = seconds(2);
    transport::KnetConfig knet_config(const SimNode& n) const;
    void open_knet(SimNode& n);
    void reconfigure_knet(SimNode& n);
    static void close_knet(SimNode& n);
    bool on_order(SimNode& n, const transport::knet::Order& order);
    void on_packet(SimNode& n, const std::shared_ptr<const Packet>& packet);
    void take_packet(SimNode& n, const Packet& packet);
    void resume_knet(SimNode& n);
    void run_knet(SimNode& n);
    void serve_knet(SimNode& n);
    void schedule_knet(SimNode& n);
    void note_renewed_link();
    bool may_blame_a_path(const SimNode& n);
    void await_libknet();
    void count_truth(Duration since_last);
    bool shows_all_links(std::string* why);

    // world_processors.cpp
    struct Processor {
        std::deque<NodeId> runnable;    // the first one runs
        unsigned received = 0;          // frames in its turn
        Instant free_at{};
    };
    void make_runnable(SimNode& n);
    void run_processor(std::uint32_t number);

    void judge_flow();
    void finish();                   // heal, E1 to E3 and E5
    std::uint64_t gave_up() const;   // how often a node found that it cannot receive
    // The leases have to last for `ahead`. A ring that is waited for is looked at again a moment later.
    bool converged(std::string* why, Duration ahead = milliseconds(120));
    bool awaits_witness() const;
    bool markers_delivered(std::string* why);
    bool views_full(std::string* why);
    void check_safe_held(SimNode& n, ByteView body);

    void replied(std::uint32_t conn, std::uint64_t request, std::uint32_t error) override;
    void closed(std::uint32_t conn, bool violation) override;
    std::uint32_t life_of(std::uint32_t conn) override;
    void happened(std::uint32_t conn) override;
    void traced(const Seen& event) override;

    [[gnu::format(printf, 2, 3)]] void trace(const char* format, ...);

    const Plan& plan_;
    const Duration longest_timeout_ = plan_.longest_timeout();
    History& history_;
    Mutator* mutator_;
    int trace_;
    EventQueue queue_;
    Network network_;
    Observer observer_;
    Promises promises_;
    Arbiter arbiter_;
    Addresses addresses_{history_};
    Witness witness_{plan_, queue_, mutator_};
    Prng chance_;
    std::vector<std::unique_ptr<SimNode>> nodes_;
    std::vector<Processor> processors_;
    Instant healed_at_{};       // at the last event before the plan's end
    std::vector<Client> clients_;
    std::map<std::uint32_t, std::uint32_t> client_of_;    // conn -> index
    std::vector<std::uint32_t> waiting_steps_;
    std::uint32_t conns_ = 0, pids_ = 0, key_ = 1;
    Instant reloaded_at_{};
    std::vector<File> ever_in_force_;
    std::vector<NodeId> quorate_before_;
    Instant last_step_at_{}, changed_at_{}, first_changed_at_ = kNever, put_off_until_{};
    Instant witness_awaited_at_;  // when a ring last did so
    Instant lasts_from_;          // 2 T after libknet has last changed a link by itself
    Instant surveyed_at_{}, calm_from_{}, availability_due_ = kNever;
    bool over_ = false;      // the run is broken off
    bool ended_ = false;     // no more steps
};

}  // namespace motet::sim
