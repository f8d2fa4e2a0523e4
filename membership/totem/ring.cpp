// The token of an operational or recovering ring: one visit, step by step, and its timers.
#include <algorithm>
#include <utility>

#include "libs/wire/merge_detect.h"
#include "membership/totem/core.h"

namespace motet::totem {

void Core::on_token(ByteView frame) {
    auto decoded = wire::decode_token(frame);
    if (!decoded || frame.size() > wire::kTokenFrameMax) {
        ++counters_.dropped_malformed;
        return;
    }
    wire::Token& token = *decoded;
    if (!listed(token.header.nodeid)) return;
    if (discard_token_ || (state_ != State::operational && state_ != State::recovery)) {
        ++counters_.dropped_state;
        return;
    }
    if (token.ring != ring_) {
        ++counters_.dropped_foreign_ring;
        return;
    }
    const bool duplicate = wire::seq_lte(token.token_seq, last_token_seq_);
    if (!duplicate || !(repairs() || rest_.is_here())) count_idle(token.seq);
    if (duplicate) {
        ++counters_.dropped_duplicate;
        return;
    }
    ++counters_.tokens_received;
    counters_.token_received_at = now_;
    if (state_ == State::operational && now_ >= token_from_) counters_.token_waits.note(now_ - token_from_);
    rest_.let_go();
    stop(Timer::repair);
    const std::optional<Duration> away = rotation_timer_.returned(now_);
    const bool gives_way = judge_relay(token, away);
    congestion_.begin_visit(now_, away, config_.token);
    if (gives_way) {
        ++counters_.relay_pauses;
        congestion_.spread(memb_.size() - 1);
    }
    counters_.token_timeout = rotation_timer_.timeout();
    const std::uint32_t aru_before = last_aru_;
    last_aru_ = token.aru;
    const bool recovering = state_ == State::recovery;
    if (!recovering) settled_ = true;
    if (!recovering) free_stable(token.aru, aru_before);
    if (!recovering) out_->token_visits(token, stable_);
    SortQueue& store = recovering ? recovery_ : regular_;

    if (recovering) forget_heard();
    const SendQueue& queue = wta_send_ ? sync_queue_ : normal_queue_;
    const std::uint32_t backlog = recovering ? to_resend() : queue.backlog();
    counters_.token_backlog += backlog;
    std::uint32_t allowed = allowance(token, backlog);
    const bool missed = !token.retransmit.empty() || token.aru != token.seq;     // another member may have answered already
    counters_.lossy_visits += missed ? 1 : 0;
    const std::uint32_t repeated = answer_requests(token, store, allowed);
    const std::uint32_t asked = request_missing(token, store);
    counters_.mcast_retransmitted += repeated;
    counters_.retransmit_requests += asked;
    allowed -= repeated;

    bool forward = !(rest_.is_idle() && rest_.is_holder()) || ((quick() || recovering) && token.aru != token.seq);
    if (rest_.is_idle()) {
        // A safe message waits for two more rotations, which must not become two hold periods.
        const bool waiting = safe_pending();
        const bool repairing = config_.cancel_token_hold_on_retransmit && (repeated > 0 || !token.retransmit.empty());
        if (waiting && forward) release_hold();
        if (waiting || repairing) {
            rest_.wake();
            forward = true;
        }
    }
    if (!may_number(store, token.seq, allowed)) allowed = 0;
    const std::uint32_t sent = recovering ? send_old(token, allowed) : send_new(token, allowed);
    const bool keeps = !forward && sent > 0 && quick() && may_keep(sent);
    if (quick() && rest_.is_holder() && (forward || sent > 0 || backlog > sent) && !keeps) {
        rest_.wake();
        forward = true;
    }
    advance_aru(store);
    flow_.account(token, repeated + sent);
    rest_.note_losses(missed || asked > 0);
    set_aru(token);
    if (fails_to_receive(token, aru_before)) return;
    last_token_seq_ = token.token_seq;
    ++token.token_seq;
    if (recovering) track_recovery(token);
    unconfirmed_ = repeated + sent > 0 || token.aru != token.seq;
    const bool stalled = forward && !recovering && now_ - aru_moved_at_ > config_.hold && token.aru_addr == config_.self;
    pass_on(token, forward && !stalled);
    if (stalled) restart(Timer::hold, kStalledHold);
    if (keeps) keep_token();
    if (state_ == State::operational) deliver_ready();
}

// Corosync counts a duplicate too, so beside it we do. Among Motet nodes repeats are common, and reach only some members.
// One that comes while the token is here is an old copy, whose lower `seq` would pass for news and stop the timer of the hold.
void Core::count_idle(std::uint32_t seq) {
    if (rest_.is_news(seq)) {
        stop(Timer::merge);
        stop(Timer::hold);
    } else if (representative() && !timers_.running(Timer::merge)) {
        restart(Timer::merge, config_.merge);
    }
    // In RECOVERY `memb_` is still the old ring.
    const TokenRest::Visit visit{.now = now_, .seq = seq, .quick = quick(), .alone = state_ == State::operational && memb_.size() == 1,
                                 .representative = representative(), .sent_last = high_from_ == config_.self && high_seq_ == seq};
    if (rest_.count(visit, config_)) restart(Timer::rest, kDoubtful);
    else stop(Timer::rest);
}

// The token should have come again: it may have come to rest.
void Core::doubt_over() {
    if (!repairs() || rest_.is_here()) return;
    rest_.idle();
    if (!unconfirmed_) rotation_timer_.may_rest();
    const SendQueue& queue = wta_send_ ? sync_queue_ : normal_queue_;
    if (!queue.empty()) release_hold();
}

// Two successive visits whose aru covers a number: every member has the frame, and a member that asks has been
// answered.
void Core::free_stable(std::uint32_t aru, std::uint32_t aru_before) {
    std::uint32_t to = wire::seq_lt(aru, aru_before) ? aru : aru_before;
    if (wire::seq_lt(stable_, to)) stable_ = to;
    if (wire::seq_lt(high_delivered_, to)) to = high_delivered_;
    regular_.free_up_to(to);
}

// Frames that this visit may send.
std::uint32_t Core::allowance(const wire::Token& token, std::uint32_t backlog) {
    const std::uint32_t fixed = flow_.allowed(config_, token, backlog);
    return paced() ? Congestion::kFramesMax : fixed;
}

// The windows of all members must be able to hold what is sent, and the numbers must be free to give.
bool Core::may_number(const SortQueue& store, std::uint32_t seq, std::uint32_t allowed) const {
    const std::uint32_t margin = allowed + config_.window_size;
    const std::uint32_t slots = state_ == State::recovery || margin >= kUnstableMax ? SortQueue::kSlots : kUnstableMax;
    return !wire::seq_lt(store.released() + slots - margin, seq) && !wire::seq_lt(seq, high_seq_);
}

std::uint32_t Core::send_new(wire::Token& token, std::uint32_t allowed) {
    SendQueue& queue = wta_send_ ? sync_queue_ : normal_queue_;
    const bool relayed = relays(queue);
    std::uint32_t sent = 0;
    for (; sent < allowed && !queue.empty() && byte_room() > 0; ++sent) {
        const std::size_t body = std::min({queue.next_body_max(), frame_body_max(), relayed ? relayed_body_max(queue) : SIZE_MAX});
        FramePtr frame = pool_.take(wire::kMcastHeaderSize + body);
        const SendQueue::Cut cut = queue.cut(frame->writable().subspan(wire::kMcastHeaderSize, body));
        wire::Mcast mcast;
        mcast.header.nodeid = mcast.system_from = config_.self;
        mcast.seq = ++token.seq;
        mcast.this_seqno = this_seqno_++;
        mcast.ring = ring_;
        mcast.guarantee = static_cast<std::uint32_t>(cut.safe ? Guarantee::safe : Guarantee::agreed);
        wire::write_mcast_header(mcast, frame->writable());
        frame->from = config_.self;
        frame->seq = mcast.seq;
        frame->encapsulated = frame->foreign_order = false;
        frame->safe = cut.safe;
        frame->relayed = relayed;
        frame->done.assign(cut.done.begin(), cut.done.end());
        for (std::size_t i = 0; i < cut.done.size(); ++i)
            if (cut.done[i].owner != 0 && (i + 1 == cut.done.size() || cut.done[i + 1].owner != cut.done[i].owner)) out_->numbered(cut.done[i]);
        frame->size = static_cast<std::uint32_t>(wire::kMcastHeaderSize + cut.size);
        congestion_.sent(frame->size, false, now_);
        const ByteView bytes = regular_.insert(std::move(frame)).bytes();
        if (relayed) board(bytes);
        else out_->multicast_to(memb_now(), bytes);
        ++counters_.mcast_sent;
        counters_.mcast_relayed += relayed ? 1 : 0;
        high_seq_ = token.seq;
        high_from_ = config_.self;
        rest_.note_sender(config_.self, cut.safe);
    }
    left_seq_ = token.seq;
    return sent;
}

void Core::set_aru(wire::Token& token) const {
    if (wire::seq_lt(my_aru_, token.aru) || token.aru_addr == config_.self || token.aru_addr == 0) {
        token.aru = my_aru_;
        token.aru_addr = token.aru == token.seq ? 0 : config_.self;
    }
}

// The transport has to hear of it in time to try smaller packets twice, also where the token is slow.
void Core::count_stall() {
    const Duration waited = now_ - std::max(aru_moved_at_, stalled_at_);
    const bool is_long = aru_count_ > 2 * miss_count() && waited >= (config_.token + config_.consensus) / 4;
    if (aru_count_ == 0 || (aru_count_ % kStallVisits != 0 && !is_long)) return;
    ++stalls_;
    stalled_at_ = now_;
}

// A node accuses only itself: it has held the ring's aru down for too long. A fast token makes its visits within a second, so they
// alone decide nothing. One that rests would need minutes for them, so they are counted as if it did not.
// Until a ring is synchronised its clients still read the one before. So there the time alone decides, for all members at once.
bool Core::fails_to_receive(const wire::Token& token, std::uint32_t aru_before) {
    aru_count_ = token.aru == aru_before && token.aru_addr != 0 ? aru_count_ + 1 : 0;
    if (aru_count_ == 0) aru_moved_at_ = now_;
    count_stall();
    if (std::exchange(own_aru_, my_aru_) != my_aru_ || my_aru_ == token.seq) own_aru_moved_at_ = now_;
    const bool rested = rest_.is_idle() && now_ - aru_moved_at_ > kStalledHold * config_.fail_recv_const;
    const bool counted_out = (aru_count_ > config_.fail_recv_const || rested) && token.aru_addr == config_.self;
    const bool forming = state_ == State::recovery || wta_receive_;
    if (!forming && !counted_out) return false;
    if (now_ - (forming ? own_aru_moved_at_ : aru_moved_at_) < config_.token + config_.consensus) return false;
    out_->leaves_for_missing_frames();
    ++counters_.fail_to_receive;
    failed_to_recv_ = true;
    failed_.add(config_.self);
    enter_gather();
    return true;
}

void Core::pass_on(wire::Token& token, bool forward) {
    token.header.nodeid = config_.self;
    token.header.target = next_;
    kept_token_.clear();
    wire::encode_token(token, kept_token_);
    if (forward) {
        send_kept_token();
        token_left();
    } else {
        send_carrier(false);
        rest_.hold(now_ + config_.hold);
        restart(Timer::hold, config_.hold);
    }
    token_from_ = rest_.is_idle() && forward ? now_ + config_.hold : now_;
    restart(Timer::token, config_.token);
    restart(Timer::token_retransmit, repeat_after());
    const Duration heartbeat = config_.token_retransmit * config_.heartbeat_failures_allowed + config_.max_network_delay;
    if (config_.heartbeat_failures_allowed > 0 && heartbeat < config_.token) {
        if (forward) restart(Timer::heartbeat, heartbeat); else stop(Timer::heartbeat);
    }
}

void Core::send_kept_token() {
    if (rest_.is_here()) {
        rest_.let_go();
        counters_.token_kept = counters_.token_kept + (now_ - counters_.token_received_at);
        token_from_ = now_;
        token_left();
    }
    ++(state_ == State::commit ? counters_.commits_sent : counters_.tokens_sent);
    send_carrier(true);
    out_->unicast(next_, kept_token_);
}

// Something is to be sent, but the ring idles: ask whoever has the token for it. In a ring of
// Motet nodes whoever has it goes on with its visit, once everything is queued that comes in together.
void Core::release_hold() {
    if (!rest_.is_idle() || (state_ != State::operational && state_ != State::recovery)) return;
    rest_.wake();
    if (rest_.is_here() && quick()) {
        rest_.on_own_message();
        return timers_.start(Timer::hold, Instant{now_.ns - microseconds(1).ns}, Duration{});     // due now
    }
    send_hold_cancel(false);
}

// The token leaves that was held here, with what was submitted meanwhile: to the others a long visit, no more.
void Core::resume_visit() {
    SendQueue& queue = wta_send_ ? sync_queue_ : normal_queue_;
    auto token = wire::decode_token(kept_token_);
    bool keeps = false;
    if (token && !queue.empty()) {
        std::uint32_t allowed = allowance(*token, queue.backlog());
        if (!may_number(regular_, token->seq, allowed)) allowed = 0;
        const std::uint32_t sent = send_new(*token, allowed);
        advance_aru(regular_);
        flow_.account_more(*token, sent);
        // An aru that this node has lowered must go round once. Raised within the visit, it would hide a member that lacks frames too.
        if (token->aru_addr == 0) set_aru(*token);
        kept_token_.clear();
        wire::encode_token(*token, kept_token_);
        unconfirmed_ |= sent > 0;
        keeps = sent > 0 && may_keep(sent);
    }
    if (!keeps || !keep_token()) {
        if (rest_.was_kept()) rest_.wake();   // it comes back by itself, and need not be asked for
        send_kept_token();
        restart(Timer::token_retransmit, repeat_after());
    }
    send_carrier(false);
    deliver_ready();
}

// Who alone sends, and little, need not wait with the next message until the token has been round.
bool Core::may_keep(std::uint32_t sent) const {
    const Frame* const last = regular_.find(high_seq_);
    return sent == 1 && last != nullptr && last->done.size() <= kSoleKeepsFor && rest_.sends_alone(config_.self) && all_sent() &&
           !wta_send_ && !safe_pending();
}

// Not for long, however many messages follow.
bool Core::keep_token() {
    if (!rest_.keep(now_, regular_.find(high_seq_)->size)) return false;
    timers_.start(Timer::hold, rest_.keeps_until(), Duration{});
    return true;
}

void Core::send_merge_detect() {
    if (state_ != State::operational || !representative()) return;
    // There is no other ring to be found. It counts all the same: programs take this counter for a sign of life.
    if (config_.block_unlisted && std::ranges::all_of(listed_, [this](NodeId node) { return contains(memb_, node); }))
        return void(++counters_.merge_detects_sent);
    encode_merge_detect();
    multicast_and_loop_back(scratch_);
}

void Core::invite(NodeId node, Instant now, Output& out) {
    begin(now, out);
    if (!started_ || state_ != State::operational || !may_merge(node)) return;
    encode_merge_detect();
    wire::patch_target(scratch_, node);
    out_->unicast(node, scratch_);
}

void Core::encode_merge_detect() {
    wire::MergeDetect detect;
    detect.header.nodeid = detect.system_from = config_.self;
    detect.ring = ring_;
    scratch_.clear();
    wire::encode_merge_detect(detect, scratch_);
    ++counters_.merge_detects_sent;
}

void Core::token_lost() {
    ++counters_.token_losses;
    ++counters_.token_losses_in[static_cast<std::size_t>(state_)];
    if (state_ == State::gather && !agreed()) return consensus_expired();
    enter_gather();
}

}  // namespace motet::totem
