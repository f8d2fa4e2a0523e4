// Whether datagrams pass between this node and one peer on one link, by their own addresses and by the group. Pure.
//
// An address handle never follows a change of the fabric, and a send to a stale one completes like any other. So only the
// peer can say whether it works. Its probes do.
#pragma once
#include "libs/base/time.h"

namespace motet::transport::rdma {

class Path {
public:
    // What one end hears of the other.
    struct Report {
        bool group = false;
        bool direct = false;
        bool operator==(const Report&) const = default;
    };

    void on_direct(Instant now) { direct_at_ = now; }
    void on_group_probe(Instant now) { group_at_ = now; }
    // What ends a silence may be old: an adapter that has hung sends all that has queued up.
    void on_report(const Report& report) {
        if (heard()) theirs_ = report;
    }
    // Returns whether ours() has changed.
    bool on_time(Instant now, Duration silence_max) {
        const auto lately = [&](Instant at) { return at != Instant{} && now - at <= silence_max; };
        const Report before = ours_;
        ours_ = {lately(group_at_), lately(direct_at_)};
        if (!heard()) theirs_ = {};
        return ours_ != before;
    }

    const Report& ours() const { return ours_; }
    const Report& theirs() const { return theirs_; }
    bool heard() const { return ours_.direct; }
    bool both_ways() const { return heard() && theirs_.direct; }

private:
    Instant direct_at_, group_at_;
    Report ours_, theirs_;
};

}  // namespace motet::transport::rdma
