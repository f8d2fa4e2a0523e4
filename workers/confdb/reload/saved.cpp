// A reload's state for a successor of the worker. The layout is that of all releases, whose workers are taken over in the
// middle of a reload: one record of a question, with one set of members, and votes that stand for the deciders afterwards.
#include "workers/confdb/reload/reload.h"

namespace motet::cfg {
namespace {

constexpr std::uint32_t kTextMax = 1U << 20;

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

template <class Nodes>
Nodes take_nodes(Reader& in) {
    Nodes nodes;
    const std::uint32_t count = in.u32();
    for (std::uint32_t i = 0; i < count && i < kNodesMax && in.ok(); ++i) nodes.insert(nodes.end(), in.u32());
    return nodes;
}

void put_flags(Writer& out, std::initializer_list<bool> flags) {
    for (const bool flag : flags) out.u8(flag ? 1 : 0);
}

void take_flags(Reader& in, std::initializer_list<bool*> flags) {
    for (bool* flag : flags) *flag = in.u8() != 0;
}

void put_votes(Writer& out, const std::map<NodeId, Vote>& votes) {
    out.u32(static_cast<std::uint32_t>(votes.size()));
    for (const auto& [node, vote] : votes) {
        const wire::cfg::ReloadMessage message = message_of(vote);
        out.u32(node);
        put_flags(out, {message.good, message.rekeyed});
        out.u32(message.key_check);
        put_text(out, message.text);
    }
}

std::map<NodeId, Vote> take_votes(Reader& in) {
    std::map<NodeId, Vote> votes;
    const std::uint32_t count = in.u32();
    for (std::uint32_t i = 0; i < count && in.ok(); ++i) {
        const NodeId node = in.u32();
        wire::cfg::ReloadMessage message;
        take_flags(in, {&message.good, &message.rekeyed});
        message.key_check = in.u32();
        const std::string text = take_text(in);
        message.text = text;
        votes.emplace(node, vote_in(message));
    }
    return votes;
}

}  // namespace

void Reload::save(Writer& out) const {
    out.u64(number_);
    out.u64(tickets_);
    put_nodes(out, members_);
    put_flags(out, {all_motet_, complete_, asked_, wanted_, again_, cancelled_, clock_starts_});
    out.u32(retry_.state().tries);
    out.u64(static_cast<std::uint64_t>(due_.ns));
    out.u32(static_cast<std::uint32_t>(callers_.size()));
    for (const Caller& caller : callers_) {
        out.u64(caller.conn);
        out.u64(caller.request);
    }
    put_flags(out, {question_.has_value()});
    if (!question_) return;

    const Question& q = *question_;
    const Rollout::State rollout = q.rollout ? q.rollout->state() : Rollout::State();
    out.u32(q.asker);
    out.u64(q.number);
    out.u8(static_cast<std::uint8_t>(q.stage()));
    put_flags(out, {q.of_all, rollout.new_key, rollout.applied_here, q.own.good, q.own.rekeyed, q.own.moved});
    put_nodes(out, q.agreement ? q.agreement->members() : q.rollout ? rollout.members : std::set{self_});
    put_nodes(out, rollout.reported);
    put_nodes(out, q.own.nodes);
    out.u32(q.own.key_check);
    put_text(out, q.own.text);
    out.u64(q.ticket);
    std::map<NodeId, Vote> deciders;
    for (const NodeId node : rollout.deciders) deciders[node] = Accepts();
    put_votes(out, q.agreement ? q.agreement->votes() : deciders);
}

bool Reload::restore(Reader& in) {
    number_ = in.u64();
    tickets_ = in.u64();
    members_ = take_nodes<std::set<NodeId>>(in);
    take_flags(in, {&all_motet_, &complete_, &asked_, &wanted_, &again_, &cancelled_, &clock_starts_});
    retry_ = Retry({.tries = in.u32(), .file = {}, .members = {}, .told = {}});
    due_.ns = static_cast<std::int64_t>(in.u64());
    const std::uint32_t callers = in.u32();
    for (std::uint32_t i = 0; i < callers && in.ok(); ++i) callers_.push_back({in.u64(), in.u64(), !asked_ && !wanted_});
    if (in.u8() == 0) return in.ok();

    Question q;
    Rollout::State rollout;
    q.asker = in.u32();
    q.number = in.u64();
    const auto stage = static_cast<Stage>(in.u8());
    take_flags(in, {&q.of_all, &rollout.new_key, &rollout.applied_here, &q.own.good, &q.own.rekeyed, &q.own.moved});
    rollout.phase = stage == Stage::switching ? Rollout::Phase::switching : Rollout::Phase::applying;
    rollout.members = take_nodes<std::set<NodeId>>(in);
    rollout.reported = take_nodes<std::set<NodeId>>(in);
    q.own.nodes = take_nodes<std::vector<NodeId>>(in);
    q.own.key_check = in.u32();
    q.own.text = take_text(in);
    q.ticket = in.u64();
    if (stage == Stage::preparing && q.of_all) q.agreement.emplace(rollout.members);
    for (auto& [node, vote] : take_votes(in)) {
        if (q.agreement && !q.agreement->awaits(node)) return false;
        if (q.agreement) q.agreement->add(node, std::move(vote));
        rollout.deciders.insert(node);
    }
    if (q.agreement) q.agreement->set_same_links(0);  // unless restore_rest() knows better
    if (!rollout.is_valid()) return false;
    if (stage != Stage::preparing || rollout.new_key) q.rollout.emplace(std::move(rollout));
    if (!q.is_valid() || q.stage() != stage) return false;
    question_ = std::move(q);
    return in.ok();
}

void Reload::save_rest(Writer& out) const {
    out.u32(retry_.state().repeats);
    put_text(out, retry_.state().file);
    put_nodes(out, retry_.state().members);
    for (const Caller& caller : callers_) put_flags(out, {caller.served});
    put_text(out, retry_.state().told);
    if (!question_) return;
    out.u8(question_->agreement ? question_->agreement->same_links() : 0);
    put_text(out, question_->rollout ? question_->rollout->state().failure : "");
}

bool Reload::restore_rest(Reader& in) {
    Retry::State retry = retry_.state();
    retry.repeats = in.u32();
    retry.file = take_text(in);
    retry.members = take_nodes<std::set<NodeId>>(in);
    for (Caller& caller : callers_) take_flags(in, {&caller.served});
    retry.told = take_text(in);
    if (!retry.is_valid()) return false;
    retry_ = Retry(std::move(retry));
    if (!question_) return in.ok();
    const std::uint8_t same_links = in.u8();
    const std::string failure = take_text(in);
    if (question_->agreement) question_->agreement->set_same_links(same_links);
    if (question_->rollout) question_->rollout->on_failure(failure);
    return in.ok();
}

void Reload::save_trial(Writer& out) const {
    put_flags(out, {tries_links_, check_.has_value(), check_ && check_->file});
    for (const Caller& caller : callers_) put_flags(out, {caller.skips_trial});
    put_nodes(out, asked_among_);
    for (const std::string* text : {&cut_off_.file, &cut_off_.why, &untried_}) put_text(out, *text);
    if (check_) {
        for (const std::uint64_t number : {check_->conn, check_->request, check_->ticket}) out.u64(number);
        put_text(out, check_->file.value_or(""));
    }
    if (!question_) return;
    const Question& q = *question_;
    put_flags(out, {q.own.loses_link, q.holds_commit, q.is_trying()});
    put_text(out, q.own.links);
    put_text(out, q.own.file);
    if (!q.agreement) return;
    for (const auto& [node, vote] : q.agreement->votes()) out.u8(message_of(vote).trial);
    put_nodes(out, q.agreement->passed().value_or(std::set<NodeId>()));
}

bool Reload::restore_trial(Reader& in) {
    bool checks = false, of_file = false, trying = false;
    take_flags(in, {&tries_links_, &checks, &of_file});
    for (Caller& caller : callers_) take_flags(in, {&caller.skips_trial});
    asked_among_ = take_nodes<std::set<NodeId>>(in);
    for (std::string* text : {&cut_off_.file, &cut_off_.why, &untried_}) *text = take_text(in);
    if (checks) check_ = Check{in.u64(), in.u64(), in.u64(), take_text(in)};
    if (check_ && !of_file) check_->file.reset();
    if (!question_) return in.ok();
    Question& q = *question_;
    take_flags(in, {&q.own.loses_link, &q.holds_commit, &trying});
    q.own.links = take_text(in);
    q.own.file = take_text(in);
    if (!q.agreement) return in.ok() && q.is_valid();
    for (const auto& [node, vote] : q.agreement->votes()) q.agreement->restore_trial_of(node, in.u8());
    const auto passed = take_nodes<std::set<NodeId>>(in);
    if (trying ? !q.agreement->all_accept() : !passed.empty()) return false;
    if (trying) q.agreement->begin_trial();
    for (const NodeId node : passed) q.agreement->on_passed(node);
    return in.ok() && q.is_valid();
}

}  // namespace motet::cfg
