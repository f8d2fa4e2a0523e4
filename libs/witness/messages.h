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
};

// What a witness keeps on its disk for one cluster. Order does not rest on it.
struct Record {
    std::uint64_t ring_seq = 0;
    std::vector<NodeId> ring;  // the last quorate one
    Duration lease;            // the longest that may still run
    friend bool operator==(const Record&, const Record&) = default;
};

Bytes encode(const Request& request);
Bytes encode(const Answer& answer);
Bytes encode(const Record& record);
// Bytes behind the known fields are ignored.
std::optional<Request> decode_request(ByteView bytes);
std::optional<Answer> decode_answer(ByteView bytes);
std::optional<Record> decode_record(ByteView bytes);

}  // namespace motet::witness
