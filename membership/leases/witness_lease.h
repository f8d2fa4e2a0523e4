// The lease that this node holds from the witness. Pure.
//
// A renewal counts while the node's quorum has had no gap: the lease before has not ended, or a majority of the nodes
// grants leases. After a gap the other half may have been quorate. Then only a confirmed ring gives a lease, from its count
// on.
#pragma once
#include <algorithm>

#include "libs/witness/messages.h"

namespace motet::leases {

class WitnessLease {
public:
    explicit WitnessLease(std::uint64_t session) : session_(session) {}

    void stamp(witness::Request& request, Instant now) {
        request.sent = {session_, now};
        request.echo = echo_;
        request.number = ++sent_;
    }

    bool is_echoed(const witness::Answer& answer, Instant now) const {
        return answer.echo.session == session_ && answer.number <= sent_ && answer.echo.at <= now;
    }

    // Whether the witness says that it has had a request that this session has yet to send.
    bool is_ahead(const witness::Answer& answer) const { return answer.echo.session == session_ && answer.highest > sent_; }

    // False: it is old or repeated. `by_nodes`: the leases of nodes are a majority.
    bool on_answer(const witness::Answer& answer, Duration longest, bool by_nodes, Instant now) {
        if (!is_echoed(answer, now) || answer.number <= answered_) return false;
        echo_ = answer.sent;
        // Another copy of the request may still be accepted, and its answer has the same number.
        if (answer.verdict == witness::Verdict::stale) return true;
        answered_ = answer.number;
        heard_until_ = now + longest;
        const bool confirmed = answer.verdict == witness::Verdict::confirmed, continues = by_nodes || counts(now);
        if (!confirmed && !(answer.verdict == witness::Verdict::renewed && continues)) return true;
        counts_ = continues;
        until_ = std::max(until_, answer.echo.at + std::min(answer.lease, longest));
        length_ = std::min(answer.lease, longest);
        if (confirmed) confirmed_ = answer.ring_seq;
        return true;
    }

    void ring_begins(std::uint64_t ring_seq) { counts_ = counts_ || confirms(ring_seq); }
    // Also what is under way.
    void drop() { until_ = heard_until_ = {}, answered_ = sent_; }

    Instant until() const { return until_; }
    // Of the last one that was granted; zero: there was none.
    Duration length() const { return length_; }
    bool counts(Instant now) const { return counts_ && until_ > now; }
    bool confirms(std::uint64_t ring_seq) const { return confirmed_ == ring_seq; }
    // So long the witness is taken for reachable.
    Instant heard_until() const { return heard_until_; }

private:
    std::uint64_t session_, sent_ = 0, answered_ = 0, confirmed_ = 0;
    witness::Stamp echo_;
    Instant until_, heard_until_;
    Duration length_;
    bool counts_ = false;
};

}  // namespace motet::leases
