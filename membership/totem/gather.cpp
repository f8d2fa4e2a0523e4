// GATHER: who is there. Joins are exchanged until all that are not given up propose the same membership; then
// the lowest of them makes the commit token.
#include <algorithm>
#include <utility>

#include "libs/wire/join.h"
#include "membership/totem/core.h"

namespace motet::totem {
namespace {

template <class List>
bool to_set(const List& list, NodeSet& set) {
    for (const NodeId node : list) {
        if (node == 0 || !set.add(node)) return false;
    }
    return true;
}

}  // namespace

void Core::enter_gather() {
    if (state_ == State::recovery) restore_snapshot();
    ++counters_.gather_entered;
    ++changes_;
    has_spared_ &= state_ == State::gather;
    state_ = State::gather;
    discard_token_ = true;
    originated_ = false;
    rest_.on_ring_broken();
    carrier_.clear();
    relays_ = false;
    relay_ = Relay();
    proc_.add(config_.self);
    consensus_.clear();
    consensus_.add(config_.self);
    for (const Timer timer : {Timer::token, Timer::token_retransmit, Timer::merge, Timer::hold, Timer::rest, Timer::repair, Timer::heartbeat}) stop(timer);
    restart(Timer::join, join_repeat());
    restart(Timer::consensus, config_.consensus);
    delay_join();
}

// Often enough that light loss gets nobody given up.
Duration Core::join_repeat() const {
    return std::max(config_.join, std::min(kJoinRepeatPause * static_cast<std::int64_t>(listed_.size()), config_.consensus / 8));
}

void Core::delay_join() {
    if (timers_.running(Timer::join_delay)) return;
    if (config_.send_join.ns <= 0) {
        // Where many nodes start together each join brings news, and answering each of them at once would cost all of them dear.
        const Instant next = join_sent_at_ + std::min(kJoinPause * static_cast<std::int64_t>(proc_.size() * listed_.size()), join_repeat());
        return now_ < next ? restart(Timer::join_delay, next - now_) : send_join();
    }
    random_ ^= random_ << 13;
    random_ ^= random_ >> 7;
    random_ ^= random_ << 17;
    restart(Timer::join_delay, {static_cast<std::int64_t>(random_ % static_cast<std::uint64_t>(config_.send_join.ns))});
}

void Core::send_join() {
    if (state_ != State::gather || !can_store()) return;
    wire::Join join;
    join.header.nodeid = join.system_from = config_.self;
    join.ring_seq = ring_.seq;
    for (const NodeId node : proc_) join.proc_list.push(node);
    for (const NodeId node : failed_) join.failed_list.push(node);
    scratch_.clear();
    wire::encode_join(join, scratch_);
    ++counters_.joins_sent;
    join_sent_at_ = now_;
    multicast_and_loop_back(scratch_);
}

void Core::leave(Output& out) {
    out_ = &out;
    send_leave(ring_.seq);
}

void Core::send_leave(std::uint64_t ring_seq) {
    wire::Join join;
    join.header.nodeid = 0;
    join.system_from = config_.self;
    join.ring_seq = ring_seq;
    for (const NodeId node : proc_) {
        if (node != config_.self) join.proc_list.push(node);
    }
    for (const NodeId node : failed_) {
        if (node != config_.self) join.failed_list.push(node);
    }
    join.failed_list.push(config_.self);  // the leaver is the last entry
    scratch_.clear();
    wire::encode_join(join, scratch_);
    ++counters_.joins_sent;
    out_->multicast(scratch_);
}

// After a pause (a stopped process, a migrated machine) the joins in the receive queue describe a world that is
// gone. What the shell has queued is handed in within one join interval; peers repeat what still holds.
bool Core::process_was_paused() {
    if (now_ - pause_stamp_ > config_.token / 2) {
        joins_dropped_until_ = now_ + config_.join;
        pause_stamp_ = now_;
        restart(Timer::pause, config_.token / 5);
    }
    return now_ < joins_dropped_until_;
}

// The next join names them as given up, and every member takes that over.
void Core::give_up(std::span<const NodeId> nodes, Instant now, Output& out) {
    begin(now, out);
    for (const NodeId node : nodes) failed_.add(node);
    enter_gather();
}

void Core::step_aside(Instant now, Output& out) {
    begin(now, out);
    give_up_all();
}

// Who finds itself given up in a join gives up its sender, and takes over nothing else of it.
void Core::give_up_all() {
    for (const NodeId node : proc_) {
        if (node != config_.self) failed_.add(node);
    }
    enter_gather();
}

// The failed set after a join that names `all` with this node's. Members take over whom another has given up. But a node in
// another part speaks only for itself, and shows that the parts are forming their rings.
NodeSet Core::given_up_after(NodeId from, bool leave, bool is_ahead, const NodeSet& all, const NodeSet& failed) {
    NodeSet given_up = failed_;
    const bool names_self = failed.contains(config_.self);
    if (names_self || leave) given_up.add(from);
    const bool news = !failed_.contains_all(failed);
    const std::vector<NodeId> outside = news && !leave ? out_->outside({all.begin(), all.end()}) : std::vector<NodeId>();
    if (names_self || !contains(memb_, from) || contains(outside, from)) {
        for (const NodeId node : outside) given_up.add(node);
        // Nodes from different rings that disagree about a dead one would wait for `consensus`, and give each other up.
        if (!names_self && out_->answers(from))
            for (const NodeId node : failed)
                if (!contains(memb_, node) && !out_->answers(node)) given_up.add(node);
    } else {
        // A member that has been in a later ring may be passing on what strangers there have decided.
        for (const NodeId node : failed) {
            const bool stays = is_ahead && contains(memb_, node) && out_->answers(node) && !contains(outside, node);
            if (node == from || (!stays && out_->believes(from, node))) given_up.add(node);
        }
    }
    return given_up;
}

std::vector<NodeId> Core::live_members() const {
    if (state_ == State::commit || state_ == State::recovery) return new_memb_;
    std::vector<NodeId> live = memb_;
    std::erase_if(live, [this](NodeId node) { return failed_.contains(node); });
    return live;
}

std::vector<NodeId> Core::considered() const {
    std::vector<NodeId> nodes;
    for (const NodeId node : proc_) {
        if (!failed_.contains(node)) nodes.push_back(node);
    }
    std::sort(nodes.begin(), nodes.end());
    return nodes;
}

// Whether non-members may break this ring up. Not before every member is operational: one that is torn out of RECOVERY goes on giving up
// those it gave up before, and two rings that keep tearing each other apart like that never become one. And not before the services have
// synchronised, for whom a ring admits depends on its quorum; but they may hang, or wait for those very nodes. After nodes were given up,
// these need a moment to finish their own rings, or their joins would bring the old failed lists into the next one.
bool Core::may_merge(NodeId node) const {
    const Duration age = now_ - formed_at_;
    return settled_ && (!wta_receive_ || age > config_.token || out_->may_interrupt_sync(node)) && (!gave_up_ || age >= config_.join);
}

void Core::seen_in_ring(NodeId node, std::uint64_t seq) {
    if (seen_.size() >= kNodesMax && !seen_.contains(node)) return;
    if (!out_of_date(node, seq)) seen_[node] = {seq, now_};
}

// A join that the network held back while its sender went on to another ring. What it gives up may be right here: heeded, it
// would split the cluster once more. The bound in time is for a node that lost its stored sequence.
bool Core::out_of_date(NodeId node, std::uint64_t seq) const {
    const auto seen = seen_.find(node);
    return seen != seen_.end() && seq < seen->second.seq && now_ - seen->second.at <= config_.join * 2;
}

bool Core::plausible(std::uint64_t ring_seq) const {
    return ring_seq < kRingSequenceMax + (memb_.size() > 1 ? 0 : kRingSequenceRoom) ||
           (ring_seq < 4 * kRingSequenceMax && ring_seq <= ring_seq_seen_ + kRingSequenceStep);
}

void Core::on_join(ByteView frame) {
    const auto join = wire::decode_join(frame);
    NodeSet proc, failed;
    if (!join || !plausible(join->ring_seq) || !to_set(join->proc_list, proc) || !to_set(join->failed_list, failed)) {
        ++counters_.dropped_malformed;
        return;
    }
    const NodeId from = join->system_from;
    if (!listed(from)) return;
    ++counters_.joins_received;
    if (process_was_paused() || out_of_date(from, join->ring_seq)) {
        ++counters_.dropped_state;
        return;
    }
    seen_in_ring(from, join->ring_seq);
    ring_seq_seen_ = std::max(ring_seq_seen_, join->ring_seq);

    const auto gives_up_one_of = [&failed](const std::vector<NodeId>& nodes) {
        return std::any_of(nodes.begin(), nodes.end(), [&failed](NodeId node) { return failed.contains(node); });
    };
    bool heed = true;
    switch (state_) {
        case State::operational:
            // Joins that predate this ring, or speak of a partition that is over, would break it up for ever.
            heed = from != config_.self && !failed.contains(config_.self) &&
                   (contains(memb_, from) ? join->ring_seq >= ring_.seq : may_merge(from) && out_->may_merge(from));
            break;
        case State::gather:
            // A stranger that has given this node up brings only its lists, and the ring would wait for the dead nodes in them.
            heed = proc_.contains(from) || (!failed.contains(config_.self) && out_->may_merge(from));
            break;
        case State::commit:
            // Lists only grow. Who gives up a member of the proposed ring, or has learned of one more node, did so after it had agreed, and
            // will not take the commit token.
            heed = contains(new_memb_, from) && (join->ring_seq >= ring_.seq || gives_up_one_of(new_memb_) || !proc_.contains_all(proc));
            break;
        case State::recovery: heed = contains(new_memb_, from) && join->ring_seq >= ring_.seq; break;
    }
    if (!heed) {
        ++counters_.dropped_state;
        return;
    }
    if (join->leave()) out_->peer_leaves(from);
    const State before = state_;
    const std::uint64_t changes = changes_;
    process_join(from, join->leave(), join->ring_seq > ring_.seq, proc, failed);
    if ((before == State::commit || before == State::recovery) && changes_ == changes) enter_gather();
}

void Core::process_join(NodeId from, bool leave, bool is_ahead, const NodeSet& proc, const NodeSet& failed) {
    if (proc_.same_as(proc) && failed_.same_as(failed)) {
        if (!leave) consensus_.add(from);
        if (state_ == State::gather && agreed()) {
            if (failed_to_recv_) {
                // The others go on without this node; it goes on alone and will merge.
                failed_to_recv_ = false;
                proc_.clear();
                proc_.add(config_.self);
                failed_.clear();
                return create_commit_token();
            }
            if (const std::vector<NodeId> nodes = considered(); !nodes.empty() && nodes.front() == config_.self) create_commit_token();
            return;
        }
    } else if (!(proc_.contains_all(proc) && failed_.contains_all(failed)) && !failed_.contains(from) && from != config_.self) {
        NodeSet all = proc_;
        if (!std::all_of(proc.begin(), proc.end(), [&](NodeId node) { return all.add(node); })) {
            ++counters_.dropped_malformed;  // more than kNodesMax nodes between us
            return;
        }
        const NodeSet given_up = given_up_after(from, leave, is_ahead, all, failed);
        // A failed list may have been ignored. Answering it with a new join although nothing changed would make two such
        // nodes answer each other for ever, each join doubled by every listener.
        const bool news = !proc_.same_as(all) || !failed_.same_as(given_up);
        proc_ = all;
        failed_ = given_up;
        if (news || state_ != State::gather) enter_gather();
        // Its sender agrees already and would say so again only with its next join.
        if (!leave && proc_.same_as(proc) && failed_.same_as(failed)) consensus_.add(from);
        return;
    }
    if (state_ == State::operational) enter_gather();
}

bool Core::agreed() const {
    return std::all_of(proc_.begin(), proc_.end(),
                       [this](NodeId node) { return failed_.contains(node) || consensus_.contains(node); });
}

void Core::consensus_expired() {
    if (state_ != State::gather) return;
    if (agreed()) {
        // The lowest node has one token period to send its commit token.
        consensus_.clear();
        consensus_.add(config_.self);
        return restart(Timer::token, config_.token);
    }
    // This node has heard nobody while it stood still, and drops the first joins after that.
    if (process_was_paused()) return restart(Timer::consensus, config_.join + join_repeat() * 2);
    // Behind a dead link nobody agrees, and each end would give the other one up.
    std::vector<NodeId> given_up = out_->outside(considered());
    const bool spares = !has_spared_;
    if (given_up.empty()) {
        // A member that answers probes may have agreed while this node was away, and now sends no joins because its commit token
        // waits at a failed node. It speaks again when that node is given up, or the token is missed.
        has_spared_ = true;
        for (const NodeId node : considered())
            if (!consensus_.contains(node) && !(spares && contains(memb_, node) && out_->answers(node))) given_up.push_back(node);
    }
    for (const NodeId node : spares ? out_->still_needed(given_up) : std::vector<NodeId>()) {
        std::erase(given_up, node);
        has_spared_ = true;
    }
    if (given_up.empty()) return restart(Timer::consensus, config_.consensus);
    for (const NodeId node : given_up) failed_.add(node);
    enter_gather();
}

}  // namespace motet::totem
