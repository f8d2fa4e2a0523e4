// COMMIT: the proposed ring is walked twice. The first rotation collects what each member has of its old ring, the
// second shows the whole table to everybody.
#include <algorithm>

#include "membership/totem/core.h"

namespace motet::totem {

void Core::create_commit_token() {
    if (!can_store()) return;
    // Those who are left out have to know it, or they wait for this node.
    if (timers_.running(Timer::join_delay)) send_join();
    wire::CommitToken token;
    token.ring = {config_.self, out_->choose_ring_sequence(ring_seq_seen_ + 4)};
    for (const NodeId node : considered()) {
        wire::CommitMember member;
        member.nodeid = node;
        token.members.push(member);
    }
    enter_commit(token);
}

// Who could not store the last sequence enters no ring, and must not be waited for: it says nothing until it can store again.
bool Core::can_store() {
    if (store_retry_at_ == Instant{}) return true;
    if (now_ < store_retry_at_) return false;
    if (!out_->store_ring_sequence(ring_seq_seen_ + 1)) {
        store_retry_at_ = now_ + config_.join;
        return false;
    }
    ++ring_seq_seen_;
    store_retry_at_ = {};
    return true;
}

// A ring needs its sequence stored first: without it a restarted node might use the same ring id again.
void Core::enter_commit(wire::CommitToken& token) {
    if (!out_->store_ring_sequence(token.ring.seq)) {
        if (out_->store_is_pending()) return;
        store_retry_at_ = now_ + config_.join;
        // With the sequence of the ring that will not be: those who are in COMMIT already heed no older one.
        return send_leave(token.ring.seq);
    }
    ++counters_.commit_entered;
    ++changes_;
    if (!saved_) {
        saved_ = true;
        old_ring_ = ring_;
        o_aru_ = my_aru_;
        o_high_ = high_seq_;
    }
    new_memb_.clear();
    for (const wire::CommitMember& member : token.members) new_memb_.push_back(member.nodeid);
    received_flg_ = my_aru_ == high_seq_;

    const std::uint32_t index = token.memb_index;
    wire::CommitMember& mine = token.members[index];
    mine.old_ring = old_ring_;
    mine.aru = o_aru_;
    mine.high_delivered = high_delivered_;
    mine.received = received_flg_;
    std::uint32_t highest = o_aru_;
    for (std::uint32_t i = 0; i <= index; ++i) {
        const wire::CommitMember& member = token.members[i];
        if (member.old_ring == old_ring_ && wire::seq_lt(highest, member.aru)) highest = member.aru;
    }
    for (std::uint32_t i = 0; i <= index; ++i) {
        wire::CommitMember& member = token.members[i];
        if (member.old_ring == old_ring_ && wire::seq_lt(member.aru, highest)) member.received = false;
    }
    received_flg_ = mine.received;

    token.memb_index = index + 1;
    next_ = token.members[token.memb_index % token.members.size()].nodeid;
    stop(Timer::join);
    stop(Timer::join_delay);
    stop(Timer::consensus);
    ring_ = token.ring;
    ring_seq_seen_ = std::max(ring_seq_seen_, ring_.seq);
    state_ = State::commit;
    flow_.reset();
    congestion_.reset(token.members.size());
    rotation_timer_ = {};
    among_motet_ = false;
    restart(Timer::token, config_.token);
    send_commit_token(token, next_);
}

void Core::send_commit_token(wire::CommitToken& token, NodeId to) {
    ++token.token_seq;
    token.header.nodeid = config_.self;
    token.header.target = to;
    kept_token_.clear();
    wire::encode_commit_token(token, kept_token_);
    ++counters_.commits_sent;
    out_->unicast(to, kept_token_);
    restart(Timer::token_retransmit, repeat_after());
}

void Core::on_commit_token(ByteView frame) {
    auto token = wire::decode_commit_token(frame);
    const auto size = static_cast<std::uint32_t>(token->members.size());
    if (!token || token->ring.rep != token->members[0].nodeid || !plausible(token->ring.seq)) {
        ++counters_.dropped_malformed;
        return;
    }
    if (!listed(token->header.nodeid)) return;
    ++counters_.commits_received;

    const bool complete = token->memb_index == size && token->ring == ring_;
    if (state_ == State::gather) {
        const auto agreed_on = [this](const wire::CommitMember& member) {
            return proc_.contains(member.nodeid) && !failed_.contains(member.nodeid);
        };
        const auto proposed = static_cast<std::size_t>(
            std::count_if(proc_.begin(), proc_.end(), [this](NodeId node) { return !failed_.contains(node); }));
        if (token->memb_index < size && token->members[token->memb_index].nodeid == config_.self &&
            token->ring.seq > ring_.seq && proposed == size &&
            std::all_of(token->members.begin(), token->members.end(), agreed_on)) {
            enter_commit(*token);
            return;
        }
    } else if (state_ == State::commit && complete) {
        return enter_recovery(*token);
    } else if (state_ == State::recovery && complete && !originated_ && ring_.rep == config_.self &&
               token->token_seq == 2 * size) {
        // Everybody has seen the table; only now may the ring's token start.
        return start_ring();
    }
    ++counters_.dropped_state;
}

void Core::start_ring() {
    originated_ = true;
    wire::Token token;
    token.header.nodeid = config_.self;
    token.header.target = next_;
    token.seq = token.token_seq = ring_start_;
    token.aru = ring_start_ - 1;
    token.aru_addr = config_.self;
    token.ring = ring_;
    token.retrans_flag = rf_set_ = to_resend() > 0;
    kept_token_.clear();
    wire::encode_token(token, kept_token_);
    ++counters_.tokens_sent;
    out_->unicast(next_, kept_token_);
    restart(Timer::token, config_.token);
    restart(Timer::token_retransmit, repeat_after());
}

}  // namespace motet::totem
