// What membership and the quorum worker of one node tell each other about leases. Both read the same monotonic clock.
#pragma once
#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/fields.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"
#include "libs/wire/file_rule.h"

namespace motet::wire {

// Whose votes this node may count, its own included, and until when. Each table replaces the one before.
struct LeaseTable {
    struct Entry {
        NodeId node = 0;
        Instant until;
        MOTET_FIELDS(node, until)
    };
    std::uint64_t epoch = 0;  // grows whenever membership waits for the worker to have read so far
    bool ringless = false;    // the node has left its ring and starts anew, as after a restart
    std::vector<Entry> entries;
    std::vector<Entry> pending;          // leases of new members, which count from the next decision on
    std::optional<QuorateRing> outside;  // a quorate ring with another rule, of which a member is heard
    // The vote of a quorum device. not_yet: a node outside may hold a lease from an earlier process, or a better part is
    // forming. withheld: this node is sick, and the device's server has to give it up.
    enum class Device : std::uint8_t { counts, not_yet, withheld } device = Device::counts;
    std::vector<NodeId> bad_links = {};  // a quorate ring is heard, and keeps this node out for its links to these
    // The sequence of the ring in which this node, under sbd, has lost its quorum, or peers without which the nodes
    // are no quorum. It is 0 again when the disk has taken a write.
    std::uint64_t disk_doubted_since = 0;
    std::vector<NodeId> stopped = {};  // these have stopped in order, and have not been in a ring with this node since
    // The sequence of the node's last ring before it stopped in order, if it has had no vote since that could count.
    std::uint64_t stopped_in = 0;
    bool witness_withholds = false;  // It answers and does not renew its lease. This is only told to people.

    MOTET_FIELDS(epoch, ringless, entries, pending, outside, device, bad_links, disk_doubted_since, stopped, stopped_in,
                 witness_withholds)
    bool is_valid() const {
        return std::max({entries.size(), pending.size(), bad_links.size(), stopped.size()}) <= kNodesMax;
    }
};

// Appends.
void encode_lease_table(const LeaseTable& table, Bytes& out);
std::optional<LeaseTable> decode_lease_table(ByteView bytes);

// What the clients of the quorum worker can read by now. It travels as one word of shared memory.
struct QuorumState {
    std::uint64_t epoch = 0;  // of the last table that the worker has acted on
    bool quorate = false;
    bool lapsed = false;   // quorum was withdrawn for want of leases; only a new ring gives it back
    bool stalled = false;  // membership has been silent for a whole lease while the worker and its clients ran

    std::uint64_t word() const { return epoch << 3 | (stalled ? 4 : 0) | (lapsed ? 2 : 0) | (quorate ? 1 : 0); }
    static QuorumState of(std::uint64_t word) { return {word >> 3, (word & 1) != 0, (word & 2) != 0, (word & 4) != 0}; }
    friend bool operator==(const QuorumState&, const QuorumState&) = default;
};

}  // namespace motet::wire
