// A question from its decision to its end.
#include "workers/confdb/reload/reload.h"

namespace motet::cfg {

using wire::cfg::ReloadMessage;
using wire::cfg::ReloadStep;

namespace {

constexpr std::string_view kNoReport = "motet has not reported whether the new configuration is in force";
constexpr std::uint32_t kCorosyncSwitches = 1, kCorosyncForgets = 2;  // the phases of its change of the key

void send_phase(std::uint32_t phase, Output& out) {
    Bytes message;
    wire::cfg::encode_crypto({phase}, message);
    out.submit(message, Guarantee::safe);
}

// Corosync nodes read their file in the order of messages and have gone through both phases by now: they hear the new key
// only.
void switch_alone(Output& out) {
    out.operate(Operation::switch_key, 0, {});
    send_phase(kCorosyncSwitches, out);
}

}  // namespace

// Of a mixed ring: each node acts on its own messages only.
void Reload::on_crypto(NodeId from, std::uint32_t phase, Output& out) const {
    if (from == self_ && phase == kCorosyncSwitches) send_phase(kCorosyncForgets, out);
    if (from == self_ && phase == kCorosyncForgets) out.operate(Operation::forget_key, 0, {});
}

void Reload::commit(const Agreement::Agreed& agreed, Output& out) {
    Question& q = *question_;
    cut_off_ = {};
    untried_ = agreed.untried;
    if (!untried_.empty()) out.say(Say::warning, "reload: links change, and were not tried, because " + untried_);
    if (q.rollout)
        q.rollout->decide_again();
    else
        q.rollout = Rollout::decided(q.agreement ? q.agreement->members() : std::set{self_}, agreed.new_key);
    q.agreement.reset();
    retry_.on_decided();
    begin_stage();
    out.reload_begins();
    if (!q.holds_commit) out.operate(Operation::commit, q.ticket, {});
}

// The ring has not agreed as a whole: back to the key that was decided on.
void Reload::keep_key(Output& out) {
    Question& q = *question_;
    if (q.is_applied_here()) out.operate(Operation::discard, q.ticket, {});
    q.agreement.reset();
    q.rollout->keep_key(self_, members_);
    asked_ = false;
    begin_stage();
    if (q.is_applied_here()) report_applied(true, {}, out);
}

void Reload::on_applied(std::uint64_t ticket, bool good, std::string_view why, Output& out) {
    if (!question_ || question_->ticket != ticket || (question_->stage() != Stage::applying && !awaits_configuration()))
        return;
    Question& q = *question_;
    q.rollout->on_applied_here();
    out.reload_ends(good ? Code::ok : Code::invalid_param, why);
    if (!good) out.say(Say::error, "reload: the agreed change could not be carried out here: " + std::string(why));
    if (q.stage() == Stage::preparing) return read(out);
    if (q.stage() == Stage::switching) return switch_here(out);
    if (q.of_all) return report_applied(good, why, out);
    const bool switches = q.has_new_key() && good;
    close();
    answer_callers(good ? Code::ok : Code::invalid_param, out);
    if (switches) switch_alone(out);
    go_on(out);
}

// A node sends with the new key, whichever question that came from. The old one is forgotten when all in the ring do.
void Reload::on_switched(NodeId from, const ReloadMessage& message, Output& out) {
    const std::uint32_t own = question_ ? question_->own.key_check : 0;
    const bool another_key = message.key_check != 0 && own != 0 && message.key_check != own;
    if (!question_ || !question_->of_all || !question_->has_new_key() || another_key) {
        // This node has ended the change, or has started with the new key. It says so once, and nobody answers that.
        if (from == self_ || !message.good) return;
        return send({.step = ReloadStep::switched,
                     .asker = message.asker,
                     .number = message.number,
                     .good = false,
                     .key_check = message.key_check,
                     .text = {}},
                    out);
    }
    Question& q = *question_;
    if (q.stage() != Stage::switching) {
        if (!complete_) return;  // of a ring that has ended; in the next one there may be nodes without the new key
        // That node has joined, and all hear it: the new key can be used without waiting for anybody.
        if (q.agreement) {
            // Who counts votes must not wait for this one.
            if (!q.agreement->votes().contains(self_))
                vote(q.asker, q.number, q.asker == self_ ? Vote(Withdraws{}) : Busy{}, 0, out);
            keep_key(out);
        }
        begin_switch(out);
    }
    q.rollout->on_report(from);
    end_phase_if_over(out);
}

// Somebody does not answer. Before the decision nothing happens; after it a new key comes into use on all others, because
// their files have it and a node that starts again knows no other.
void Reload::on_cancel(Output& out) {
    Question& q = *question_;
    if (q.agreement)
        return refuse(
            "no answer in time from node " + list_of(q.agreement->awaited()) + "; look for its motet-config or motet there",
            out);
    note_failure(
        "node " + list_of(q.rollout->awaited()) +
            " has not reported that it has the new key. The new key is used without waiting any longer; restart motet "
            "there if that node leaves the ring",
        out);
    if (!q.is_applied_here()) out.reload_ends(Code::failed_operation, kNoReport);
    if (!q.is_applied_here() && q.rollout->is_switching()) out.operate(Operation::switch_key, q.ticket, {});
    q.rollout->on_applied_here();
    end_phase(out);
}

// Only where no other node waits for this one's next step.
void Reload::give_up_waiting(Output& out) {
    const Question& q = *question_;
    note_failure("decided, but node " + list_of(q.rollout->awaited()) + " has not reported that it carried out the reload",
                 out);
    if (!q.is_applied_here()) out.reload_ends(Code::failed_operation, kNoReport);
    const bool switches = q.has_new_key();
    const std::string failure = q.rollout->state().failure;
    close();
    answer_decided(failure, out);
    if (switches) switch_alone(out);
    go_on(out);
}

void Reload::end_phase_if_over(Output& out) {
    if (!question_->agreement && complete_ && question_->rollout->is_phase_over()) end_phase(out);
}

void Reload::end_phase(Output& out) {
    const Question& q = *question_;
    if (q.has_new_key() && !q.rollout->is_switching()) return begin_switch(out);
    if (q.has_new_key()) out.operate(Operation::forget_key, q.ticket, {});
    const std::string failure = q.rollout->state().failure;
    if (failure.empty()) out.say(Say::notice, "reload: in force on all nodes of the ring");
    close();
    answer_decided(failure, out);
    go_on(out);
}

void Reload::begin_switch(Output& out) {
    Rollout& rollout = *question_->rollout;
    rollout.begin_switch();
    if (all_motet_) rollout.await_switch_of(members_);
    begin_stage();
    if (question_->is_applied_here()) switch_here(out);  // else as soon as the key is there
}

void Reload::switch_here(Output& out) {
    answer_decided(question_->rollout->state().failure, out);
    out.operate(Operation::switch_key, question_->ticket, {});
    report_switched(out);
}

void Reload::report_applied(bool good, std::string_view why, Output& out) const {
    send({.step = ReloadStep::applied, .asker = question_->asker, .number = question_->number, .good = good, .text = why},
         out);
}

void Reload::report_switched(Output& out) const {
    const Question& q = *question_;
    send({.step = ReloadStep::switched,
          .asker = q.asker,
          .number = q.number,
          .good = true,
          .key_check = q.own.key_check,
          .text = {}},
         out);
}

void Reload::note_failure(const std::string& why, Output& out) {
    out.say(Say::error, "reload: " + why);
    question_->rollout->on_failure(why);
}

// A caller finds the reason in the map, also where another node has failed.
void Reload::answer_decided(const std::string& failure, Output& out) {
    if (!failure.empty() && !callers_.empty()) {
        out.reload_begins();
        out.reload_ends(Code::failed_operation, failure);
    }
    answer_callers(failure.empty() ? Code::ok : Code::failed_operation, out);
}

}  // namespace motet::cfg
