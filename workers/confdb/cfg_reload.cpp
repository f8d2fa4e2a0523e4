// See cfg_reload.h. Every decision follows from delivered messages alone, so that all members come to the same one.
#include "workers/confdb/cfg_reload.h"

#include <algorithm>
#include <utility>

namespace motet::cfg {

using wire::cfg::ReloadMessage;
using wire::cfg::ReloadStep;

namespace {

void reply(ConnId conn, std::uint64_t request, Code code, Output& out) {
    const wire::cfg_client::Reply body{static_cast<std::uint32_t>(code)};
    const ByteView piece{reinterpret_cast<const std::uint8_t*>(&body), sizeof body};
    out.reply(conn, request, {&piece, 1});
}

// A vote has no field for "busy": released nodes tell it by these very words.
constexpr const char* kBusyThere = "another reload is under way there; reload again when that reload has ended";
constexpr const char* kBusyThereUpTo04 = "another reload is under way there; repeat it when that has ended";
constexpr std::string_view kNoReport = "motet has not reported whether the new configuration is in force";

std::string number(std::uint64_t n) { return std::to_string(n); }

}  // namespace

const char* Reload::stage() const {
    if (!question_) return asked_ || wants_question() ? "asked" : "none";
    switch (question_->stage) {
    case Stage::preparing: return "preparing";
    case Stage::applying: return "applying";
    case Stage::switching: return "switching";
    }
    return "none";
}

void Reload::ask(ConnId conn, std::uint64_t request, Output& out) {
    const bool waits = std::any_of(waiters_.begin(), waiters_.end(), [conn](const Waiter& w) { return w.conn == conn; });
    if (waits && conn != 0) return reply(conn, request, Code::busy, out);
    if (waiters_.empty()) repeats_ = 0;   // else new callers could keep the first one waiting for ever
    if (!waits) waiters_.push_back({conn, request});
    wanted_ |= waits;   // another signal
    tries_ = 0;
    disagreement_.clear();
    if (complete_ && !question_ && !asked_) begin(out);
}

bool Reload::wants_question() const {
    return wanted_ || std::any_of(waiters_.begin(), waiters_.end(), [](const Waiter& w) { return !w.served; });
}

// Every node reads its file after all requests so far.
void Reload::serve_waiters() {
    wanted_ = false;
    for (Waiter& w : waiters_) w.served = true;
}

void Reload::on_disconnect(ConnId conn) {
    std::erase_if(waiters_, [&](const Waiter& w) { return w.conn == conn; });
}

void Reload::begin(Output& out) {
    wanted_ = false;
    // Corosync's message would make every node load its file, whatever the others have.
    if (!all_motet_ && waiters_.empty() && repeats_ > 0) return void(repeats_ = 0);
    asked_ = true;
    ++tries_;
    ++number_;
    if (all_motet_) {
        Bytes message;
        wire::cfg::encode_reload_message({.step = ReloadStep::prepare, .asker = self_, .number = number_, .text = {}}, message);
        out.submit(message, Guarantee::agreed);
        return;
    }
    Bytes message;
    wire::cfg::encode_reload({{self_, number_}}, message);
    out.submit(message, Guarantee::agreed);
}

void Reload::on_ring(std::span<const NodeId> members, std::span<const NodeId> continuing, Output& out) {
    members_ = {members.begin(), members.end()};
    complete_ = false;
    if (asked_ && !(question_ && question_->rekeyed)) {
        // Whether it was lost with the old ring or comes in the new one: it is asked again, and a second one is refused.
        asked_ = false;
        wanted_ = true;
    }
    if (!question_) return;
    if (question_->stage == Stage::preparing && question_->agreed) {
        out.say(Say::notice, "reload: the ring has changed before all nodes had answered; the reload changes nothing");
        if (question_->rekeyed) return keep_key(out);
        const bool ours = question_->asker == self_ || concerned();
        out.operate(Operation::discard, question_->ticket, {});
        close(out);
        if (ours && tries_ < kTriesMax) wanted_ = true;
        else if (ours && repeats_ > 0) start_clock();
        else if (ours) answer_all(Code::try_again, out);
        return;
    }
    // Decided: those that are still here go on. Who has been in another ring meanwhile has ended it there and will not answer.
    Question& q = *question_;
    const auto away = [&](NodeId node) { return std::find(continuing.begin(), continuing.end(), node) == continuing.end(); };
    std::erase_if(q.members, away);
    if (!q.agreed || !q.rekeyed) return;
    asked_ = false;
    if (q.stage == Stage::switching && q.applied_here) {
        // Newcomers hear us, so they have the new key, but may not use it yet: they are told, and waited for (on_complete()).
        std::erase_if(q.done, away);
        if (q.done.erase(self_) != 0) send(ReloadStep::switched, true, {}, out);
        cancelled_ = false;
        start_clock();
        return;
    }
    if (q.stage == Stage::switching) {
        q.stage = Stage::applying;
        q.done.clear();
    }
    // Newcomers may know the old key only, or be in the middle of the same change. Who used the new one now would lose them.
    std::erase_if(q.done, away);
    std::erase_if(q.votes, [&](const auto& vote) { return away(vote.first); });
    q.members = members_;
}

bool Reload::key_waits_for_newcomers() const {
    return question_ && question_->agreed && question_->rekeyed && question_->stage == Stage::applying && question_->votes.size() < question_->members.size();
}

void Reload::on_complete(bool all_motet, Output& out) {
    all_motet_ = all_motet;
    complete_ = true;
    // Corosync nodes would not answer.
    if (question_ && question_->agreed && question_->stage == Stage::switching && all_motet_) question_->members = members_;
    if (question_ && question_->agreed) stage_done(out);
    if (asked_) return;
    // One of those who have decided on the key asks for all of them.
    const bool again = all_motet_ && key_waits_for_newcomers() && !question_->votes.empty() && question_->votes.begin()->first == self_;
    if (again || (wants_question() && !question_)) begin(out);
}

void Reload::open(NodeId asker, std::uint64_t asked_number, bool agreed, Output& out) {
    Question& q = question_.emplace();
    q.asker = asker;
    q.number = asked_number;
    q.agreed = agreed;
    if (agreed) serve_waiters();
    if (agreed) q.members = members_;
    else q.members = {self_};
    cancelled_ = false;
    start_clock();
    out.say(Say::notice, "reload: asked for by node " + number(asker));
    read(out);
}

void Reload::read(Output& out) {
    question_->ticket = ++tickets_;
    out.operate(Operation::prepare, question_->ticket, {});
}

// Everybody votes, also those who have decided on the key already. They cannot take that back: the daemon may be carrying it out.
void Reload::open_again(NodeId asker, std::uint64_t asked_number, Output& out) {
    Question& q = *question_;
    q.asker = asker;
    q.number = asked_number;
    q.stage = Stage::preparing;
    q.votes.clear();
    q.same_links = 0xff;
    cancelled_ = false;
    start_clock();
    out.say(Say::notice, "reload: node " + number(asker) + " asks the nodes that have joined in the middle of a change of the key");
    if (q.applied_here) read(out);   // else as soon as it is
}

// The ring has not agreed as a whole: back to the key that was decided on, which comes into use when all have it, or after kStepMax.
void Reload::keep_key(Output& out) {
    Question& q = *question_;
    if (q.applied_here) out.operate(Operation::discard, q.ticket, {});
    q.stage = Stage::applying;
    q.members = members_;
    q.votes = {{self_, {}}};
    q.done.clear();
    asked_ = cancelled_ = false;
    start_clock();
    if (q.applied_here) send(ReloadStep::applied, true, {}, out);
}

bool Reload::matches(NodeId from, const ReloadMessage& message) const {
    return question_ && question_->agreed && question_->asker == message.asker && question_->number == message.number &&
           question_->members.contains(from);
}

void Reload::on_step(NodeId from, const ReloadMessage& message, Output& out) {
    if (message.step == ReloadStep::prepare) {
        if (message.asker != from) return;
        const bool ours = from == self_ && asked_;
        if (ours && (!question_ || message.number == number_)) asked_ = false;   // else a later one is on its way, too
        if (!question_) return open(from, message.number, true, out);
        if (key_waits_for_newcomers()) return open_again(from, message.number, out);
        // Asked in the middle of a change of the key, for nodes that had joined. They use the new one already.
        if (ours && question_->rekeyed) return vote({.good = false, .text = {}, .nodes = {}}, from, message.number, out);
        // Nodes that have ended the last one earlier open this one, and would wait for our vote.
        return vote({.good = false, .text = kBusyThere, .nodes = {}}, from, message.number, out);
    }
    if (message.step == ReloadStep::switched) return on_switched(from, message, out);
    if (!matches(from, message)) return;
    Question& q = *question_;
    switch (message.step) {
    case ReloadStep::prepare: return;
    case ReloadStep::vote:
        if (q.stage != Stage::preparing || q.votes.contains(from)) return;
        q.votes[from] = {message.good, message.rekeyed, message.key_check, std::string(message.text)};
        q.same_links &= message.same_links;
        if (q.votes.size() == q.members.size()) decide(out);
        return;
    case ReloadStep::applied:
        if (q.stage != Stage::applying) return;
        if (!message.good) not_carried_out("node " + number(from) + " could not carry out the reload: " + std::string(message.text), out);
        q.done.insert(from);
        return stage_done(out);
    case ReloadStep::switched: return;
    case ReloadStep::cancel:
        // It names the stage that somebody has waited for too long; the answers may have come meanwhile.
        if (message.key_check == static_cast<std::uint32_t>(q.stage)) on_late(out);
        return;
    }
}

// A node sends with the new key, whichever question that came from. The old one is forgotten when all in the ring do.
void Reload::on_switched(NodeId from, const ReloadMessage& message, Output& out) {
    const auto another_key = [&] { return message.key_check != 0 && question_->own.key_check != 0 && message.key_check != question_->own.key_check; };
    if (!question_ || !question_->agreed || !question_->rekeyed || another_key()) {
        // This node has ended the change, or has started with the new key. It says so once, and nobody answers that.
        if (from == self_ || !message.good) return;
        Bytes answer;
        wire::cfg::encode_reload_message({.step = ReloadStep::switched, .asker = message.asker, .number = message.number, .good = false,
                                          .key_check = message.key_check, .text = {}}, answer);
        return out.submit(answer, Guarantee::safe);
    }
    Question& q = *question_;
    if (q.stage != Stage::switching) {
        if (!complete_) return;   // of a ring that has ended; in the next one there may be nodes without the new key
        // That node has joined, and all hear it: the new key can be used without waiting for anybody.
        if (q.stage == Stage::preparing) {
            // Who counts votes must not wait for this one.
            if (!q.votes.contains(self_)) vote({.good = false, .text = q.asker == self_ ? "" : kBusyThere, .nodes = {}}, q.asker, q.number, out);
            keep_key(out);
        }
        use_new_key(out);
    }
    q.done.insert(from);
    stage_done(out);
}

// Who has not answered in the present stage.
std::string Reload::late() const {
    std::string missing;
    for (const NodeId node : question_->members) {
        const bool answered = question_->stage == Stage::preparing ? question_->votes.contains(node) : question_->done.contains(node);
        if (!answered) missing += (missing.empty() ? "" : ", ") + number(node);
    }
    return missing;
}

// Somebody does not answer. Before the decision nothing happens; after it a new key comes into use on all others, because their
// files have it and a node that starts again knows no other.
void Reload::on_late(Output& out) {
    Question& q = *question_;
    if (q.stage == Stage::preparing) return refuse("no answer in time from node " + late() + "; look for its motet-config or motet there", out);
    not_carried_out("node " + late() + " has not reported that it has the new key. The new key is used without waiting any longer; restart motet there if that node leaves the ring", out);
    if (!q.applied_here) out.reload_ends(Code::failed_operation, kNoReport);
    if (!q.applied_here && q.stage == Stage::switching) out.operate(Operation::switch_key, q.ticket, {});
    q.applied_here = true;
    next_stage(out);
}

void Reload::on_corosync_reload(NodeId from, Output& out) {
    if (from == self_) asked_ = false;
    if (question_) {
        again_ = true;
        return;
    }
    serve_waiters();
    open(from, 0, false, out);
}

void Reload::on_prepared(std::uint64_t ticket, const Prepared& prepared, Output& out) {
    if (!question_ || question_->ticket != ticket || question_->stage != Stage::preparing || awaits_configuration())
        return out.operate(Operation::discard, ticket, {});
    Question& q = *question_;
    const std::uint32_t decided = q.own.key_check;
    q.own = prepared;
    if (q.rekeyed) {
        // For the daemon the key of the decision is the present one.
        if (q.own.good && q.own.rekeyed && q.own.key_check != decided) {
            q.own.good = false;
            q.own.text = "the key has changed once more before the last new key was in use; reload again when that key is in use";
        }
        q.own.rekeyed = true;
        q.own.key_check = decided;
    }
    if (const std::string why = why_not_to_repeat(); !why.empty()) {
        out.say(Say::warning, "reload: the request is not repeated any more, because " + why + "; reload again when the files agree");
        repeats_ = 0;
        q.own = {};   // a vote without a text withdraws the question
    }
    if (q.agreed) return vote(q.own, q.asker, q.number, out);
    if (!prepared.good) return refuse(prepared.text, out);
    // Corosync refuses this at run time, so the other nodes of a mixed ring do.
    if (prepared.moved) return refuse("the address of a node has changed, which Corosync nodes in this ring do not take at run time; restart the nodes one by one instead", out);
    q.rekeyed = prepared.rekeyed;
    commit(out);
}

void Reload::vote(const Prepared& own, NodeId asker, std::uint64_t asked_number, Output& out) {
    Bytes message;
    wire::cfg::encode_reload_message({.step = ReloadStep::vote, .asker = asker, .number = asked_number, .good = own.good,
                                      .rekeyed = own.rekeyed, .key_check = own.key_check,
                                      // A successor of an older worker does not know the links of the votes so far.
                                      .same_links = static_cast<std::uint8_t>(own.same_links & question_->same_links), .text = own.text}, message);
    // Safe: whoever counts the last vote knows that every member has it.
    out.submit(message, Guarantee::safe);
}

// Who has which new key, where they are not all the same; "" otherwise.
std::string Reload::keys_differ() const {
    std::map<std::uint32_t, std::string> holders;
    for (const auto& [node, vote] : question_->votes) {
        if (!vote.rekeyed || vote.key_check == 0) continue;
        std::string& names = holders[vote.key_check];
        names += (names.empty() ? "" : ", ") + number(node);
    }
    if (holders.size() < 2) return {};
    std::vector<std::string> groups;
    for (const auto& [check, names] : holders) groups.push_back(names);
    std::sort(groups.begin(), groups.end());
    std::string out = "the new key is not the same everywhere: node ";
    for (std::size_t i = 0; i < groups.size(); ++i) out += (i == 0 ? "" : i == 1 ? " has one, node " : " another, node ") + groups[i];
    return out + " another; put the same file on every node";
}

// Why the votes are no agreement; "" if they are. The same on every member.
std::string Reload::objection() const {
    const Question& q = *question_;
    for (const auto& [node, vote] : q.votes)
        if (!vote.good) return "node " + number(node) + ": " + vote.text;
    const auto& [first, reference] = *q.votes.begin();
    // Members reach each other, so their addresses are right in each file until the reload changes them.
    const auto compared = [&q](const Vote& vote) { return without_addresses(vote.text, q.members, q.same_links); };
    const std::string expected = compared(reference);
    for (const auto& [node, vote] : q.votes) {
        if (const std::string found = difference(first, expected, node, compared(vote)); !found.empty())
            return found + "; make the files agree";
        if (vote.rekeyed != reference.rekeyed) return "only some nodes have a new key or new encryption; put the same key on every node first";
    }
    return keys_differ();
}

// Whether the objection can pass by itself: each file is good, or its node was only busy.
bool Reload::files_disagree() const {
    return std::all_of(question_->votes.begin(), question_->votes.end(), [](const auto& vote) {
        return vote.second.good || vote.second.text == kBusyThere || vote.second.text == kBusyThereUpTo04;
    });
}

bool Reload::has_newest_file() const {
    const std::uint64_t own = config_version(question_->own.text);
    bool newer = false;
    for (const auto& [node, vote] : question_->votes) {
        if (config_version(vote.text) > own) return false;
        newer |= config_version(vote.text) < own;
    }
    return newer;
}

// Where nobody waits any more, a repetition may put into force only what was asked for, and only on all for whom it was: a part of
// them could be quorate by the new file beside the rest with the old one.
std::string Reload::why_not_to_repeat() const {
    const Question& q = *question_;
    if (repeats_ == 0 || !waiters_.empty() || q.asker != self_ || !q.agreed || q.rekeyed) return {};
    if (q.own.text + number(q.own.key_check) != repeated_) return "the file of this node has changed";
    return first_members_are_here(q.members) ? "" : "a node has left the ring";
}

bool Reload::first_members_are_here(const std::set<NodeId>& ring) const {
    return std::includes(ring.begin(), ring.end(), repeated_members_.begin(), repeated_members_.end());
}

void Reload::repeat_later(const std::string& why, Output& out) {
    if (std::exchange(disagreement_, why) != why) tell_refusal(why, out);
    const bool again = concerned() && repeats_ < (repeats_ > kRepeatsAwaited || has_newest_file() ? kRepeatsMax : kRepeatsAwaited);
    if (!waiters_.empty()) {
        repeated_ = question_->own.text + number(question_->own.key_check);
        repeated_members_ = question_->members;
    }
    out.operate(Operation::discard, question_->ticket, {});
    close(out);
    if (repeats_ == kRepeatsAwaited && again)
        out.say(Say::notice, "reload: the request is repeated for an hour, and takes effect when every node has this config_version");
    if (repeats_ == kRepeatsMax) out.say(Say::error, "reload: given up after an hour: " + why);
    if (repeats_ >= kRepeatsAwaited) answer_all(Code::invalid_param, out);
    repeats_ = again ? repeats_ + 1 : 0;
    tries_ = 0;
    if (again) start_clock();
    go_on(out);
}

void Reload::decide(Output& out) {
    if (const auto asker = question_->votes.find(question_->asker); asker != question_->votes.end() && !asker->second.good && asker->second.text.empty())
        return withdraw(out);
    if (const std::string why = objection(); !why.empty())
        return files_disagree() && !question_->rekeyed ? repeat_later(why, out) : refuse(why, out);
    for (const NodeId node : question_->members)
        if (std::find(question_->own.nodes.begin(), question_->own.nodes.end(), node) == question_->own.nodes.end())
            return refuse("node " + number(node) + " is a member of the ring and not in the new nodelist; stop that node first", out);
    for (const auto& [node, vote] : question_->votes) question_->rekeyed |= vote.rekeyed;
    commit(out);
}

void Reload::commit(Output& out) {
    question_->stage = Stage::applying;
    question_->done.clear();
    question_->applied_here = false;
    repeats_ = 0;
    disagreement_.clear();
    cancelled_ = false;
    start_clock();
    out.reload_begins();
    out.operate(Operation::commit, question_->ticket, {});
}

void Reload::tell_refusal(const std::string& why, Output& out) {
    out.say(Say::error, "reload refused, nothing has changed: " + why);
    out.reload_begins();
    out.reload_ends(Code::invalid_param, why);
}

void Reload::refuse(const std::string& why, Output& out) {
    // The late file may be half written at this moment.
    if (repeats_ > kRepeatsAwaited && question_->agreed && !question_->rekeyed) return repeat_later(why, out);
    tell_refusal(why, out);
    repeats_ = 0;
    disagreement_.clear();
    if (question_->rekeyed) {
        out.say(Say::notice, "reload: the new key that was agreed on before comes into use when every node has it, at the latest in " +
                                 number(static_cast<std::uint64_t>(kStepMax.ms() / 1000)) + " s");
        return keep_key(out);
    }
    out.operate(Operation::discard, question_->ticket, {});
    close(out);
    answer_all(Code::invalid_param, out);
    go_on(out);
}

// The asker has nothing to ask any more.
void Reload::withdraw(Output& out) {
    if (question_->rekeyed) return keep_key(out);
    wanted_ |= concerned();
    out.operate(Operation::discard, question_->ticket, {});
    close(out);
    go_on(out);
}

// With what was asked for meanwhile.
void Reload::go_on(Output& out) {
    if (again_) again_ = false, open(self_, 0, false, out);
    else if (wants_question() && complete_ && !asked_) begin(out);
}

void Reload::on_applied(std::uint64_t ticket, bool good, std::string_view why, Output& out) {
    if (!question_ || question_->ticket != ticket || (question_->stage != Stage::applying && !awaits_configuration())) return;
    Question& q = *question_;
    q.applied_here = true;
    out.reload_ends(good ? Code::ok : Code::invalid_param, why);
    if (!good) out.say(Say::error, "reload: the agreed change could not be carried out here: " + std::string(why));
    if (q.stage == Stage::preparing) return read(out);
    if (q.stage == Stage::switching) return switch_here(out);
    if (q.agreed) return send(ReloadStep::applied, good, why, out);
    q.done.insert(self_);
    const bool rekeyed = q.rekeyed && good;
    close(out);
    answer_all(good ? Code::ok : Code::invalid_param, out);
    if (rekeyed) switch_alone(out);
    go_on(out);
}

// Corosync nodes read their file in the order of messages and have gone through both phases by now: they hear the new key only.
void Reload::switch_alone(Output& out) {
    out.operate(Operation::switch_key, 0, {});
    Bytes message;
    wire::cfg::encode_crypto({1}, message);
    out.submit(message, Guarantee::safe);
}

// All members have said so: on to what comes next.
void Reload::stage_done(Output& out) {
    Question& q = *question_;
    if (q.stage == Stage::preparing || !q.applied_here || !complete_) return;
    for (const NodeId node : q.members)
        if (!q.done.contains(node)) return;
    next_stage(out);
}

void Reload::next_stage(Output& out) {
    Question& q = *question_;
    if (q.stage == Stage::applying && q.rekeyed) return use_new_key(out);
    if (q.stage == Stage::switching) out.operate(Operation::forget_key, q.ticket, {});
    finish(out);
}

// As soon as it is there.
void Reload::use_new_key(Output& out) {
    Question& q = *question_;
    q.stage = Stage::switching;
    if (all_motet_) q.members = members_;
    q.done.clear();
    cancelled_ = false;
    start_clock();
    if (q.applied_here) switch_here(out);
}

void Reload::switch_here(Output& out) {
    answer_decided(question_->failure, out);
    out.operate(Operation::switch_key, question_->ticket, {});
    send(ReloadStep::switched, true, {}, out);
}

void Reload::finish(Output& out) {
    const std::string failure = question_->failure;
    if (failure.empty()) out.say(Say::notice, "reload: in force on all nodes of the ring");
    close(out);
    answer_decided(failure, out);
    go_on(out);
}

void Reload::not_carried_out(const std::string& why, Output& out) {
    out.say(Say::error, "reload: " + why);
    if (question_->failure.empty()) question_->failure = why;
}

// A caller finds the reason in the map, also where another node has failed.
void Reload::answer_decided(const std::string& failure, Output& out) {
    if (!failure.empty() && !waiters_.empty()) {
        out.reload_begins();
        out.reload_ends(Code::failed_operation, failure);
    }
    answer_all(failure.empty() ? Code::ok : Code::failed_operation, out);
}

void Reload::close(Output&) {
    question_.reset();
    started_ = false;
    due_ = kNever;
}

void Reload::answer_all(Code code, Output& out) {
    for (const Waiter& w : waiters_)
        if (w.served && w.conn != 0) reply(w.conn, w.request, code, out);
    std::erase_if(waiters_, [](const Waiter& w) { return w.served; });
}

void Reload::send(ReloadStep step, bool good, std::string_view text, Output& out) {
    Bytes message;
    const std::uint32_t check = step == ReloadStep::cancel ? static_cast<std::uint32_t>(question_->stage) : step == ReloadStep::switched ? question_->own.key_check : 0;
    wire::cfg::encode_reload_message({.step = step, .asker = question_->asker, .number = question_->number, .good = good, .key_check = check, .text = text}, message);
    out.submit(message, Guarantee::safe);
}

// Of a mixed ring: each node acts on its own messages only.
void Reload::on_crypto(NodeId from, std::uint32_t phase, Output& out) {
    if (from != self_) return;
    if (phase == 1) {
        Bytes message;
        wire::cfg::encode_crypto({2}, message);
        out.submit(message, Guarantee::safe);
    } else if (phase == 2) {
        out.operate(Operation::forget_key, 0, {});
    }
}

void Reload::on_time(Instant now, Output& out) {
    if (started_) {
        const bool reads = question_ && question_->stage == Stage::preparing && !question_->rekeyed;
        due_ = now + (reads ? kReadMax : question_ ? kStepMax : std::min(kPauseFirst * (1 << std::min(repeats_, 8u)) / 2, kPauseMax));
        started_ = false;
    }
    if (now < due_) return;
    due_ = kNever;
    if (!question_) {
        if (repeats_ > 0 && repeats_ < kRepeatsMax && waiters_.empty() && !first_members_are_here(members_)) return ++repeats_, start_clock();
        wanted_ |= repeats_ > 0;
        return go_on(out);
    }
    Question& q = *question_;
    if (q.stage == Stage::preparing && !q.agreed) return refuse("motet did not read its configuration in time", out);
    // All go on at the same place in the order of messages.
    if (q.agreed && (q.stage == Stage::preparing || q.rekeyed)) {
        if (!cancelled_) send(ReloadStep::cancel, false, {}, out);
        cancelled_ = true;
        return;
    }
    not_carried_out("decided, but node " + late() + " has not reported that it carried out the reload", out);
    if (!q.applied_here) out.reload_ends(Code::failed_operation, kNoReport);
    const bool rekeyed = q.rekeyed;
    const std::string failure = q.failure;
    close(out);
    answer_decided(failure, out);
    if (rekeyed) switch_alone(out);
    go_on(out);
}

// --- for a successor

namespace {

constexpr std::uint32_t kTextMax = 1u << 20;

void put_text(Writer& out, std::string_view text) {
    out.u32(static_cast<std::uint32_t>(text.size()));
    out.bytes(as_bytes(text));
}
std::string take_text(Reader& in) {
    const std::uint32_t length = in.u32();
    return length > kTextMax ? std::string() : std::string(as_text(in.bytes(length)));
}
template <class Nodes>
void put_nodes(Writer& out, const Nodes& nodes) {
    out.u32(static_cast<std::uint32_t>(nodes.size()));
    for (const NodeId node : nodes) out.u32(node);
}
std::vector<NodeId> take_nodes(Reader& in) {
    std::vector<NodeId> out;
    const std::uint32_t count = in.u32();
    for (std::uint32_t i = 0; i < count && i < kNodesMax && in.ok(); ++i) out.push_back(in.u32());
    return out;
}
void put_flags(Writer& out, std::initializer_list<bool> flags) {
    for (const bool flag : flags) out.u8(flag ? 1 : 0);
}

}  // namespace

void Reload::save(Writer& out) const {
    out.u64(number_);
    out.u64(tickets_);
    put_nodes(out, members_);
    put_flags(out, {all_motet_, complete_, asked_, wanted_, again_, cancelled_, started_});
    out.u32(tries_);
    out.u64(static_cast<std::uint64_t>(due_.ns));
    out.u32(static_cast<std::uint32_t>(waiters_.size()));
    for (const Waiter& w : waiters_) {
        out.u64(w.conn);
        out.u64(w.request);
    }
    out.u8(question_ ? 1 : 0);
    if (!question_) return;
    const Question& q = *question_;
    out.u32(q.asker);
    out.u64(q.number);
    out.u8(static_cast<std::uint8_t>(q.stage));
    put_flags(out, {q.agreed, q.rekeyed, q.applied_here, q.own.good, q.own.rekeyed, q.own.moved});
    put_nodes(out, q.members);
    put_nodes(out, q.done);
    put_nodes(out, q.own.nodes);
    out.u32(q.own.key_check);
    put_text(out, q.own.text);
    out.u64(q.ticket);
    out.u32(static_cast<std::uint32_t>(q.votes.size()));
    for (const auto& [node, vote] : q.votes) {
        out.u32(node);
        put_flags(out, {vote.good, vote.rekeyed});
        out.u32(vote.key_check);
        put_text(out, vote.text);
    }
}

bool Reload::restore(Reader& in) {
    number_ = in.u64();
    tickets_ = in.u64();
    const std::vector<NodeId> members = take_nodes(in);
    members_ = {members.begin(), members.end()};
    for (bool* flag : {&all_motet_, &complete_, &asked_, &wanted_, &again_, &cancelled_, &started_}) *flag = in.u8() != 0;
    tries_ = in.u32();
    due_.ns = static_cast<std::int64_t>(in.u64());
    const std::uint32_t waiters = in.u32();
    for (std::uint32_t i = 0; i < waiters && in.ok(); ++i) {
        const ConnId conn = in.u64();
        waiters_.push_back({conn, in.u64(), !asked_ && !wanted_});
    }
    if (in.u8() == 0) return in.ok();
    Question& q = question_.emplace();
    q.asker = in.u32();
    q.number = in.u64();
    const std::uint8_t stage = in.u8();
    if (stage > static_cast<std::uint8_t>(Stage::switching)) return false;
    q.stage = static_cast<Stage>(stage);
    for (bool* flag : {&q.agreed, &q.rekeyed, &q.applied_here, &q.own.good, &q.own.rekeyed, &q.own.moved}) *flag = in.u8() != 0;
    const std::vector<NodeId> all = take_nodes(in), done = take_nodes(in);
    q.members = {all.begin(), all.end()};
    q.done = {done.begin(), done.end()};
    q.own.nodes = take_nodes(in);
    q.own.key_check = in.u32();
    q.own.text = take_text(in);
    q.ticket = in.u64();
    const std::uint32_t votes = in.u32();
    for (std::uint32_t i = 0; i < votes && in.ok(); ++i) {
        Vote& vote = q.votes[in.u32()];
        vote.good = in.u8() != 0;
        vote.rekeyed = in.u8() != 0;
        vote.key_check = in.u32();
        vote.text = take_text(in);
    }
    q.same_links = 0;   // unless restore_rest() knows better
    return in.ok();
}

void Reload::save_rest(Writer& out) const {
    out.u32(repeats_);
    put_text(out, repeated_);
    put_nodes(out, repeated_members_);
    for (const Waiter& w : waiters_) put_flags(out, {w.served});
    put_text(out, disagreement_);
    if (!question_) return;
    out.u8(question_->same_links);
    put_text(out, question_->failure);
}

bool Reload::restore_rest(Reader& in) {
    repeats_ = in.u32();
    repeated_ = take_text(in);
    for (const NodeId node : take_nodes(in)) repeated_members_.insert(node);
    for (Waiter& w : waiters_) w.served = in.u8() != 0;
    disagreement_ = take_text(in);
    if (!question_) return in.ok();
    question_->same_links = in.u8();
    question_->failure = take_text(in);
    return in.ok();
}

}  // namespace motet::cfg
