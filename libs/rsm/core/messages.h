// What replicas say to each other, and what their logs hold. All of it is little-endian, on the wire and on disk.
#pragma once
#include <bit>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"

namespace motet::rsm {

static_assert(std::endian::native == std::endian::little);

using Index = std::uint64_t;
using Term = std::uint64_t;
// Drawn when a replica begins without state, and kept with the state. One that has forgotten what it promised is another
// replica.
using Identity = std::uint64_t;

inline constexpr Index kIndexMax = UINT64_MAX / 2;  // of what is read, so that counting on from it cannot wrap
inline constexpr std::size_t kVotersMax = 15;
inline constexpr std::size_t kDataMax = std::size_t{512} << 10;  // of an entry, and of a piece of a snapshot
inline constexpr std::size_t kBatchMax = std::size_t{256}
                                         << 10;  // a message takes further entries until it has so many bytes

struct Voter {
    NodeId node = 0;
    Identity identity = 0;  // 0: vacant; it counts for the size of a majority, and never votes
    bool operator==(const Voter&) const = default;
};

// An origin tells states apart that have begun separately. It is random: odd for a founded state, even for a recovered one.
// Replicas keep it and pass it on as it is. A stored state may have an odd one although it was recovered.
constexpr std::uint64_t founded_origin(std::uint64_t random) { return random | 1U; }
constexpr std::uint64_t recovered_origin(std::uint64_t random) { return (random | 3U) - 1; }
constexpr bool is_recovered(std::uint64_t origin) { return origin != 0 && origin % 2 == 0; }

struct Config {
    std::uint64_t origin = 0;
    std::uint64_t generation = 0;  // the term in which the voters were last replaced as a whole
    std::uint32_t version = 0;
    bool durable = false;  // all voters had directories then
    std::vector<Voter> voters;
    bool operator==(const Config&) const = default;
};

enum class Kind : std::uint8_t { command, barrier, verify, nodes, config };

struct Entry {
    Term term = 0;
    Kind kind = Kind::command;
    std::uint64_t session = 0, request = 0;                // of who has proposed it
    Bytes data;                                            // for `nodes` and `config` their encoding
    std::size_t cost() const { return data.size() + 96; }  // in memory, and no less than it takes in a message
    bool operator==(const Entry&) const = default;
};

// The library's own part of a snapshot.
struct Checkpoint {
    Index index = 0;
    Term term = 0;
    Config config;
    std::vector<NodeId> nodes;  // that are to vote
    // The application's version in whose layout the state is written. A stored snapshot may lack it. The Store keeps it.
    std::optional<std::uint32_t> layout = {};
};

// What a replica must never forget.
struct Promise {
    Identity identity = 0;
    Term term = 0;
    Identity vote = 0;  // in that term
};

enum class Role : std::uint8_t { follower, candidate, leader };

// What a replica without a state brings to a founding.
struct Offer {
    bool named = false;  // somebody has made it the founder
    Bytes digest = {};   // of what its application holds; empty until a founding depends on that
    bool open = false;   // a state may be founded soon
    bool operator==(const Offer&) const = default;
};

// Heartbeat, request for votes, vote and acknowledgement in one. Everything in it is on the sender's disk.
struct Report {
    Role role = Role::follower;
    bool led = false;        // it knows a leader of this term
    bool caught_up = false;  // and has all that this leader has sent
    bool durable = false, damaged = false;
    std::uint32_t version = 0;
    Identity vote = 0;
    Index match = 0;  // its log is that of this term's leader up to here
    Term last_term = 0;
    Index last = 0;
    Index needs = 0;  // it is catching up: entries from here on should be kept
    Index checked = 0;
    std::uint32_t checksum = 0;  // of its state at `checked`
    Index applied = 0;
    std::uint64_t beat = 0;
    std::vector<NodeId> nodes = {};   // that are to vote, as far as it knows
    std::uint64_t generation = 0;     // of a recovered state only
    std::optional<Offer> offer = {};  // a replica without one would found a state without comparing
    bool operator==(const Report&) const = default;
};

// To the leader. A session belongs to one term, and its requests have consecutive numbers from `first` on.
struct Propose {
    std::uint64_t first = 0;
    std::vector<Entry> entries;
};

// From the leader.
struct Append {
    Index previous = 0;
    Term previous_term = 0;
    Index commit = 0;
    bool oldest = false;  // it has nothing before these
    std::vector<Entry> entries;
};

// An entry with the term 0 stands for the proposal of that session and request, which all have heard.
struct AppendHeard : Append {};

// To all, for a read: is this term still the present one?
struct Probe {
    std::uint64_t id = 0;
};

// It is, as far as the sender knows.
struct Echo {
    std::uint64_t id = 0;
    Index last = 0;  // of the leader's log; 0 from any other replica
};

// To the leader, from a replica that lacks entries.
struct Fetch {
    Index match = 0, last = 0;
    Term last_term = 0;
};

struct FetchSnapshot {
    Identity donor = 0;
    Index at_least = 0;
    Index index = 0;  // of the snapshot that is being received; 0 before its first piece
    std::uint64_t offset = 0;
};

struct Piece {
    Identity to = 0;
    Index index = 0;
    std::uint64_t offset = 0, size = 0;
    Bytes data;
};

// From a member that is no replica: while it stays, the replica on its node is the founder.
struct Found {};

using Body = std::variant<Report, Propose, Append, Fetch, FetchSnapshot, Piece, AppendHeard, Probe, Echo, Found>;

struct Message {
    Identity from = 0;
    std::uint64_t origin = 0;
    Term term = 0;
    Body body;
};

Bytes encode(const Message& message);
std::optional<Message> decode_message(ByteView bytes);

// get() checks every count and bound; false if anything is wrong.
void put(Writer& out, const Entry& entry);
bool get(Reader& in, Entry& entry);
void put(Writer& out, const Config& config);
bool get(Reader& in, Config& config);
void put(Writer& out, const Checkpoint& checkpoint);
bool get(Reader& in, Checkpoint& checkpoint);
void put(Writer& out, const std::vector<NodeId>& nodes);
bool get(Reader& in, std::vector<NodeId>& nodes);  // one to kVotersMax, ascending, without 0

template <class T>
Bytes encoded(const T& value) {
    Bytes bytes;
    Writer out(bytes);
    put(out, value);
    return bytes;
}

template <class T>
std::optional<T> decoded(ByteView bytes) {
    Reader in(bytes);
    T value;
    if (!get(in, value) || in.remaining() != 0) return std::nullopt;
    return value;
}

}  // namespace motet::rsm
