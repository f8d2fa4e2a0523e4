// All that a witness is to one cluster: a voter, its record on the disk, and the keys that have access. Pure.
//
// The cluster's earlier keys lead to the same voter as its newest, until all members of a quorate ring use the newest.
#pragma once
#include <optional>
#include <set>

#include "witness/core/copy_detector.h"
#include "witness/core/storage.h"
#include "witness/core/voter.h"

namespace motet::witness {

class Entry {
public:
    struct Start {
        Identity identity = kAnonymous;
        Record record = {};
        bool earlier_keys = false;
        std::uint64_t session = 0;  // these two as for Voter
        Instant at = {};
    };
    struct Write {
        Record record;
        bool erases_earlier_keys = false;
    };

    explicit Entry(const Start& start);

    // Nothing: that key has no access any more.
    std::optional<Answer> on_request(const Request& request, bool newest_key, Instant now);
    // Ask after each request. The next one is given when on_written() has been called.
    std::optional<Write> take_write(Instant now);
    void on_written(bool written, Instant at);
    const Record& record() const { return voter_.record(); }

private:
    enum class Earlier : std::uint8_t { have_access, on_disk, being_erased, gone };

    void note_key(const Request& request);

    Identity identity_;
    std::uint64_t session_;
    Voter voter_;
    Storage storage_;
    CopyDetector copies_;
    Earlier earlier_;
    std::set<NodeId> with_newest_key_;  // at most kNodesMax, then it begins anew
};

}  // namespace motet::witness
