// What a node and its witness say to each other, big-endian, inside of sealed datagrams. Pure.
#pragma once
#include <cstdint>
#include <optional>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/base/time.h"

namespace motet::witness {

inline constexpr std::int64_t kRequestsPerLease = 16;

// Tells a witness from others that have the same key. It is drawn once, and kept in the directory.
using Identity = std::uint64_t;
// Of a witness that cannot write its directory. Nodes store it like any other.
inline constexpr Identity kAnonymous = 1;

// A process, and a moment by its clock. The other end only repeats it.
struct Stamp {
    std::uint64_t session = 0;
    Instant at;
};

struct Request {
    NodeId node = 0;
    Stamp sent;
    Stamp echo;                // of the last answer: the node hears the witness, and this is no recording
    std::uint64_t number = 0;  // rises within a session
    Duration lease;
    std::uint64_t ring_seq = 0;
    std::vector<NodeId> ring;     // its members, ascending
    std::vector<NodeId> reached;  // the members that the node reaches, and itself; ascending

    bool released = false;  // the node counts no lease of the witness, and its clients can read that
    bool quorate = false;
    bool renews = false;     // its quorum rests on a lease of the witness without a gap, or on a majority of the nodes
    bool majority = false;   // `reached` has more than half of the nodes' votes
    bool half = false;       // or just half of them
    bool preferred = false;  // `reached` has the preferred node
    bool asks = false;       // the ring has half of the votes, and no node outside holds a lease of this one
    bool counted = false;    // `quorate` is about this ring
    bool whole = false;      // the ring has all nodes
    bool serving = false;    // the node runs the service that a split should not move

    // Of the session and the number; only the sender's process can make it.
    std::uint64_t signature = 0;
};

enum class Verdict : std::uint8_t {
    stale,  // the echo is too old: ask again
    refused,
    behind,     // the ring would be confirmed if its sequence were above Answer::ring_seq
    renewed,    // a lease from when the request left
    confirmed,  // a lease too, and no node outside of the ring has one
};

struct Answer {
    Verdict verdict = Verdict::stale;
    Stamp sent, echo;
    std::uint64_t number = 0;  // of the request
    Duration lease;
    std::uint64_t ring_seq = 0;

    Identity identity = kAnonymous;
    bool storing = false;  // the ring is confirmed as soon as the disk has it
    bool slow_disk = false, failing_disk = false;
    bool several_keys = false;  // more than the newest key of this cluster has access
    bool earlier_key = false;   // the request was not sealed with the newest
    bool cluster_copy = false;  // two processes call as the same node
    bool longer_lease = false;  // a node outside of the ring may hold a lease that outlasts one of the requested length
    bool heeds_serving = true;  // a witness of 0.8 does not
    // Of the last request that was accepted in that session, if this one is behind it.
    std::uint64_t highest = 0, signature = 0;
};

// What a witness keeps on its disk for one cluster. Order does not rest on it.
struct Record {
    std::uint64_t ring_seq = 0;
    std::vector<NodeId> ring;  // the last quorate one
    Duration lease;            // the longest that may still run
    friend bool operator==(const Record&, const Record&) = default;
};

Bytes encode(const Request& request);
// A request that is answered, and changes nothing at the witness.
Bytes probe();
Bytes encode(const Answer& answer);
Bytes encode(const Record& record);
// Bytes behind the known fields are ignored.
std::optional<Request> decode_request(ByteView bytes);
std::optional<Answer> decode_answer(ByteView bytes);
std::optional<Record> decode_record(ByteView bytes);

}  // namespace motet::witness
