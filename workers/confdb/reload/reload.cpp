// Requests, rings, messages and time come in here, and go to the part that has the question at the moment.
#include "workers/confdb/reload/reload.h"

#include <algorithm>

#include "libs/base/assert.h"

namespace motet::cfg {

using wire::cfg::ReloadMessage;
using wire::cfg::ReloadStep;

namespace {

void reply(ConnId conn, std::uint64_t request, Code code, Output& out) {
    const wire::cfg_client::Reply body{static_cast<std::uint32_t>(code)};
    const ByteView piece{reinterpret_cast<const std::uint8_t*>(&body), sizeof body};
    out.reply(conn, request, {&piece, 1});
}

}  // namespace

Reload::Stage Reload::Question::stage() const {
    MOTET_ASSERT(is_valid());
    if (agreement || !rollout) return Stage::preparing;
    return rollout->is_switching() ? Stage::switching : Stage::applying;
}

Duration Reload::Question::time_limit() const {
    if (holds_commit) return kHoldMax;
    return rollout || is_trying() ? kStepMax : kReadMax;
}

bool Reload::Question::is_valid() const {
    if (holds_commit && !rollout) return false;
    if (!of_all) return !agreement && !(rollout && rollout->is_switching());
    if (agreement && rollout) return has_new_key() && !rollout->is_switching();
    return agreement || rollout;
}

const char* Reload::stage() const {
    if (!question_) return asked_ || wants_question() ? "asked" : "none";
    if (question_->is_trying()) return "trying";
    const Stage now = question_->stage();
    return now == Stage::preparing ? "preparing" : now == Stage::applying ? "applying" : "switching";
}

bool Reload::awaits_configuration() const { return question_ && question_->rollout && !question_->is_applied_here(); }

void Reload::ask(ConnId conn, std::uint64_t request, Output& out, bool skips_trial) {
    const bool waits = std::ranges::count(callers_, conn, &Caller::conn) != 0;
    if (waits && conn != 0) return reply(conn, request, Code::busy, out);
    retry_.on_request(callers_.empty());
    if (callers_.empty()) asked_among_.clear();
    asked_among_.insert(members_.begin(), members_.end());
    if (!waits) callers_.push_back({conn, request, false, skips_trial});
    wanted_ |= waits;  // another signal
    if (complete_ && !question_ && !asked_) ask_ring(out);
}

void Reload::on_disconnect(ConnId conn) {
    std::erase_if(callers_, [conn](const Caller& caller) { return caller.conn == conn; });
    if (check_ && check_->conn == conn) check_.reset();
}

bool Reload::wants_question() const { return wanted_ || !std::ranges::all_of(callers_, &Caller::served); }

// The repetitions that a node makes by itself have a limit of their own.
bool Reload::awaits_delivery() const {
    if (question_) return (cancelled_ || question_->awaits_vote_sent_by(self_)) && !callers_.empty();
    return (asked_ || wants_question()) && !(callers_.empty() && retry_.is_pending());
}

// A message cannot be taken back from the ring. This node votes against its own question when that comes after all, but
// it cannot undo a vote, and Corosync's message needs none.
void Reload::give_up_request(Output& out) {
    const bool may_follow = question_ || !all_motet_;
    const std::string why =
        "the ring has not delivered the reload within " + std::to_string(kDeliveryMax.ms() / 1000) + " s" +
        (may_follow
             ? ", and it may still take effect when the ring works again; see motetctl status then"
             : ", so it is called off and changes nothing; see motetctl status, and reload again when the ring works");
    out.say(Say::error, "reload: " + why);
    out.reload_begins();
    out.reload_ends(Code::failed_operation, why);
    serve_callers();
    answer_callers(Code::failed_operation, out);
    retry_.cancel();
    asked_ = asked_ && question_;
    given_up_ = number_;
    delivery_due_ = kNever;
}

void Reload::ask_ring(Output& out) {
    wanted_ = false;
    // Corosync's message would make every node load its file, whatever the others have.
    if (!all_motet_ && callers_.empty() && retry_.is_pending()) return retry_.cancel();
    asked_ = true;
    retry_.on_asked();
    ++number_;
    Bytes message;
    if (all_motet_)
        wire::cfg::encode_reload_message({.step = ReloadStep::prepare, .asker = self_, .number = number_, .text = {}},
                                         message);
    else
        wire::cfg::encode_reload({{self_, number_}}, message);
    out.submit(message, Guarantee::agreed);
}

// Every node reads its file after all requests so far.
void Reload::serve_callers() {
    wanted_ = false;
    for (Caller& caller : callers_) caller.served = true;
}

void Reload::answer_callers(Code code, Output& out) {
    for (const Caller& caller : callers_)
        if (caller.served && caller.conn != 0) reply(caller.conn, caller.request, code, out);
    std::erase_if(callers_, [](const Caller& caller) { return caller.served; });
}

// With what was asked for meanwhile.
void Reload::go_on(Output& out) {
    if (std::exchange(again_, false))
        open(self_, 0, false, out);
    else if (wants_question() && complete_ && !asked_)
        ask_ring(out);
}

void Reload::close() {
    question_.reset();
    clock_starts_ = false;
    due_ = kNever;
}

void Reload::begin_stage() {
    cancelled_ = false;
    clock_starts_ = true;
    delivery_due_ = kNever;
}

// Safe: whoever counts the last answer knows that every member has it.
void Reload::send(ReloadMessage message, Output& out) const {
    Bytes bytes;
    wire::cfg::encode_reload_message(message, bytes);
    out.submit(bytes, Guarantee::safe);
}

void Reload::on_ring(std::span<const NodeId> members, std::span<const NodeId> continuing, Output& out) {
    members_ = {members.begin(), members.end()};
    complete_ = false;
    end_check(Code::try_again, {}, out);
    release_commit(out);
    if (asked_ && !(question_ && question_->has_new_key())) {
        // Whether it was lost with the old ring or comes in the new one: it is asked again, and a second one is refused.
        asked_ = false;
        wanted_ = true;
    }
    if (!question_) return;
    if (question_->agreement) return interrupt(out);
    if (!question_->rollout) return;
    Rollout& rollout = *question_->rollout;
    rollout.on_departures(continuing);
    if (!question_->of_all || !question_->has_new_key()) return;
    asked_ = false;
    if (rollout.on_ring(self_, members_, continuing)) report_switched(out);
    if (rollout.is_switching()) begin_stage();
}

void Reload::on_complete(bool all_motet, Output& out) {
    all_motet_ = all_motet;
    complete_ = true;
    if (question_ && question_->of_all) {
        if (question_->stage() == Stage::switching && all_motet_) question_->rollout->await_switch_of(members_);
        end_phase_if_over(out);
    }
    if (asked_) return;
    if (!question_) return wants_question() ? ask_ring(out) : void();
    if (!all_motet_ || !question_->has_newcomers()) return;
    // One of those who have decided on the key asks for all of them.
    const std::set<NodeId>& deciders = question_->rollout->state().deciders;
    if (!deciders.empty() && *deciders.begin() == self_) ask_ring(out);
}

void Reload::on_step(NodeId from, const ReloadMessage& message, Output& out) {
    if (message.step == ReloadStep::prepare) return message.asker == from ? on_question(from, message.number, out) : void();
    if (message.step == ReloadStep::switched) return on_switched(from, message, out);
    if (!question_ || !question_->of_all || question_->asker != message.asker || question_->number != message.number)
        return;
    Question& q = *question_;
    if (!(q.agreement ? q.agreement->members() : q.rollout->state().members).contains(from)) return;
    if (message.step == ReloadStep::vote && q.agreement) return on_vote(from, message, out);
    if (message.step == ReloadStep::tried && q.is_trying()) return on_tried(from, message, out);
    if (message.step == ReloadStep::decided) return release_commit(out);
    if (message.step == ReloadStep::applied && q.stage() == Stage::applying) {
        if (!message.good)
            note_failure("node " + std::to_string(from) + " could not carry out the reload: " + std::string(message.text),
                         out);
        q.rollout->on_report(from);
        return end_phase_if_over(out);
    }
    // It names the stage that somebody has waited for too long; the answers may have come meanwhile.
    if (message.step == ReloadStep::cancel && message.key_check == static_cast<std::uint32_t>(q.stage())) on_cancel(out);
}

void Reload::on_corosync_reload(NodeId from, Output& out) {
    if (from == self_) asked_ = false;
    if (question_) {
        again_ = true;
        return;
    }
    serve_callers();
    open(from, 0, false, out);
}

Instant Reload::deadline() const {
    const bool delivery_clock_runs = delivery_due_ != kNever;
    return clock_starts_ || awaits_delivery() != delivery_clock_runs ? Instant{} : std::min(due_, delivery_due_);
}

void Reload::on_time(Instant now, Output& out) {
    delivery_due_ = awaits_delivery() ? std::min(delivery_due_, now + kDeliveryMax) : kNever;
    if (now >= delivery_due_) give_up_request(out);
    if (std::exchange(clock_starts_, false)) due_ = now + (question_ ? question_->time_limit() : retry_.pause());
    if (now < due_) return;
    due_ = kNever;
    if (!question_) {
        clock_starts_ = callers_.empty() && retry_.skips_turn(members_);
        if (clock_starts_) return;
        wanted_ |= retry_.is_pending();
        return go_on(out);
    }
    const Question& q = *question_;
    if (q.holds_commit) return release_commit(out);
    if (!q.of_all && !q.rollout) return refuse("motet did not read its configuration in time", out);
    if (!q.of_all || (!q.agreement && !q.has_new_key())) return give_up_waiting(out);
    // All go on at the same place in the order of messages.
    const auto stage = static_cast<std::uint32_t>(q.stage());
    if (!std::exchange(cancelled_, true))
        send({.step = ReloadStep::cancel, .asker = q.asker, .number = q.number, .key_check = stage, .text = {}}, out);
}

}  // namespace motet::cfg
