// The state behind Totem; docs/internals/totem.md explains the states and the fields of the token. One file per state holds what is done in it: ring.cpp
// (the token of an operational or recovering ring), gather.cpp, commit.cpp, recovery.cpp; delivery.cpp stores and
// delivers; retransmit.cpp repairs losses; carrying.cpp relays frames; totem.cpp dispatches.
#pragma once
#include <cstdint>
#include <span>
#include <string>
#include <map>
#include <vector>

#include "libs/wire/commit_token.h"
#include "libs/wire/join.h"
#include "libs/wire/mcast.h"
#include "libs/wire/token.h"
#include "membership/totem/assembly.h"
#include "membership/totem/carrier.h"
#include "membership/totem/congestion.h"
#include "membership/totem/flow.h"
#include "membership/totem/frame_pool.h"
#include "membership/totem/node_set.h"
#include "membership/totem/packing.h"
#include "membership/totem/pieces.h"
#include "membership/totem/relay.h"
#include "membership/totem/rotation_timer.h"
#include "membership/totem/sort_queue.h"
#include "membership/totem/timers.h"
#include "membership/totem/token_rest.h"
#include "membership/totem/totem.h"

namespace motet::totem {

class Core {
public:
    static constexpr std::size_t kNetmtuMin = 256;  // bytes; below, the frame's own headers leave no room to speak of

    // Every ring starts behind sequence number `ring_start`: 0, except in tests of the wrap.
    Core(const Config& config, std::uint64_t stored_ring_sequence, std::uint32_t ring_start = 0);

    // As in totem.h.
    void start(Instant now, Output& out);
    void on_frame(ByteView frame, Instant now, Output& out);
    void on_time(Instant now, Output& out);
    Instant deadline() const { return timers_.next(); }
    bool submit(const Submission& message, Instant now, Output& out);
    bool token_rotates() const { return state_ == State::operational && !rest_.is_idle(); }
    bool token_rests_here() const { return rest_.is_here(); }
    bool alone_at_rest() const {
        return state_ == State::operational && memb_.size() == 1 && !wta_send_ && !wta_receive_ && all_sent() && high_delivered_ == high_seq_;
    }
    void count_delivered_alone() { ++counters_.messages_submitted, ++counters_.messages_delivered; }
    std::size_t room(Stream stream) const;
    bool backlog_critical() const;
    bool all_sent() const { return normal_queue_.empty() && sync_queue_.empty(); }
    void give_up(std::span<const NodeId> nodes, Instant now, Output& out);
    void step_aside(Instant now, Output& out);
    void invite(NodeId node, Instant now, Output& out);
    void leave(Output& out);
    void reconfigure(const Config& config);
    void limit_frames(std::size_t bytes, std::size_t packet = 0);
    std::size_t admission(Instant now) const;
    void repeat_token(Instant now, Output& out);
    State state() const { return state_; }
    RingId ring() const { return operational_ring_; }
    std::span<const NodeId> members() const { return memb_; }
    std::vector<NodeId> live_members() const;
    std::vector<NodeId> considered() const;
    std::uint64_t changes() const { return changes_; }
    std::uint64_t stalls() const { return stalls_; }
    bool waiting_for_sync() const { return wta_receive_; }
    const Counters& counters() const { return counters_; }
    bool motet_ring() const { return motet_ring_; }
    std::string describe() const;
    const char* broken_invariant() const;

private:
    // What one node sent, per stream.
    struct Sender {
        NodeId node = 0;
        Assembly normal, sync;
    };

    // totem.cpp
    void begin(Instant now, Output& out);
    void run(Timer timer);
    void on_hold_cancel(ByteView frame);
    void on_merge_detect(ByteView frame);
    bool listed(NodeId node);
    void restart(Timer timer, Duration after) { timers_.start(timer, now_, after); }
    void stop(Timer timer) { timers_.stop(timer); }
    void multicast_and_loop_back(ByteView frame);

    // ring.cpp: one visit of the token
    void on_token(ByteView frame);
    void count_idle(std::uint32_t seq);
    void doubt_over();
    void free_stable(std::uint32_t aru, std::uint32_t aru_before);
    bool may_number(const SortQueue& store, std::uint32_t seq, std::uint32_t allowed) const;
    std::uint32_t send_new(wire::Token& token, std::uint32_t allowed);
    void set_aru(wire::Token& token) const;
    void count_stall();
    bool fails_to_receive(const wire::Token& token, std::uint32_t aru_before);
    void pass_on(wire::Token& token, bool forward);
    void send_kept_token();
    // Until a ring is synchronised nothing else repairs a lost token, and forming it takes dozens of rotations.
    Duration repeat_after() const {
        return state_ == State::operational && !wta_receive_ ? config_.token_retransmit : std::min(config_.token_retransmit / 4, config_.join);
    }
    void release_hold();
    void resume_visit();
    bool may_keep(std::uint32_t sent) const;
    bool keep_token();
    bool quick() const { return repairs() && config_.quick_rest; }
    bool paced() const { return among_motet_ && config_.adaptive_window && state_ == State::operational; }
    std::uint32_t allowance(const wire::Token& token, std::uint32_t backlog);
    std::size_t byte_room() const { return congestion_.room(std::min(paced() ? congestion_.budget() : SIZE_MAX, relay_.bytes_max())); }
    std::size_t frame_body_max() const;
    void send_merge_detect();
    void encode_merge_detect();
    void token_lost();
    bool representative() const { return !memb_now().empty() && memb_now().front() == config_.self; }

    // retransmit.cpp
    bool repairs() const { return among_motet_ && state_ == State::operational && memb_.size() > 1; }
    std::uint32_t miss_count() const;
    std::uint32_t answer_requests(wire::Token& token, SortQueue& store, std::uint32_t allowed);
    void repeat(const Frame& frame, std::uint32_t repeats);
    void on_piece(const Piece& piece);
    std::uint32_t request_missing(wire::Token& token, SortQueue& store);
    bool needs_token() const;
    void token_left();
    void await_token();
    void token_overdue();
    void send_hold_cancel(bool overdue);

    // carrying.cpp
    std::size_t carrier_max() const;
    bool judge_relay(const wire::Token& token, std::optional<Duration> away);
    bool relays(const SendQueue& queue);
    std::size_t relayed_body_max(const SendQueue& queue) const;
    void board(ByteView frame);
    void send_carrier(bool token_follows);
    void on_carrier(const Carrier& carrier);

    // delivery.cpp
    // The frame as it is stored, if it is new.
    const Frame* on_mcast(ByteView frame, bool relayed = false);
    void on_foreign(NodeId from, RingId ring);
    FramePtr copy_frame(const wire::Mcast& mcast, ByteView frame);
    void advance_aru(const SortQueue& store);
    bool safe_pending() const;
    void deliver_ready();
    void deliver_frame(const Frame& frame);
    void apply(Verdict verdict);
    Sender& sender(NodeId node);

    // gather.cpp
    void enter_gather();
    void on_join(ByteView frame);
    void process_join(NodeId from, bool leave, bool is_ahead, const NodeSet& proc, const NodeSet& failed);
    bool may_merge(NodeId node) const;
    void give_up_all();
    NodeSet given_up_after(NodeId from, bool leave, bool is_ahead, const NodeSet& all, const NodeSet& failed);
    void send_join();
    void send_leave(std::uint64_t ring_seq);
    bool plausible(std::uint64_t ring_seq) const;
    void delay_join();
    void consensus_expired();
    bool agreed() const;
    bool process_was_paused();
    void seen_in_ring(NodeId node, std::uint64_t seq);
    bool out_of_date(NodeId node, std::uint64_t seq) const;

    // commit.cpp
    void on_commit_token(ByteView frame);
    void create_commit_token();
    void enter_commit(wire::CommitToken& token);
    bool can_store();
    void send_commit_token(wire::CommitToken& token, NodeId to);
    void start_ring();

    // recovery.cpp
    void enter_recovery(wire::CommitToken& token);
    void restore_snapshot();
    void queue_old_frames(const wire::CommitToken& token);
    bool carries_old_frame(const Frame& carrier, wire::Mcast& old) const;
    void forget_heard();
    std::uint32_t to_resend() const { return static_cast<std::uint32_t>(resend_.size()) + (tells_complete_ ? 1 : 0); }
    bool carry(wire::Token& token, ByteView old);
    std::uint32_t send_old(wire::Token& token, std::uint32_t allowed);
    void track_recovery(wire::Token& token);
    void enter_operational();
    void merge_recovered();
    void deliver_old_ring();

    // complete.cpp
    NodeSet complete_now() const;
    void remember_complete();
    bool owes_more() const;
    bool carries_list(const Frame& carrier, ByteView& bits) const;
    Bytes complete_list() const;

    // A ring sequence that no cluster reaches by counting. After a false claim of almost as much the ring counts on into the room behind it,
    // which a node that comes alone believes as well; beyond, only steps of this size are believed.
    static constexpr std::uint64_t kRingSequenceMax = std::uint64_t{1} << 61, kRingSequenceRoom = std::uint64_t{1} << 32, kRingSequenceStep = 4096;
    // Half of the store may wait for a slow member. All of that may have to be sent again in recovery, perhaps by
    // several members, and must fit into the new ring's store.
    static constexpr std::uint32_t kUnstableMax = SortQueue::kSlots / 2;

    // A node that sends alone keeps the token for so many messages at once; with more the token's way round gathers the next ones.
    static constexpr std::uint32_t kSoleKeepsFor = 8;
    // A member that doubts whether the token comes asks for it after this time.
    static constexpr Duration kDoubtful = milliseconds(1);
    // A node that has asked for a frame in vain for longer than `hold` keeps the token so long at each visit.
    static constexpr Duration kStalledHold = milliseconds(2);
    // A node's budget for joins. One with news waits so long for each frame that it takes until all considered nodes have told all
    // listed ones. One without is repeated after `join`, but not before so long for each listed node.
    static constexpr Duration kJoinPause = microseconds(5), kJoinRepeatPause = milliseconds(5);
    Duration join_repeat() const;

    // The members of the ring that `ring_` names: in RECOVERY they are not announced yet.
    const std::vector<NodeId>& memb_now() const { return state_ == State::recovery ? new_memb_ : memb_; }

    Config config_;
    const std::uint32_t ring_start_;
    std::size_t body_max_;             // M: most bytes of a plain frame's body
    std::size_t packet_ = 0;           // the longest frame that travels in one packet; 0: not known
    Pieces pieces_;
    const std::size_t queue_bytes_;    // Q frames of M bytes
    std::vector<NodeId> listed_;       // configured nodes, sorted

    // Of the present call.
    Instant now_{};
    Output* out_ = nullptr;

    State state_ = State::operational;  // with no members: before start()
    Timers timers_;
    Counters counters_;
    std::uint64_t changes_ = 0, stalls_ = 0;
    Instant stalled_at_{};
    Instant pause_stamp_{};
    Instant joins_dropped_until_{};     // after a pause of the process
    Instant store_retry_at_{};          // after a ring sequence could not be stored
    bool started_ = false;
    std::uint64_t random_;

    // Rings and members.
    RingId ring_, old_ring_, operational_ring_;
    std::uint64_t ring_seq_seen_;
    NodeSet proc_, failed_, consensus_;
    std::vector<NodeId> memb_, new_memb_, trans_;
    NodeId next_ = 0;                   // next member of the ring
    bool failed_to_recv_ = false;
    struct Seen {
        std::uint64_t seq = 0;          // the highest ring sequence it was seen with, and when; a node's sequence only grows
        Instant at{};
    };
    std::map<NodeId, Seen> seen_;       // at most kNodesMax
    Instant join_sent_at_{};
    bool has_spared_ = false;           // `consensus` has ended once in this GATHER
    Instant formed_at_{};               // of the present ring,
    bool gave_up_ = false;              // and whether nodes were given up for it
    bool settled_ = false;              // operational, and the token has been round since: so are all members

    // Frames. The regular queue's are those of `operational_ring_`.
    FramePool pool_;
    SortQueue regular_, recovery_;
    std::uint32_t my_aru_, high_seq_, high_delivered_;
    std::uint32_t stable_;              // every member has all up to here: two visits of the token said so
    std::uint32_t this_seqno_ = 0;
    NodeId high_from_ = 0;              // who sent number high_seq_, as far as known

    // The token.
    Bytes kept_token_;                  // the last one sent, or held
    bool discard_token_ = true, originated_ = false;
    TokenRest rest_;
    bool among_motet_ = false;          // this ring is synchronised, and all its members are Motet
    bool unconfirmed_ = false;          // when the token left, somebody may have lacked a frame
    bool motet_ring_ = false;           // all members of the last synchronised ring are Motet
    Instant token_from_{};              // for the statistics: from when on the token is waited for, a rest left out
    std::uint32_t last_token_seq_;
    std::uint32_t last_aru_ = 0, aru_count_ = 0;
    Instant aru_moved_at_{};            // the last visit at which the ring was not waiting for a frame
    std::uint32_t own_aru_ = 0;         // `my_aru_` at the last visit
    Instant own_aru_moved_at_{};        // the last visit at which this node was not waiting for one
    Flow flow_;
    Congestion congestion_;
    RotationTimer rotation_timer_;

    // The relay.
    bool relays_ = false;               // this ring is synchronised, and this node may relay its frames
    std::uint32_t left_seq_ = 0;        // the token's `seq` when it last left
    Relay relay_;
    CarrierWriter carrier_;

    // Recovery.
    bool saved_ = false;                // old_ring_, o_aru_ and o_high_ are the snapshot of the old ring
    std::uint32_t o_aru_ = 0, o_high_ = 0;
    bool received_flg_ = true;
    bool rf_set_ = false;
    std::uint32_t rf_count_ = 0, install_seq_ = 0, rotation_ = 0;
    std::vector<std::uint32_t> resend_;  // old numbers, ascending
    std::vector<bool> heard_;            // old numbers modulo SortQueue::kSlots that some member has sent again
    NodeSet complete_;                   // all that these have sent in the old ring is here, since a ring with them came to nothing
    bool tells_complete_ = false, told_complete_ = false;    // this node still has to tell the others so; it has told them

    // Messages.
    SendQueue normal_queue_, sync_queue_;
    bool wta_send_ = true, wta_receive_ = true;
    std::vector<Sender> senders_;        // sorted by node
    Bytes scratch_;                      // control frames are built here
};

}  // namespace motet::totem
