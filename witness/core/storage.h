// When the record of one cluster is written, and what may be promised meanwhile. One write is under way at a time. Pure.
#pragma once
#include <optional>

#include "libs/witness/messages.h"

namespace motet::witness {

class Storage {
public:
    // A disk that has spun down is back sooner. A longer write counts as failed, which is no reason to stop a cluster.
    static constexpr Duration kWaitMax = seconds(30);
    static constexpr Duration kSlow = seconds(2), kRetry = seconds(10);
    // So often the record is written to see how the disk is. The hours begin at the same time for all clusters.
    static constexpr Duration kCheckEvery = seconds(3600);

    explicit Storage(Record stored) : done_(std::move(stored)), lease_(done_.lease) {}

    // Returns whether `record` is to be written now. `anyway`: also if it is unchanged.
    bool begin(const Record& record, bool anyway, Instant now);
    // `at`: when it has ended.
    void end(bool written, Instant at);

    // The next process of the witness would wait for a lease of this length. Zero: it goes by the requests.
    Duration lease(Instant now) const { return fails(now) ? Duration{} : lease_; }
    // Whether a confirmation of this ring has to wait.
    bool lacks(const Record& record, Instant now) const;
    bool slow(Instant now) const { return slow_ || (writing_ && now - began_ > kSlow); }
    bool fails(Instant now) const { return failed_ || (writing_ && now - began_ > kWaitMax); }

private:
    Record done_;  // of the last write that has ended
    std::optional<Record> writing_;
    Duration lease_;
    Instant began_, due_;
    bool slow_ = false, failed_ = false;
};

}  // namespace motet::witness
