// What the frame itself must not forget, in front of the service's snapshot. Pure.
#pragma once
#include <cstdint>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/fields.h"
#include "libs/feed/feed.h"

namespace motet::worker {

struct FrameState {
    std::uint64_t journal = 0;                           // inputs written into the journal so far
    std::uint64_t delivery = 0;                          // position in the delivery ring behind what was taken
    std::uint64_t submitted = 0, submitted_sync = 0;     // submissions caused so far: of applications, of synchronisations
    bool syncing = false;
    std::uint64_t submitted_while_syncing = 0;           // bytes
    std::vector<std::uint64_t> known;                    // connections that the service knows
    // Submissions that found no room in the ring yet: kind of record, then header and body as they go into it.
    struct Waiting {
        feed::Submit kind = feed::Submit::multicast;
        Bytes record;
        MOTET_FIELDS(kind, record)
        bool is_valid() const { return record.size() >= sizeof(feed::SubmitHeader); }
    };
    std::vector<Waiting> waiting, waiting_sync;

    MOTET_FIELDS(journal, delivery, submitted, submitted_sync, syncing, submitted_while_syncing, known, waiting, waiting_sync)
};

}  // namespace motet::worker
