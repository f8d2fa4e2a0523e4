// This replica's own requests, each applied at most once. They are proposed for one term, whose leader takes each once.
// When an entry of a later term is applied, those that have not been applied never will be, and are proposed anew.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr std::uint64_t kResendBeats = 4;
constexpr std::size_t kSessionsMax = 4096;  // in one term; then the leader steps down, and the next one begins with none
constexpr Index kUncommittedMax = 1 << 20;  // entries; proposals beyond are dropped, and come again

}  // namespace

std::optional<std::uint64_t> Replica::submit(Kind kind, ByteView data) {
    if (!failure_.empty() || !told_ || told_->state != State::primary) return std::nullopt;
    if (pending_bytes_ + reads_.size() * Entry().cost() >= kPendingMax) return std::nullopt;
    ++requests_;
    if (kind == Kind::barrier)
        reads_.push_back({.number = requests_});
    else
        enqueue(kind, data);
    submitted_ = true;
    return requests_;
}

void Replica::enqueue(Kind kind, ByteView data) {
    if (pending_.empty()) progress_ = beats_;
    pending_.push_back(
        {.number = requests_, .entry = {.kind = kind, .request = ++entries_, .data = {data.begin(), data.end()}}});
    pending_bytes_ += pending_.back().entry.cost();
}

void Replica::begin_session() {
    ++session_;
    session_term_ = promise_.term;
    session_first_ = pending_.empty() ? entries_ + 1 : pending_.front().entry.request;
    proposed_ = 0;
    for (Request& request : pending_) request.sent = false;
}

void Replica::propose() {
    if (!leader_ || log_.term_at(applied_) != promise_.term) return;
    if (session_term_ != promise_.term) begin_session();
    if (beats_ - progress_ >= kResendBeats) proposed_ = 0, progress_ = beats_;
    while (proposed_ < pending_.size()) {
        Propose batch{session_first_, {}};
        for (std::size_t bytes = 0; proposed_ < pending_.size() && bytes < kBatchMax;
             bytes += batch.entries.back().cost()) {
            Request& request = pending_[proposed_++];
            request.sent = true;
            batch.entries.push_back({0, request.entry.kind, session_, request.entry.request, request.entry.data});
        }
        accept(batch);
        if (role_ != Role::leader) send(std::move(batch));
    }
}

void Replica::on(Member, const Message& message, const Propose& proposal) {
    if (message.term == promise_.term) accept(proposal);
}

void Replica::accept(const Propose& proposal) {
    for (Entry entry : proposal.entries) {
        if (role_ != Role::leader) {
            heard_.keep(std::move(entry));
            continue;
        }
        if (sessions_.size() >= kSessionsMax) return lose_leader();
        const bool full =
            log_.last() - commit_ >= kUncommittedMax || log_.bytes() > 4 * settings_.log_bytes + kVotersMax * kPendingMax;
        std::uint64_t& next = sessions_.try_emplace(entry.session, proposal.first).first->second;
        if (full || entry.request != next || entry.kind == Kind::config) continue;
        ++next;
        entry.term = promise_.term;
        append(log_.last() + 1, std::move(entry));
    }
}

// The application may submit from its callback.
void Replica::finish(Outcome outcome, ByteView result) {
    const std::uint64_t number = pending_.front().number;
    const bool for_reads = pending_.front().entry.kind == Kind::barrier;
    finish_reads(number, Outcome::rejected);
    pending_bytes_ -= pending_.front().entry.cost();
    pending_.pop_front();
    proposed_ -= std::min<std::size_t>(proposed_, 1);
    progress_ = beats_;
    if (!for_reads) host_.done(number, outcome, result);
}

void Replica::give_up_sent() {
    while (!pending_.empty() && pending_.front().sent) finish(Outcome::unknown);
    session_term_ = 0;
}

void Replica::expire(Instant now) {
    const auto stamp = [&](auto& queue) {
        for (auto at = queue.rbegin(); at != queue.rend() && at->given_up == kNever; ++at)
            at->given_up = now + settings_.request_timeout;
    };
    stamp(pending_);
    stamp(reads_);
    if (!pending_.empty() && pending_.front().given_up <= now)
        give_up_sent();  // those behind it would wait for it at the leader
    while (!pending_.empty() && pending_.front().given_up <= now) finish(Outcome::rejected);
    while (!reads_.empty() && reads_.front().given_up <= now) finish_reads(reads_.front().number, Outcome::rejected);
}

void Replica::close() {
    fail("it is closed");
    give_up_sent();
    while (!pending_.empty()) finish(Outcome::rejected);
    finish_reads(requests_, Outcome::rejected);
}

}  // namespace motet::rsm
