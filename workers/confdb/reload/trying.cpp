// The trial of links: between the votes and the decision, or for a client that wants to know beforehand.
#include <algorithm>
#include <array>

#include "libs/base/assert.h"
#include "workers/confdb/reload/reload.h"

namespace motet::cfg {
namespace {

using wire::cfg::ReloadStep;

constexpr std::uint64_t kOfClients = 0;  // the id of such a trial; that of a question is never 0

void try_links(std::uint64_t ticket, std::uint64_t id, std::string_view links, Output& out) {
    Bytes request;
    Writer to(request);
    to.u64(id);
    to.bytes(as_bytes(links));
    out.operate(Operation::try_links, ticket, as_text(request));
}

void reply(ConnId conn, std::uint64_t request, Code code, std::string_view why, Output& out) {
    const wire::cfg_client::Reply body{static_cast<std::uint32_t>(code)};
    const std::array pieces{ByteView{reinterpret_cast<const std::uint8_t*>(&body), sizeof body},
                            as_bytes(why.substr(0, wire::cfg_client::kVerdictMax))};
    out.reply(conn, request, pieces);
}

}  // namespace

void Reload::check_links(ConnId conn, std::uint64_t request, std::string_view links, std::optional<std::string> file,
                         Output& out) {
    if (question_ || check_) return reply(conn, request, Code::busy, {}, out);
    check_ = Check{conn, request, ++tickets_, std::move(file)};
    try_links(check_->ticket, kOfClients, links, out);
}

void Reload::end_check(Code code, std::string_view why, Output& out) {
    if (check_) reply(check_->conn, check_->request, code, why, out);
    check_.reset();
}

void Reload::begin_trial(Output& out) {
    Question& q = *question_;
    q.agreement->begin_trial();
    begin_stage();
    // This is no objection in the vote, since only all votes tell whether the administrator has allowed it.
    if (!q.own.parting.empty()) return on_verdict(q.ticket, q.own.parting, out);
    if (q.own.changes_dlm && q.agreement->saying(wire::cfg::kReloadsRrpMode) != q.agreement->members())
        return on_verdict(q.ticket, kRrpModeWaits, out);
    out.say(Say::notice, "reload: the files agree; the links are tried");
    try_links(q.ticket, (q.number + q.asker) | std::uint64_t{1} << 63, q.own.links, out);
}

void Reload::on_verdict(std::uint64_t ticket, std::string_view failure, Output& out) {
    if (check_ && check_->ticket == ticket) {
        if (check_->file) cut_off_ = {*check_->file, std::string(failure)};
        return end_check(failure.empty() ? Code::ok : Code::failed_operation, failure, out);
    }
    if (!question_ || question_->ticket != ticket || !question_->is_trying()) return;
    send({.step = ReloadStep::tried,
          .asker = question_->asker,
          .number = question_->number,
          .good = failure.empty(),
          .text = failure},
         out);
}

// The first failure decides, and is the same one on all members.
void Reload::on_tried(NodeId from, const wire::cfg::ReloadMessage& message, Output& out) {
    Question& q = *question_;
    MOTET_ASSERT(q.is_trying());
    if (!message.good) {
        cut_off_ = {q.own.file, std::string(message.text)};
        retry_.cancel();
        return refuse(std::string(message.text), out);
    }
    q.agreement->on_passed(from);
    if (!q.agreement->awaited().empty()) return;
    // Members learn of the decision one after the other, from the token. A node that left its old links at once could take
    // the token with it. Its next message is sent when the token has been round.
    q.holds_commit = true;
    Bytes decided;
    wire::cfg::encode_reload_message({.step = ReloadStep::decided, .asker = q.asker, .number = q.number, .text = {}},
                                     decided);
    out.submit(decided, Guarantee::agreed);
    commit({q.agreement->has_new_key()}, out);
}

void Reload::release_commit(Output& out) {
    if (!question_ || !std::exchange(question_->holds_commit, false)) return;
    begin_stage();
    out.operate(Operation::commit, question_->ticket, {});
}

bool Reload::skips_trial() const {
    return std::ranges::any_of(callers_, [](const Caller& caller) { return caller.served && caller.skips_trial; });
}

// Whatever the reason, a node that restarts with this file leaves links that the others keep.
void Reload::note_refusal(const std::string& why) {
    if (question_->own.needs_trial()) cut_off_ = {question_->own.file, why};
}

// A node that has lost the others since the request would pass its trial alone, and move away from them.
std::string Reload::objection_to_links() const {
    const Question& q = *question_;
    if (!q.own.loses_link || q.has_new_key() || skips_trial() || (q.asker != self_ && callers_.empty())) return {};
    std::set<NodeId> gone = asked_among_;
    for (const NodeId member : q.agreement->members()) gone.erase(member);
    if (gone.empty()) return {};
    return "node " + list_of(gone) +
           " has left the ring since the request, so the new links could not be tried with it; reload again";
}

}  // namespace motet::cfg
