#include "witness/core/storage.h"

#include <algorithm>

#include "libs/base/assert.h"

namespace motet::witness {

bool Storage::begin(const Record& record, bool anyway, Instant now) {
    if (writing_ || (record == done_ && now < due_ && (!anyway || failed_))) return false;
    writing_ = record;
    began_ = now;
    lease_ = std::min(lease_, record.lease);
    return true;
}

void Storage::end(bool written, Instant at) {
    MOTET_ASSERT(writing_.has_value());
    done_ = std::move(*writing_);
    writing_.reset();
    lease_ = done_.lease;
    failed_ = !written;
    slow_ = at - began_ > kSlow;
    due_ = written ? Instant{(at.ns / kCheckEvery.ns + 1) * kCheckEvery.ns} : at + kRetry;
}

bool Storage::lacks(const Record& record, Instant now) const {
    const auto differs = [&](const Record& other) {
        return other.ring_seq != record.ring_seq || other.ring != record.ring;
    };
    return !fails(now) && (differs(done_) || (writing_ && differs(*writing_)));
}

}  // namespace motet::witness
