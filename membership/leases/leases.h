// Every lease that this node holds or has granted, those of its earlier processes and of the witness included. Pure.
//
// It answers two questions: until when does this node hold a vote, in the tables for the quorum worker; and when may a ring
// without some node be counted, in wait(). lease.h says what a lease promises.
#pragma once
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <vector>

#include "libs/wire/heartbeat.h"
#include "libs/wire/leases.h"
#include "libs/wire/token.h"
#include "membership/leases/lease.h"
#include "membership/leases/witness_choice.h"
#include "membership/leases/witness_lease.h"

namespace motet::leases {

// T has so many rounds. Each brings probes, and a table for the worker.
inline constexpr std::int64_t kRoundsPerLease = 16;
// News that comes in together leaves in one probe, or one table.
inline constexpr Duration kCoalesce = milliseconds(2);

// The same for all peers, so that an idle node wakes once for all of them.
inline Instant next_multiple(Instant after, Duration period) {
    const std::int64_t ns = std::max(period, milliseconds(1)).ns;
    return {(after.ns / ns + 1) * ns};
}

struct Config {
    NodeId self = 0;
    Duration timeout;  // T: token + consensus
    quorum::Rule rule;
};

class Output {
public:
    virtual ~Output() = default;
    virtual void lease_table(const wire::LeaseTable& table) = 0;
    // For the next process of this node; before the frame that grants it.
    virtual void granted(NodeId /*to*/, Instant /*until*/) {}
};

// The last of the leases that nodes outside the ring may hold from this one.
struct Wait {
    Instant until;
    NodeId node = 0;
    bool inherited = false;  // an earlier process has granted it, or may have
};

class Leases {
public:
    // `session`: of this process. `epoch`: above all that the worker has seen.
    Leases(Config config, std::uint64_t session, std::uint64_t epoch, Output& out);
    void reconfigure(Config config);

    // --- The peers. What concerns any other node is ignored.
    void add(NodeId node) { peers_.try_emplace(node, epoch_); }
    // False: it is still needed.
    bool forget(NodeId node, Instant now);
    // A member that takes no part in leases grants none. Its vote counts as long as it is in the ring.
    void takes_part(NodeId node, bool does);
    // What an earlier process of this node has granted.
    void inherit(NodeId node, Instant until);
    // After a rollback, when all leases are dropped: as after a boot, every peer may hold one that begins now.
    void begin_session(std::uint64_t session, Instant now);

    // --- After a boot only the disk tells how long the leases from before can last. No longer ones are granted.
    Duration length_to_store(Instant now) const;
    void on_stored_length(Duration length) { stored_length_ = length; }

    // --- Heartbeats. Those that come in have to be fresh, and of the peer's confirmed session.
    void stamp(wire::Heartbeat& beat, Instant now);
    void on_session(NodeId from, std::uint64_t session);
    // `usable`: the link is.
    void on_probe(const wire::Heartbeat& probe, bool usable, wire::Heartbeat& answer, Instant now);
    void on_answer(const wire::Heartbeat& answer, Instant now);
    // Adds to an answer what may end the wait of the node that asks.
    void vouch(wire::Heartbeat& answer, Instant now) const;

    // --- The ring.
    // Leases are asked of these nodes and granted to them. Those of all others are dropped. Ascending.
    // With none the node is in no ring, and drops its own vote too.
    void set_members(std::span<const NodeId> members, Instant now);
    void ring_formed(std::span<const NodeId> joined);
    // Totem's word that a node stops. Of one that takes part in leases only the farewell counts, which says more.
    void on_leave(NodeId node);
    // Renews what was granted to the members of that ring. `counts`: they do the same at their visits.
    void token_visits(std::span<const NodeId> ring, bool counts, wire::ShortestLease& shortest, Instant now);
    // Quorum is about to be decided for a ring of the members: all leases that they have granted count from now on.
    void ring_begins(std::uint64_t ring_seq, Instant now);
    // Whether the quorum worker's decision is about a ring of exactly the members. Returns whether that is news.
    bool set_counted(bool counted);

    // --- The witness.
    void stamp(witness::Request& request, Instant now) { witness_.stamp(request, now); }
    enum class Heard : std::uint8_t { nothing, again, news };  // of the witness whose vote this node takes
    Heard on_witness(const witness::Answer& answer, Instant now);
    void drop_witness() { witness_.drop(); }
    // Follows the members in the choice of the witness.
    void choose_witness(Instant now);
    WitnessChoice& choice() { return choice_; }
    const WitnessChoice& choice() const { return choice_; }
    const WitnessLease& witness() const { return witness_; }

    // --- Until when does this node hold a vote?
    // Gives the worker the present leases. confirmed() is false from a table that is to be confirmed until it has been.
    void publish(Instant now, bool to_be_confirmed);
    Instant deadline() const { return table_due_; }  // of the next publish()
    // Returns whether it is news.
    bool on_quorum_state(const wire::QuorumState& state);
    bool confirmed() const { return quorum_.epoch == epoch_; }
    bool quorate() const { return quorum_.quorate; }
    bool lapsed() const { return quorum_.lapsed; }
    bool counted() const { return counted_; }
    bool ringless() const { return ringless_; }
    std::uint64_t epoch() const { return epoch_; }
    const HeldLease& held(NodeId node) const { return peers_.at(node).held; }
    // The first member that grants no lease at present, or 0.
    NodeId lacks_lease_of(Instant now) const;
    bool has_broken_lease(Instant now) const;
    // Whether the leases that count are more than half of the nodes' votes.
    bool holds_majority(Instant now) const;
    // All members grant leases again, but one of them has had a gap, here or for the worker.
    bool needs_new_ring(Instant now) const;

    // --- When may a ring of the members be counted?
    Wait wait(bool inherited) const;
    Instant granted_until(NodeId node) const { return peers_.at(node).granted.until(); }
    // Whether the members have more than half of the nodes' votes.
    bool is_majority() const { return majority_; }
    // Whether these nodes have that, and need no other vote for quorum.
    bool is_quorum_by_votes(std::span<const NodeId> nodes) const;
    // Whether they have that, or half of the votes and a tie breaker or arbiter to ask.
    bool may_be_quorum(std::span<const NodeId> nodes) const;
    // Whether the ring has to wait for inherited leases too.
    bool minds_inherited() const;
    // What keeps the vote of a device from counting; it is over if nothing does.
    Wait device_wait() const;
    bool device_makes_quorum_alone() const;
    std::vector<NodeId> members() const;  // ascending, with this node

private:
    // The renewals of a round reach the worker in one table, if they come within this part of the round.
    static constexpr std::int64_t kRenewalsWithin = 16;

    struct Peer {
        explicit Peer(std::uint64_t epoch) : held(epoch) {}
        bool member() const { return held.wanted(); }

        HeldLease held;
        GrantedLease granted;
        std::uint64_t session = 0, probes_sent = 0;
        bool takes_part = false;
        bool shared = false;   // it has been a member at some moment since the last quorate count
        bool stopped = false;  // as in wire::LeaseTable
    };

    Duration round() const { return config_.timeout / kRoundsPerLease; }
    Duration length() const;
    bool has_device() const { return config_.rule.has_device() && config_.rule.device_votes != 0; }
    void take_news(const wire::Heartbeat& beat);
    // Applies `change` to what was granted, and has the outcome stored.
    template <class Change>
    void revise(NodeId node, Peer& peer, Change change);

    Config config_;
    Output& out_;
    std::map<NodeId, Peer> peers_;
    WitnessLease witness_;
    WitnessChoice choice_;
    std::uint64_t epoch_;
    wire::QuorumState quorum_;  // quorum_.epoch <= epoch_
    bool ringless_ = true, counted_ = false, majority_ = false;
    Duration stored_length_;                    // zero: the disk has none, and the next process goes by its own T
    std::deque<wire::Heartbeat::Ended> ended_;  // the last kEndedMax farewells
    Instant table_due_ = kNever;
    Instant renewed_until_;                       // the grants cover the visits of the token until then
    Instant token_seen_ = kNever;                 // its last visit in this ring that counts
    std::uint32_t passed_on_ms_ = 0;              // the shortest lease in the token then
    std::uint32_t held_ms_ = 0, granted_ms_ = 0;  // the lengths of the last renewal
};

}  // namespace motet::leases
