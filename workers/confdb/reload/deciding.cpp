// A question from its delivery to its outcome.
#include "libs/base/assert.h"
#include "workers/confdb/reload/reload.h"

namespace motet::cfg {
namespace {

void tell_refusal(const std::string& why, Output& out) {
    out.say(Say::error, "reload refused, nothing has changed: " + why);
    out.reload_begins();
    out.reload_ends(Code::invalid_param, why);
}

// For the daemon, the key that was decided on is the present one.
Prepared with_decided_key(Prepared file, std::uint32_t key_check) {
    if (file.good && file.rekeyed && file.key_check != key_check) {
        file.good = false;
        file.text =
            "the key has changed once more before the last new key was in use; reload again when that key is in use";
    }
    file.rekeyed = true;
    file.key_check = key_check;
    return file;
}

}  // namespace

void Reload::on_question(NodeId from, std::uint64_t number, Output& out) {
    const bool ours = from == self_ && asked_;
    if (ours && (!question_ || number == number_)) asked_ = false;  // else a later one is on its way, too
    if (!question_) return open(from, number, true, out);
    if (question_->has_newcomers()) return ask_newcomers(from, number, out);
    // It was asked for nodes that had joined in the middle of a change of the key, and they use the new one already.
    if (ours && question_->has_new_key()) return vote(from, number, Withdraws{}, 0, out);
    // Nodes that have ended the last one earlier open this one, and would wait for our vote.
    vote(from, number, Busy{}, 0, out);
}

void Reload::open(NodeId asker, std::uint64_t number, bool of_all, Output& out) {
    end_check(Code::busy, {}, out);
    Question& q = question_.emplace();
    q.asker = asker;
    q.number = number;
    q.of_all = of_all;
    if (of_all) {
        serve_callers();
        q.agreement.emplace(members_);
    }
    begin_stage();
    out.say(Say::notice, "reload: asked for by node " + std::to_string(asker));
    read(out);
}

// Everybody votes, also those who have decided on the key already.
void Reload::ask_newcomers(NodeId asker, std::uint64_t number, Output& out) {
    Question& q = *question_;
    q.asker = asker;
    q.number = number;
    q.agreement.emplace(q.rollout->state().members);
    begin_stage();
    out.say(Say::notice, "reload: node " + std::to_string(asker) +
                             " asks the nodes that have joined in the middle of a change of the key");
    if (q.is_applied_here()) read(out);  // else as soon as it is
}

void Reload::read(Output& out) {
    question_->ticket = ++tickets_;
    out.operate(Operation::prepare, question_->ticket, {});
}

void Reload::on_prepared(std::uint64_t ticket, const Prepared& prepared, Output& out) {
    if (!question_ || question_->ticket != ticket || question_->stage() != Stage::preparing || awaits_configuration())
        return out.operate(Operation::discard, ticket, {});
    Question& q = *question_;
    q.own = q.has_new_key() ? with_decided_key(prepared, q.own.key_check) : prepared;
    // A node that is alone has nobody to lose, and may be getting the file that the others have.
    if (members_.size() < 2) q.own.parting.clear();
    if (!q.of_all) {
        if (!prepared.good) return refuse(prepared.text, out);
        if (const std::string why = q.own.parting; !why.empty() && !skips_trial()) return refuse(why, out);
        if (prepared.changes_dlm) return refuse(std::string(kRrpModeWaits), out);
        // Corosync refuses this at run time, so the other nodes of a mixed ring do.
        if (!prepared.moved)
            return commit({prepared.rekeyed, prepared.loses_link ? "a node of the ring runs Corosync" : ""}, out);
        return refuse(
            "the address of a node has changed, which Corosync nodes in this ring do not take at run time; restart the "
            "nodes one by one instead",
            out);
    }
    if (is_given_up(q) && !q.has_new_key()) {
        q.own = {};
        return vote(q.asker, q.number, Withdraws{}, 0, out);
    }
    const bool unattended = callers_.empty() && q.asker == self_ && !q.has_new_key();
    if (const std::string why = unattended ? retry_.objection(q.own, q.agreement->members()) : ""; !why.empty()) {
        out.say(Say::warning,
                "reload: the request is not repeated any more, because " + why + "; reload again when the files agree");
        retry_.cancel();
        q.own = {};
        return vote(q.asker, q.number, Withdraws{}, 0, out);
    }
    if (std::string why = objection_to_links(); !why.empty())
        return vote(q.asker, q.number, Refuses{std::move(why)}, 0, out);
    vote(q.asker, q.number, vote_for(q.own, skips_trial()), q.own.same_links & q.agreement->same_links(), out);
}

void Reload::vote(NodeId asker, std::uint64_t number, const Vote& own, std::uint8_t same_links, Output& out) const {
    wire::cfg::ReloadMessage message = message_of(own);
    message.asker = asker;
    message.number = number;
    message.same_links = same_links;
    send(message, out);
}

void Reload::on_vote(NodeId from, const wire::cfg::ReloadMessage& message, Output& out) {
    Question& q = *question_;
    if (!q.agreement->awaits(from)) return;
    q.agreement->add(from, vote_in(message));
    q.agreement->set_same_links(q.agreement->same_links() & message.same_links);
    if (!q.agreement->awaited().empty()) return;

    const Agreement::Outcome outcome = q.agreement->outcome(q.asker, q.own.nodes);
    if (const auto* agreed = std::get_if<Agreement::Agreed>(&outcome)) return commit(*agreed, out);
    if (std::holds_alternative<Agreement::NeedsTrial>(outcome)) return begin_trial(out);
    if (const auto* refused = std::get_if<Agreement::Refused>(&outcome)) return refuse(refused->why, out);
    if (const auto* disagreed = std::get_if<Agreement::Disagreed>(&outcome))
        return q.has_new_key() ? refuse(disagreed->why, out) : repeat_later(disagreed->why, out);
    withdraw(out);
}

void Reload::interrupt(Output& out) {
    out.say(Say::notice, "reload: the ring has changed before all nodes had answered; the reload changes nothing");
    if (question_->has_new_key()) return keep_key(out);
    note_refusal("the ring has changed during the reload");
    const bool ours = (question_->asker == self_ && !is_given_up(*question_)) || wants_outcome();
    discard(out);
    if (!ours) return;
    if (retry_.has_tries())
        wanted_ = true;
    else if (retry_.is_pending())
        clock_starts_ = true;
    else
        answer_callers(Code::try_again, out);
}

void Reload::withdraw(Output& out) {
    if (question_->has_new_key()) return keep_key(out);
    wanted_ |= wants_outcome();
    discard(out);
    go_on(out);
}

void Reload::repeat_later(const std::string& why, Output& out) {
    const Question& q = *question_;
    note_refusal(why);
    if (retry_.tells(why)) tell_refusal(why, out);
    if (!callers_.empty()) retry_.on_callers_wait(q.own, q.agreement->members());
    const Retry::AfterDisagreement next = retry_.on_disagreement(wants_outcome(), q.agreement->is_newest(q.own.text));
    discard(out);
    if (next.goes_on_alone)
        out.say(Say::notice,
                "reload: the request is repeated for an hour, and takes effect when every node has this config_version");
    if (next.gives_up) out.say(Say::error, "reload: given up after an hour: " + why);
    if (next.answers_callers) answer_callers(Code::invalid_param, out);
    clock_starts_ = retry_.is_pending();
    go_on(out);
}

void Reload::refuse(const std::string& why, Output& out) {
    // The late file may be half written at this moment.
    if (retry_.goes_on_alone() && question_->of_all && !question_->has_new_key()) return repeat_later(why, out);
    note_refusal(why);
    tell_refusal(why, out);
    retry_.on_decided();
    if (question_->has_new_key()) {
        out.say(Say::notice,
                "reload: the new key that was agreed on before comes into use when every node has it, at the latest in " +
                    std::to_string(kStepMax.ms() / 1000) + " s");
        return keep_key(out);
    }
    discard(out);
    answer_callers(Code::invalid_param, out);
    go_on(out);
}

void Reload::discard(Output& out) {
    MOTET_ASSERT(!question_->rollout, "a decision is never taken back");
    out.operate(Operation::discard, question_->ticket, {});
    close();
}

}  // namespace motet::cfg
