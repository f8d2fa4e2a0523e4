// The exchange of heartbeats with all peers, as a state machine: when to probe whom, and what the answers say of the links.
// It runs beside Totem, in every state of it. Leases, Gossip and LinkMap fill in and read their own parts of each
// heartbeat.
#pragma once
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "libs/quorum/need.h"
#include "libs/wire/heartbeat.h"
#include "libs/wire/leases.h"
#include "membership/detector/gossip.h"
#include "membership/detector/link_map.h"
#include "membership/detector/merge_policy.h"
#include "membership/leases/leases.h"

namespace motet::detector {

struct Config {
    NodeId self = 0;
    std::map<NodeId, std::uint32_t> nodes;  // all configured nodes, with their votes
    bool block_unlisted = true;
    std::uint32_t votes = 1;
    Duration timeout;  // token + consensus: the length of a lease
    Duration join;     // a link in doubt is probed at least as often as Totem sends joins over it,
    Duration merge;    // and a silent non-member as often as Totem looks for other rings
    quorum::Rule rule = {};
};

class Output {
public:
    virtual ~Output() = default;
    virtual void unicast(NodeId to, ByteView frame) = 0;
};

class Heartbeats {
public:
    // `session`: not 0, and not that of another process of this node.
    Heartbeats(const Config& config, std::uint64_t session, leases::Leases& leases, const Gossip& gossip, Output& out);
    void reconfigure(const Config& config);

    // False if it is old, repeated or of an unconfirmed session: then nothing in it may be believed.
    bool on_heartbeat(const wire::Heartbeat& beat, Instant now);
    // Whether its sender has had a probe that this session has yet to send. No delay or replay can bring that about.
    bool proves_rollback(const wire::Heartbeat& beat) const;
    // What the peers have said so far is forgotten, and their sessions have to be confirmed again.
    void begin_session(std::uint64_t session);
    void on_time(Instant now);
    Instant deadline() const { return deadline_; }
    // Totem's frames and the synchronisation show whether a node takes part in heartbeats.
    void takes_part(NodeId node, bool heartbeats);
    void on_votes_needed(const quorum::Need& need);
    // Whether this node is quorate in a ring that works. To be told before on_time() and outside().
    void on_ring_works(bool works) { ring_works_ = works; }

    // As in wire::LinkReports.
    void on_holds_count(bool holds) { holds_count_ = holds; }
    void on_links_down(std::vector<wire::LinkReports::Down> links) { links_down_ = std::move(links); }

    // Before the leases are told the same. Ascending.
    void set_members(std::span<const NodeId> members);
    // After the leases have been told of the members: Totem counts on these nodes. Ascending.
    void set_considered(std::span<const NodeId> nodes, Instant now);
    // Non-members wait for news from this node: that it gives their leases back, that it admits them, and which ring is
    // quorate.
    void tell_non_members();
    // The others are told that this node leaves them, and why.
    void depart(wire::Departure reason, Instant now);
    // The same, but only these are left.
    void depart_from(std::span<const NodeId> nodes, wire::Departure reason, Instant now);
    // The node merges with nobody until then.
    void stay_alone(Instant until) { closed_until_ = until; }
    // The last heartbeats of this process, after the leases are dropped and depart().
    void farewell(Instant now);

    // Those of these nodes that belong in another part. None while the choice is new.
    std::vector<NodeId> outside(std::span<const NodeId> nodes, Instant now);
    // By lost probes and not by time, so that a pause of this node is held against nobody.
    // A member that has just restarted is in a ring of its own.
    bool answers(NodeId node, Instant now) const;
    // Whether it answers no probe for a fifth of T, or did not until a moment ago, and that not for the first time.
    bool flaps(NodeId node, Instant now) const;
    // Whether to follow a member in giving a node up. One that has just gone deaf gives healthy nodes up before any report
    // shows that.
    bool believes(NodeId sender, NodeId given_up) const;
    // Whether a considered node has been in another part for long enough. With quorum, the link to it must also have been
    // bad for T, and not be recovering.
    bool has_to_part(Instant now) const;
    const LinkMap& link_map() const { return map_; }
    // For Health: the considered nodes whose link has been bad for the whole time-out.
    std::vector<NodeId> bad_links(Instant now) const;
    // The last count was quorate, and the next will be only with nodes outside that are ready to merge.
    bool needs_outsiders() const;
    // If a quorate ring is heard that does not merge with this one: its nodes that this one has long had no good link to.
    std::vector<NodeId> kept_out_by(Instant now) const;

    bool closed() const { return closed_until_ != Instant{}; }
    const Peers& peers() const { return peers_; }
    // False for a node that has left the file, though it may still be among the peers. Its silence is no bad link.
    bool may_hear(NodeId node) const { return !config_.block_unlisted || config_.nodes.contains(node); }
    // A majority that is not counted yet is about to have quorum, unless a node with bad links keeps it from counting.
    MergePolicy merge_policy() const {
        return {peers_, map_, leases_.quorate() || (leases_.is_majority() && !leases_.counted()), closed()};
    }

private:
    Duration silence() const { return config_.timeout / 5; }
    bool is_silent_again(const Peer& peer, Instant now) const;
    static constexpr std::int64_t kProbesPerLeaseInDoubt = 128;
    // A probe with news waits so many times as long as the last round trip has spent in queues.
    static constexpr std::int64_t kBackOff = 4;
    // With so many peers an answer is overdue only after a round.
    static constexpr std::int64_t kPeersToWaitARound = 32;
    // News of a link reaches the nodes at different moments, and until it has reached all, their parts differ.
    static constexpr std::int64_t kRoundsToAgree = 2;
    static constexpr std::int64_t kPeersForAPause = 4;
    // A delay that has lasted for some multiples of so many answers is taken for the length of the path.
    static constexpr std::int64_t kAnswersToForget = 64;

    Duration round() const { return config_.timeout / leases::kRoundsPerLease; }
    bool reaches_witness(Instant now) const { return leases_.witness().heard_until() - config_.timeout / 2 > now; }
    wire::LinkReport::Content own_report(Instant now) const;
    Duration shortest_timeout() const;
    bool is_missed_in_best_part(NodeId node) const;
    void follow_reach(Instant now);
    void follow_links(Instant now);
    void follow_links_soon();

    Peer* peer(NodeId node);  // null: not a node of ours, or there is no room
    void take_list(Peer& peer, const wire::Heartbeat& beat, Instant now);
    void update_reachable(NodeId node, const Peer& peer);
    bool on_probe(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now);
    bool on_answer(NodeId from, Peer& peer, const wire::Heartbeat& beat, Instant now);
    void probe_in_turn(Instant now);
    void send_probe(NodeId to, Peer& peer, Instant now);
    void send(NodeId to, Peer& peer, wire::Heartbeat beat, Instant now);
    void ask_about(NodeId node);
    void forget_removed(Instant now);
    Instant probe_due(NodeId node, const Peer& peer) const;
    Instant in_doubt_due(const Peer& peer, Instant soon) const;
    void schedule();

    Config config_;
    std::uint64_t session_;
    leases::Leases& leases_;
    const Gossip& gossip_;
    Output& out_;
    Peers peers_;
    LinkMap map_;
    quorum::Need need_;
    Instant device_refused_until_;  // Its vote would have counted, and the quorum device has not given it.
    bool ring_works_ = false, was_cut_off_ = false, holds_count_ = false;
    std::vector<wire::LinkReports::Down> links_down_;
    Instant followed_at_, follow_due_, paused_lately_until_, stutters_until_;
    Instant closed_until_;  // to merges; zero: open
    Instant round_due_, deadline_;
    std::size_t unanswered_ = 0;     // of this round's probes
    NodeId turn_;                    // the next round begins behind this peer
    std::vector<NodeId> reachable_;  // the peers with a good link, ascending
    std::uint32_t digest_ = wire::digest({});
    // A forgotten node may come back with the same process, which believes only probes with higher numbers.
    std::uint64_t forgotten_probes_ = 0;
    Bytes frame_;
};

}  // namespace motet::detector
