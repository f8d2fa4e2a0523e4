// From the leader's log into every other, and from there to the application.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr std::uint64_t kFetchBeats = 4;  // then a Fetch is repeated
constexpr Index kApplyMax = 16384;        // entries in one go; the rest follows at once, after the heartbeat

}  // namespace

void Replica::append(Index index, Entry entry) {
    MOTET_ASSERT(index > commit_);
    host_.write(index, entry);
    unsynced_ = true;
    written_ += entry.cost();
    heard_.forget_through(entry);
    log_.put(index, std::move(entry));
    match_ = index;
}

void Replica::on(Member from, const Message& message, const Append& sent) {
    if (message.term != promise_.term || sent.previous > kIndexMax) return;
    follow(from);
    if (!failure_.empty()) return;
    const Index end = sent.previous + sent.entries.size();
    leader_last_ = std::max(leader_last_, end);
    const auto conflicts = [this](Index index, Term term) {
        if (index == 0 || index < log_.base() || index > match_ || log_.has(index, term)) return false;
        fail("the leader's entry " + std::to_string(index) +
             " is not the one that was committed, so a replica has forgotten what it acknowledged. Keep this directory: it "
             "may "
             "be the only one with those commands");
        return true;
    };
    if (conflicts(sent.previous, sent.previous_term)) return;
    if (sent.previous > match_ && !log_.has(sent.previous, sent.previous_term)) {
        if (sent.oldest) needs_snapshot_ = sent.previous;
        return;
    }
    if (sent.previous == 0 && end > 0 && sent.entries[0].kind != Kind::config) return;
    // A stored log may begin without a snapshot. It would be applied to whatever the application holds, so a
    // newcomer takes it only while no replica has a state to hand out.
    if (empty() && (sent.commit != 0 || node_where([](const Peer& peer) { return peer.report.applied != 0; }))) {
        needs_snapshot_ = std::max<Index>(needs_snapshot_, 1);
        return;
    }
    const Index before = match_;
    Index index = sent.previous;
    for (const Entry& entry : sent.entries) {
        if (conflicts(++index, entry.term)) return;
        if (index > match_ && !log_.has(index, entry.term)) append(index, entry);
    }
    match_ = std::max(match_, end);
    commit_ = std::max(commit_, std::min(sent.commit, match_));
    if (match_ > before) fetched_.reset();
}

// What it has not heard, it fetches.
void Replica::on(Member from, const Message& message, const AppendHeard& sent) {
    if (message.term != promise_.term || sent.previous > kIndexMax) return;
    Append whole{sent.previous, sent.previous_term, sent.commit, false, {}};
    for (const Entry& entry : sent.entries) {
        std::optional<Entry> known = entry.term != 0 ? entry : heard_.take(entry);
        if (!known) break;
        whole.entries.push_back(std::move(*known));
        whole.entries.back().term = promise_.term;
    }
    leader_last_ = std::max(leader_last_, sent.previous + sent.entries.size());
    on(from, message, whole);
}

bool Replica::fetch_entry(Index index) {
    if (!log_.fetch(index)) fail("entry " + std::to_string(index) + " of the log can no longer be read; check the disk");
    return failure_.empty();
}

// One message with the entries behind `previous`; the last of them.
Index Replica::send_entries(Index previous, bool asked_for) {
    Append message{previous, log_.term_at(previous), commit_, asked_for && previous == log_.base(), {}};
    Index index = previous;
    for (std::size_t bytes = 0; index < log_.last() && bytes < kBatchMax; bytes += message.entries.back().cost()) {
        if (!fetch_entry(++index)) return previous;
        const Entry& entry = log_.at(index);
        const bool heard = !asked_for && entry.kind == Kind::command && entry.session != session_;
        message.entries.push_back(heard ? Entry{0, entry.kind, entry.session, entry.request, {}} : entry);
    }
    const bool refers = std::ranges::count(message.entries, Term{0}, &Entry::term) != 0;
    send(refers ? Body(AppendHeard{std::move(message)}) : Body(std::move(message)));
    return index;
}

void Replica::on(Member, const Message& message, const Fetch& fetch) {
    if (role_ != Role::leader || message.term != promise_.term) return;
    send_entries(log_.has(fetch.last, fetch.last_term) ? fetch.last : std::clamp(fetch.match, log_.base(), log_.last()),
                 true);
}

// A replica that lags asks for one message at a time, so it sets the pace and holds up nobody.
void Replica::catch_up() {
    if (needs_snapshot_ <= match_) needs_snapshot_ = 0;
    // Without a leader a newcomer can still have what is committed. Not on disk: a recovery may be about to replace it.
    if (!leader_ && !settings_.durable && empty() && !transfer_ && beats_ - since_ >= kBeatsPerTimeout)
        for (const auto& [member, peer] : peers_)
            if (alive(peer)) needs_snapshot_ = std::max(needs_snapshot_, peer.report.applied);
    if (needs_snapshot_ != 0) return fetch_snapshot(needs_snapshot_);
    transfer_.reset();
    if (leader_ && match_ >= leader_last_) repair_ = {};
    if (!leader_ || match_ >= leader_last_ || (fetched_ && beats_ - *fetched_ < kFetchBeats)) return;
    fetched_ = beats_;
    send(Fetch{match_, log_.last(), log_.term_at(log_.last())});
}

// Only entries of the present term are counted: an older one may be on a majority and still be replaced.
void Replica::commit() {
    for (const auto& [member, candidate] : peers_) {
        const Index index = std::min(candidate.report.match, match_);
        if (index <= commit_ || log_.term_at(index) != promise_.term) continue;
        if (majority(log_.config(),
                     [&](const Peer& peer) { return peer.term == promise_.term && peer.report.match >= index; }))
            commit_ = index;
    }
}

void Replica::apply() {
    for (const Index end = std::min(commit_, applied_ + kApplyMax); applied_ < end && fetch_entry(applied_ + 1);) {
        const Entry& entry = log_.at(applied_ + 1);
        const Config& config = log_.config_at(applied_ + 1);
        if (config.version > settings_.version)
            return fail("the replicas have agreed on version " + std::to_string(config.version) + "; upgrade this replica");
        const bool other_voters =
            applied_ != 0 && entry.kind == Kind::config && config.voters != log_.config_at(applied_).voters;
        voters_changed_ = voters_changed_ || other_voters || (entry.kind == Kind::nodes && entry.data != encoded(nodes_));
        const bool own = !pending_.empty() && entry.session == session_ && entry.request == pending_.front().entry.request;
        if (own) finish_reads(pending_.front().number, Outcome::applied);  // it was proposed after they were asked for
        ++applied_;
        Bytes result;
        switch (entry.kind) {
            case Kind::command: result = host_.apply(applied_, entry.data); break;
            case Kind::barrier: break;
            case Kind::verify: checked_ = applied_, checksum_ = host_.checksum(); break;
            case Kind::nodes: nodes_ = decoded<std::vector<NodeId>>(entry.data).value_or(nodes_); break;
            case Kind::config:
                for (std::size_t i = 0; applied_ == 1 && i < config.voters.size(); ++i)
                    nodes_.push_back(config.voters[i].node);
                // Such a log has no snapshot to follow. It gets one, so that no later start applies a command again.
                if (applied_ == 1 && settings_.durable && !save()) return;
                tell_status();  // the version changes between the same two commands on every replica
                break;
        }
        if (own) finish(Outcome::applied, result);
    }
}

void Replica::compare_checksums() {
    for (const auto& [member, other] : peers_) {
        const Report& theirs = other.report;
        if (checked_ == 0 || theirs.checked != checked_ || theirs.checksum == checksum_) continue;
        if (theirs.version != settings_.version) continue;  // it may save in another layout
        if (majority(log_.config(), [&](const Peer& peer) {
                return peer.report.checked == checked_ && peer.report.checksum == theirs.checksum;
            }))
            fail("at index " + std::to_string(checked_) +
                 " its state differs from the majority's; make apply and save deterministic, and move its directory aside");
    }
}

}  // namespace motet::rsm
