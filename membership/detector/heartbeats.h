// The exchange of heartbeats with all peers, as a state machine: heartbeats, time and the ring's members go in; heartbeats
// and lease tables for the quorum worker come out. It runs beside Totem, in every state of it.
#pragma once
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "libs/wire/heartbeat.h"
#include "libs/wire/leases.h"
#include "libs/wire/token.h"
#include "membership/detector/failure_detector.h"
#include "membership/detector/merge_policy.h"

namespace motet::detector {

struct Config {
    NodeId self = 0;
    std::map<NodeId, std::uint32_t> nodes;  // all configured nodes, with their votes
    bool block_unlisted = true;
    std::uint32_t votes = 1;
    Duration timeout;  // token + consensus: the length of a lease
    Duration join;     // a link in doubt is probed at least as often as Totem sends joins over it,
    Duration merge;    // and a silent non-member as often as Totem looks for other rings
    wire::FileRule file;
    std::uint64_t needed = 0;  // the votes that make a quorum by the file
};

class Output {
public:
    virtual ~Output() = default;
    virtual void unicast(NodeId to, ByteView frame) = 0;
    virtual void lease_table(const wire::LeaseTable& table) = 0;
    // For the next process of this node; before the frame that grants it.
    virtual void granted(NodeId /*to*/, Instant /*until*/) {}
};

class Heartbeats {
public:
    // `session`: not 0, and not that of another process of this node. `epoch`: above all that the worker has seen.
    Heartbeats(const Config& config, std::uint64_t session, std::uint64_t epoch, Output& out);
    void reconfigure(const Config& config);

    // What an earlier process of this node has granted.
    void inherit(NodeId node, Instant until);

    // False if it is old, repeated or of an unconfirmed session: then nothing in it may be believed.
    bool on_heartbeat(const wire::Heartbeat& beat, Instant now);
    void on_time(Instant now);
    Instant deadline() const { return deadline_; }
    // Totem's frames and the synchronisation show whether a node takes part in heartbeats.
    void takes_part(NodeId node, bool heartbeats);
    void on_quorum_state(const wire::QuorumState& state);
    void on_votes_needed(wire::VotesNeeded needed) { needed_ = needed; }

    // Leases are asked of these nodes and granted to them. Those of all others are dropped. Ascending.
    void set_members(std::span<const NodeId> members, Instant now);
    // The failure detector watches these nodes. Ascending.
    void set_considered(std::span<const NodeId> nodes, Instant now);
    // The node is in no ring: it drops all leases and its own vote, until set_members().
    void withdraw(Instant now);
    // Whether the quorum worker's decision is about a ring of exactly the members.
    void set_counted(bool counted);
    // The others are told that this node leaves them, and why.
    void depart(wire::Departure reason, Instant now);
    // The node merges with nobody until then.
    void stay_alone(Instant until) { closed_until_ = until; }
    // The last heartbeats of this process, after withdraw() and depart().
    void farewell(Instant now);

    void ring_formed(std::span<const NodeId> joined);
    // Renews what was granted to the members of that ring. `counts`: they do the same at their visits.
    void token_visits(std::span<const NodeId> ring, bool counts, wire::ShortestLease& shortest, Instant now);
    // The last count was quorate, and the next will be only with nodes outside that are ready to merge.
    bool needs_outsiders(Instant now) const;

    // Quorum is about to be decided for a ring of the members: all leases that they have granted count from now on.
    void ring_begins(Instant now);
    // Gives the worker the present leases. confirmed() is false from a table that is to be confirmed until it has been.
    void publish(Instant now, bool to_be_confirmed);
    bool confirmed() const { return quorum_.epoch == epoch_; }
    bool quorate() const { return quorum_.quorate; }
    std::uint64_t epoch() const { return epoch_; }
    bool holds_all_leases(Instant now) const;
    // All members grant leases again, but one of them has had a gap, here or for the worker.
    bool needs_new_ring(Instant now) const;
    // Until when a non-member may count the vote of this node. `inherited`: also by what earlier processes have granted.
    Instant granted_to_others_until(bool inherited = false) const;
    // Whether the members have more than half of the nodes' votes.
    bool is_majority() const { return majority_; }
    // The ring sequence on this node's disk; and whether all members, or a majority of the nodes, have one on theirs.
    void on_stored(std::uint64_t ring_seq) { stored_ = ring_seq; }
    bool is_stored(std::uint64_t ring_seq) const;

    bool closed() const { return closed_until_ != Instant{}; }
    const Peers& peers() const { return peers_; }
    FailureDetector detector(Instant now) const {
        return {peers_, config_.self, config_.votes, needed(), config_.timeout, now, needed_.tie_breaker};
    }
    // A majority that is not counted yet is about to have quorum, unless a node with bad links keeps it from counting.
    MergePolicy merge_policy() const { return {peers_, quorum_.quorate || (majority_ && !counted_), closed()}; }

private:
    static constexpr std::int64_t kRoundsPerLease = 16, kProbesPerLeaseInDoubt = 128;
    // News that comes in together leaves in one probe, or one table.
    static constexpr Duration kCoalesce = milliseconds(2);
    // The renewals of a round reach the worker in one table, if they come within this part of the round.
    static constexpr std::int64_t kRenewalsWithin = 16;
    // A probe with news waits so many times as long as the last round trip has spent in queues.
    static constexpr std::int64_t kBackOff = 4;
    // With so many peers an answer is overdue only after a round.
    static constexpr std::int64_t kPeersToWaitARound = 32;
    // A delay that has lasted for some multiples of so many answers is taken for the length of the path.
    static constexpr std::int64_t kAnswersToForget = 64;

    Duration round() const { return config_.timeout / kRoundsPerLease; }
    std::uint64_t needed() const { return needed_.votes != 0 ? needed_.votes : config_.needed; }

    Peer* peer(NodeId node);  // null: not a node of ours, or there is no room
    void take_list(Peer& peer, const wire::Heartbeat& beat);
    void update_reachable(NodeId node, const Peer& peer);
    bool on_probe(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now);
    bool on_answer(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now);
    void probe_in_turn(Instant now);
    void send_probe(NodeId to, Peer& peer, Instant now);
    void send(NodeId to, Peer& peer, wire::Heartbeat beat, Instant now);
    bool has_broken_lease(Instant now) const;
    std::vector<NodeId> members() const;  // this node too
    std::optional<wire::QuorateRing> ring_for(const Peer& peer, Instant now) const;
    std::optional<wire::QuorateRing> ring_outside() const;
    void forget_removed(Instant now);
    void tell_non_members();
    Instant probe_due(const Peer& peer) const;
    Instant in_doubt_due(const Peer& peer, Instant soon) const;
    void schedule();

    Config config_;
    const std::uint64_t session_;
    Output& out_;
    Peers peers_;
    std::uint64_t epoch_;
    wire::QuorumState quorum_;  // quorum_.epoch <= epoch_
    wire::VotesNeeded needed_;  // in place of Config::needed while the worker says one
    bool ringless_ = true, counted_ = false, majority_ = false;
    Instant closed_until_;  // to merges; zero: open
    Instant table_due_ = kNever, round_due_, deadline_;
    Instant renewed_until_;                                // the grants cover the visits of the token until then
    Instant token_seen_ = kNever;                          // its last visit in this ring that counts
    std::uint32_t passed_on_ms_ = 0, renewed_for_ms_ = 0;  // the shortest lease: in the token then, and in the last renewal
    NodeId turn_;                                          // the next round begins behind this peer
    std::vector<NodeId> reachable_;                        // the peers with a good link, ascending
    std::uint32_t digest_ = wire::digest({});
    std::optional<std::uint64_t> stored_;
    // A forgotten node may come back with the same process, which believes only probes with higher numbers.
    std::uint64_t forgotten_probes_ = 0;
    Bytes frame_;
};

}  // namespace motet::detector
