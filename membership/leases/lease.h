// The two ends of a lease between this node and one peer.
//
// A node counts the vote of a peer only while it holds a lease from it. The peer, in return, synchronises no ring without
// the node until the lease has run out or was given back. Any two quorums share a node, so a node that has been left out of
// a quorate ring has lost its quorum before.
//
// A lease begins with the answer to a probe. Further answers renew it, and so does each rotation of the token, which needs
// no link between the two nodes.
#pragma once
#include <algorithm>
#include <cstdint>

#include "libs/base/assert.h"
#include "libs/quorum/lease.h"

namespace motet::leases {

// What a rotation of the token adds to a lease of this length. It is less, so that a ring which has to give up the other
// end of a dead link does not wait long for the end of its lease.
constexpr Duration by_token(Duration length) { return length * 3 / 4; }

// What this node holds. It runs from when the probe left, so it ends here before it ends at the peer.
//
// After a gap, or a restart of the peer, the peer may have been in a ring without this node. What it grants then must not
// keep an old decision alive, so it counts only from the next ring on.
class HeldLease {
public:
    // `epoch`: the lease table from which on the quorum worker counts nothing of this peer.
    explicit HeldLease(std::uint64_t epoch) : dropped_in_(epoch) {}

    void ask(std::uint64_t first_probe) {
        MOTET_ASSERT(!wanted());
        first_probe_ = first_probe;
    }
    // A grant for a probe from before the last drop() may have been given back meanwhile.
    void granted(std::uint64_t probe, Instant until, Instant now) {
        if (!wanted() || probe < first_probe_) return;
        last_granted_ = probe;
        const bool renewed = unbroken(now);
        until_ = std::max(until_, until);
        if (renewed) counts_until_ = until_;
    }
    // The peer may be another process, which renews only what it has granted itself.
    void peer_joined(std::uint64_t next_probe) { renewable_from_ = next_probe; }
    void token_returned(Instant until, Instant now) {
        if (unbroken(now) && last_granted_ >= renewable_from_) counts_until_ = until_ = std::max(until_, until);
    }
    void peer_restarted() { until_ = {}; }
    void ring_begins() { counts_until_ = until_; }
    void drop(std::uint64_t epoch) {
        MOTET_ASSERT(wanted() && epoch > dropped_in_);
        *this = HeldLease(epoch);
    }

    bool wanted() const { return first_probe_ != 0; }
    Instant until() const { return until_; }
    Instant counts_until() const { return counts_until_; }
    bool unbroken(Instant now) const { return counts_until_ == until_ && until_ > now; }
    // Whether the peer may be told that it is free, if the worker has acted on the tables up to this one.
    bool released(std::uint64_t confirmed_epoch) const { return !wanted() && confirmed_epoch >= dropped_in_; }

private:
    std::uint64_t first_probe_ = 0;  // 0: not wanted, and then both times are zero
    std::uint64_t dropped_in_, last_granted_ = 0, renewable_from_ = 0;
    Instant until_, counts_until_;
};

// What this node has granted.
class GrantedLease {
public:
    // `probes_sent`: by this node to the holder, so far.
    void grant(Instant now, Duration length, std::uint64_t probes_sent) {
        until_ = std::max(until_, now + quorum::binding(length));
        probes_sent_ = probes_sent;
    }
    // For all visits of the token until `last_visit`. The token does not revive a lease that has ended.
    void token_passes(Instant now, Instant last_visit, Duration length) {
        if (until_ > now) until_ = std::max(until_, last_visit + quorum::binding(by_token(length)));
    }
    // An earlier process of this node has granted it, or may have.
    void inherit(Instant until) { inherited_until_ = until; }
    // The holder gives it back in a probe that is later than all of its others.
    void release() { until_ = inherited_until_ = {}; }
    // The holder gives it back in an answer. That counts only if our probe left after the last grant.
    void release(std::uint64_t answered_probe) {
        if (answered_probe > probes_sent_) release();
    }
    Instant until() const { return std::max(until_, inherited_until_); }
    Instant own_until() const { return until_; }

private:
    Instant until_, inherited_until_;
    std::uint64_t probes_sent_ = 0;
};

}  // namespace motet::leases
