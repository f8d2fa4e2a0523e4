// Barriers, without a write to any disk (Raft's read index). A majority that is still in this term after the call shows
// that no later leader has committed anything before it. All that was done by then is therefore in this leader's log.
//
// The index is the end of that log and not the leader's commit index, since a follower may know of a commit first.
#include <algorithm>

#include "libs/rsm/core/replica.h"

namespace motet::rsm {
namespace {

constexpr std::uint64_t kProbeBeats = 4;  // then one that lacks its echoes is replaced

}  // namespace

void Replica::on(Member, const Message& message, const Probe& probe) {
    if (message.term == promise_.term) send(Echo{probe.id, role_ == Role::leader ? log_.last() : 0});
}

void Replica::on(Member from, const Message& message, const Echo& echo) {
    if (!probing_ || echo.id != probing_->id || message.term != promise_.term || message.from != peers_.at(from).identity)
        return;
    probing_->echoes.insert(message.from);
    probing_->last = std::max(probing_->last, echo.last);
}

// One probe is under way at a time, for all reads that were asked for before it. Those in front of an own entry need none.
void Replica::probe() {
    finish_confirmed_reads();
    const std::uint64_t covered = std::max(confirmed_, pending_.empty() ? 0 : pending_.back().number);
    if (probing_ || reads_.empty() || reads_.back().number <= covered) return;
    if (!leader_ || log_.term_at(applied_) != promise_.term) return;
    probing_ = {.id = settings_.random + ++probes_,
                .beat = beats_,
                .covers = requests_,
                .last = role_ == Role::leader ? log_.last() : 0,
                .echoes = {promise_.identity}};
    send(Probe{probing_->id});
}

void Replica::finish_confirmed_reads() {
    if (probing_) {
        const bool answered = probing_->last != 0 && majority(log_.config(), [this](const Peer& peer) {
                                  return probing_->echoes.contains(peer.identity);
                              });
        if (answered && applied_ >= probing_->last) confirmed_ = probing_->covers;
        if (answered ? applied_ >= probing_->last : beats_ - probing_->beat >= kProbeBeats) {
            probing_.reset();
            submitted_ = true;  // later reads may wait for the next one
        }
    }
    finish_reads(pending_.empty() ? confirmed_ : std::min(confirmed_, pending_.front().number), Outcome::applied);
}

// The application may submit from its callback.
void Replica::finish_reads(std::uint64_t through, Outcome outcome) {
    while (!reads_.empty() && reads_.front().number <= through) {
        const std::uint64_t number = reads_.front().number;
        reads_.pop_front();
        host_.done(number, outcome, {});
    }
}

}  // namespace motet::rsm
