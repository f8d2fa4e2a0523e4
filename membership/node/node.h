// One node without its shell: Totem, heartbeats, synchronisation and the routing of messages to services, still pure. The
// membership process puts sockets and rings around it; the simulator puts virtual time around it.
#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "membership/detector/heartbeats.h"
#include "membership/detector/ring_monitor.h"
#include "membership/leases/witness_client.h"
#include "membership/node/held_step.h"
#include "membership/node/stale_view.h"
#include "membership/node/state.h"
#include "membership/sync/sync.h"
#include "membership/totem/totem.h"

namespace motet::node {

// What one who serves (a worker process, or a core in the simulator) is told, in this order of the total order. It may serve any
// number of service ids, none too: init() to abort() come once for each, the others once.
class Service {
public:
    virtual ~Service() = default;
    virtual void sync_started() = 0;
    // Only to the one who serves quorum; it answers through Node::on_quorum_state().
    virtual void lease_table(const wire::LeaseTable&) {}
    virtual void init(std::uint32_t service, sync::Round round, RingId ring, std::span<const NodeId> members,
                      std::span<const NodeId> continuing) = 0;
    virtual void process(std::uint32_t service, sync::Round round) = 0;
    virtual void activate(std::uint32_t service, sync::Round round) = 0;
    // Its clients can read all that activate() has caused. Node::deadline() changes when this becomes true.
    virtual bool activated() const { return true; }
    virtual void abort(std::uint32_t service, sync::Round round) = 0;
    virtual void complete(RingId ring, bool all_motet) = 0;
    // A service message from its 16-byte header on.
    // `of_predecessor`: this node has sent it, but whoever was attached here before this service has submitted it.
    virtual void message(NodeId from, ByteView body, bool foreign_order, bool of_predecessor) = 0;
    // Its own message while this node is a ring by itself, in two pieces: the 16-byte header and the rest.
    virtual void own_message(NodeId self, ByteView header, ByteView rest);
    // It can take a message of so many bytes at once, and nothing waits before it.
    virtual bool has_room(std::size_t /*bytes*/) { return true; }
    // What it submitted up to this position may be known to other nodes from now on.
    virtual void numbered(std::uint64_t) {}
    // The next message() is the one it submitted with this position.
    virtual void own_next(std::uint64_t) {}
};

// What the node asks of the world.
class Transport {
public:
    virtual ~Transport() = default;
    virtual void multicast(ByteView frame) = 0;
    virtual void multicast_to(std::span<const NodeId> /*members*/, ByteView frame) { multicast(frame); }
    virtual void unicast(NodeId to, ByteView frame) = 0;
    virtual void loop_back(ByteView frame) = 0;
    virtual bool store_ring_sequence(std::uint64_t seq) = 0;
    // As in totem::Output.
    virtual bool store_is_pending() { return false; }
    virtual std::uint64_t choose_ring_sequence(std::uint64_t least) { return least; }
    // Keeps what the next process of this node needs for Config::granted. It must not wait for a disk.
    virtual void store_grant(NodeId /*to*/, Instant /*until*/) {}
    // The answer comes through Node::on_witness(), if at all.
    virtual void to_witness(ByteView /*request*/) {}
    // A value that nobody else can work out from these two, so that a witness cannot make a request up.
    virtual std::uint64_t sign(std::uint64_t /*session*/, std::uint64_t /*number*/) { return 0; }
};

struct Event {                           // for the log and status; kept by the shell
    enum class Kind : std::uint8_t { transitional, regular, synchronised } kind;
    RingId ring;
    std::vector<NodeId> members, left, joined;
};

enum class Submitted {
    taken,
    no_room,    // nothing was taken: try again later
    refused,    // not a message of that service
};

class Node final : private totem::Output, private sync::Output, private detector::Output, private leases::Output {
public:
    Node(const Config& config, std::uint64_t stored_ring_sequence, Transport& transport);
    ~Node() override;

    // `to` serves these ids from now on, instead of whoever did; it must be detached before it goes.
    void attach(ServiceSet services, Service* to);
    // Messages for its ids are dropped, and what peers must hear of them is said here.
    void detach(Service* who);
    static constexpr std::uint32_t kNobody = node::kNobody;
    // The service that was told to take its step of a synchronisation and has not said that it is done.
    using Awaited = Step;
    Awaited awaited() const;
    // Whether the synchronisation could not go on even if that service were done.
    bool waits_for_others() const;
    // The node leaves its ring, has no quorum, and merges with nobody until end_isolation(). It does not synchronise its own ring
    // either, since sbd takes any change of its group for a sign of health.
    void isolate(std::string detail, Instant now);
    void end_isolation(Instant now);
    bool isolated() const { return is<Isolated>() || is<RolledBack>(); }
    // A voter has proved that this node's memory is from an earlier time. It is isolated() then, and begins a new session as soon
    // as its clients_know().
    bool rolled_back() const { return is<RolledBack>(); }
    // The node drops its leases, and so has no quorum; state.h has the states. To be called before start() and leave().
    void withdraw(Instant now);
    // The clients of quorum can read what follows from the latest leases, or there are no clients.
    bool clients_know() const { return leases_.confirmed(); }
    // The first one may be what the worker has told a predecessor of this process.
    void on_quorum_state(const wire::QuorumState& state, Instant now);
    void on_votes_needed(const quorum::Need& need) { heartbeats_.on_votes_needed(need); }
    void set_under_sbd(bool is, Instant now);
    bool under_sbd() const { return under_sbd_; }
    // As in wire::LeaseTable, but also without sbd, which may come later. While it is not 0, the disk is to be tried with a write.
    std::uint64_t disk_doubted_since() const { return disk_doubted_since_; }
    Instant disk_doubted_at() const { return disk_doubted_at_; }    // Only a write that begins later counts.
    void on_disk_written(Instant now);
    // The ring sequence that this node's disk has. Returns whether enough disks have that of the present ring.
    bool on_stored(std::uint64_t seq) {
        gossip_.on_stored(seq);
        return totem_.state() == totem::State::operational && gossip_.is_stored(totem_.ring().seq, heartbeats_.peers());
    }
    // What the disk has of leases().length_to_store().
    void on_stored_length(Duration length) { leases_.on_stored_length(length); }
    void start(Instant now);
    void on_frame(ByteView frame, Instant now);
    // Returns whether it is an answer of the witness whose vote this node takes.
    bool on_witness(ByteView bytes, Instant now);
    // What the disk has of leases().choice().
    void on_stored_choice(leases::WitnessChoice::Choice choice) { leases_.choice().on_stored(choice); }
    void set_serving(bool is) { witness_.set_serving(is); }
    // The other members are told, and only show it.
    void set_links_down(std::vector<wire::LinkReports::Down> links) { heartbeats_.on_links_down(std::move(links)); }
    const leases::WitnessClient& witness() const { return witness_; }
    bool hears_witness(Instant now) const { return leases_.witness().heard_until() > now; }
    void on_time(Instant now);
    Instant deadline() const;
    // The others go on at once if the node has withdrawn and its clients_know(), and otherwise when its leases have run out.
    void leave(Instant now);
    // Other timers, limits and nodes from now on; this node and the largest frame stay what they are.
    void reconfigure(const Config& config);
    // A new ring of the same members, so that a replaced worker is synchronised again.
    void resynchronise(Instant now);

    // From one who serves `own`: a service message from its 16-byte header on, whose id must be among them. The bytes may be
    // changed by their owner meanwhile; they are read once. Messages of a past round are taken and dropped. `by`, if it is attached,
    // is told of `position` when the message is numbered and delivered.
    Submitted submit(ServiceSet own, ByteView body, Guarantee guarantee, bool unit_first, bool unit_last, Instant now,
                     const Service* by = nullptr, std::uint64_t position = 0);
    Submitted submit_sync(ServiceSet own, sync::Round round, ByteView body, Instant now);
    void sync_done(std::uint32_t service, sync::Round round, Instant now);
    // Frames sent from now on have at most so many bytes, and never more than the configuration says.
    void limit_frames(std::size_t bytes, std::size_t packet) { totem_.limit_frames(bytes, packet); }
    void repeat_token(Instant now);
    std::size_t room() const;

    // Why this node has left its ring of its own accord since the last call, for the log; mostly none.
    struct Departed {
        wire::Departure reason = wire::Departure::none;
        std::string detail;
    };
    Departed take_departure() { return std::exchange(departure_, {}); }
    // The choice by which this node has last given up nodes that others reach, since the last call; for the log.
    std::optional<detector::Choice> take_parting() { return std::exchange(parting_, std::nullopt); }
    using Wait = node::Wait;
    // Of any member, or of the quorum device.
    Wait wait(Instant now) const;
    // What must hold between any two calls; null if all does.
    const char* broken_invariant() const;
    const Config& config() const { return config_; }
    bool started() const { return !is<Starting>(); }
    const leases::Leases& leases() const { return leases_; }
    const totem::Totem& totem() const { return totem_; }
    const sync::Sync& sync() const { return sync_; }
    const detector::Heartbeats& heartbeats() const { return heartbeats_; }
    std::uint64_t unknown_messages() const { return unknown_messages_; }
    std::vector<Event> take_events();   // at most kEventsMax are kept between calls; older ones are dropped
    static constexpr std::size_t kEventsMax = 64;

private:
    void multicast(ByteView frame) override;
    void multicast_to(std::span<const NodeId> members, ByteView frame) override { transport_.multicast_to(members, frame); }
    void unicast(NodeId to, ByteView frame) override;
    void loop_back(ByteView frame) override;
    totem::Verdict deliver(NodeId from, ByteView message, bool foreign_order) override;
    void numbered(totem::Tag tag) override;
    void own_next(totem::Tag tag) override;
    void transitional(RingId ring, std::span<const NodeId> members, std::span<const NodeId> left) override;
    void regular(RingId ring, std::span<const NodeId> members, std::span<const NodeId> joined) override;
    bool store_ring_sequence(std::uint64_t seq) override;
    bool store_is_pending() override { return transport_.store_is_pending(); }
    std::uint64_t choose_ring_sequence(std::uint64_t least) override { return transport_.choose_ring_sequence(std::max({least, witness_.least_ring_seq(), least_ring_seq_})); }
    void token_visits(wire::Token& token, std::uint32_t stable) override;
    bool all_members_relay() override { return sync_.all_relay(); }
    void peer_leaves(NodeId node) override { leases_.on_leave(node); }
    bool may_merge(NodeId node) override;
    bool may_interrupt_sync(NodeId node) override { return held_.may_interrupt(node, now_); }
    std::vector<NodeId> outside(std::span<const NodeId> nodes) override;
    std::vector<NodeId> still_needed(std::span<const NodeId> silent) override;
    bool answers(NodeId node) override { return heartbeats_.answers(node, now_); }
    bool believes(NodeId sender, NodeId given_up) override { return heartbeats_.believes(sender, given_up); }
    bool has_bad_link_but_to(NodeId next) override;
    void leaves_for_missing_frames() override;
    void lease_table(const wire::LeaseTable& table) override;
    void granted(NodeId to, Instant until) override { transport_.store_grant(to, until); }

    void send_sync(ByteView message) override;
    void service_init(std::uint32_t service, sync::Round round, RingId ring, std::span<const NodeId> members,
                      std::span<const NodeId> continuing) override;
    void service_process(std::uint32_t service, sync::Round round) override;
    void service_activate(std::uint32_t service, sync::Round round) override;
    void service_abort(std::uint32_t service, sync::Round round) override;
    void sync_started() override;
    void sync_complete(RingId ring, bool all_members_are_motet) override;

    // node_leases.cpp
    void on_heartbeat(ByteView frame);
    void note_kind(ByteView frame);
    bool holds_up_a_quorum() const;
    std::vector<NodeId> in_the_way() const;
    bool has_formed_in_vain() const;
    void depart(wire::Departure reason, std::string detail = {});
    void stay_alone(Instant until, wire::Departure reason, std::string detail);
    bool ring_works() const;
    void detect_failures();
    void follow_totem();
    void note_parting(std::span<const NodeId> considered);
    void set_members(std::span<const NodeId> members, std::span<const NodeId> considered);
    void take_quorum_state(const wire::QuorumState& state);
    void ask_witness();
    void doubt_disk();
    // rollback.cpp
    void on_rollback(std::uint64_t highest_seen);
    void begin_session();

    template <class Wanted> bool is() const { return std::holds_alternative<Wanted>(state_); }
    // It has dropped its leases, and takes no new ones in this state.
    bool without_leases() const;
    std::uint32_t held_by() const;
    bool may_release_step() const;
    void follow_count();
    void release_step();
    void configure_parts();
    void begin_step(std::uint32_t service, sync::Round round);
    void give(std::uint32_t service, Service* to);
    bool attached(std::uint32_t service, sync::Round round) const;
    void announce_resident(std::uint32_t service);
    void after_step(Instant now);
    void note(Event event);

    Config config_;
    const ServiceSet synchronised_;         // ids with a step in the synchronisation
    Transport& transport_;
    totem::Totem totem_;
    sync::Sync sync_;
    leases::Leases leases_;
    leases::WitnessClient witness_{leases_};
    detector::Gossip gossip_{leases_};
    detector::Heartbeats heartbeats_;
    detector::RingMonitor ring_monitor_;
    HeldStep held_{config_, totem_, sync_, leases_, witness_, heartbeats_};
    State state_;
    std::size_t ring_size_ = 0;
    Instant now_{};                         // of the present call
    std::uint64_t followed_ = 0;            // Totem's changes of state that the heartbeats know of
    StaleView stale_view_;
    std::vector<Service*> services_;        // by id; null: nobody serves it here
    struct Holder {
        Service* service;
        std::uint16_t owner;                // in the tags of its messages; another for each attachment, so that old tags mean nobody
    };
    std::vector<Holder> holders_;           // everyone who is attached, once
    std::uint16_t next_owner_ = 0;      // of the message that is delivered next, as far as it has one
    std::uint16_t last_owner_ = 0;
    const Holder* holder(const Service* service) const;
    bool deliver_alone(std::uint32_t service, ByteView header, ByteView rest, const Service* by, std::uint64_t position);
    Service* owner(std::uint16_t owner) const;
    std::vector<Event> events_;
    Departed departure_;
    std::optional<detector::Choice> parting_;
    std::uint64_t unknown_messages_ = 0;
    // What came up inside a step of Totem or of the synchronisation and must wait until that step is over.
    struct Deferred {
        enum class Kind : std::uint8_t { send, done } kind;
        std::uint32_t service = 0;
        sync::Round round = 0;
        Bytes message;
    };
    std::deque<Deferred> deferred_;
    std::vector<sync::Round> told_;         // by service: the round its present holder was told of, 0: none
    std::uint32_t processing_ = kNobody;    // service of the present synchronisation step
    Awaited awaited_;
    totem::Verdict verdict_ = totem::Verdict::none;
    std::uint64_t least_ring_seq_ = 0;      // after a rollback
    bool first_ = true;                     // no ring with others yet
    Instant told_parting_until_;  // It may give the others up in several steps, which are one departure.
    bool left_out_ = false;  // It is alone because another part was chosen, and has had no member since.
    bool sick_ = false;                     // While it stays alone, it must not have the vote of a quorum device.
    bool lost_members_ = false;             // in the last change of the ring
    std::uint64_t disk_doubted_since_ = 0;
    Instant disk_doubted_at_;
    bool under_sbd_ = false;
};

}  // namespace motet::node
