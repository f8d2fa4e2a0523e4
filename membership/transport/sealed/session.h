// The keys of one session of a node's process. What it sends is numbered in streams. Every stream has keys of its own, and
// gets a new one after so many datagrams or bytes that AES-GCM stays far from its limits. Pure, but for libcrypto.
#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "libs/base/time.h"
#include "membership/transport/sealed/greeting.h"
#include "membership/transport/sealed/keyring.h"

namespace motet::transport::sealed {

inline constexpr std::size_t kStreams = 9;
inline constexpr unsigned kEpochBits = 26;                            // datagrams under one key, as a power of two
inline constexpr std::uint64_t kEpochBytes = std::uint64_t{1} << 36;  // and their bytes

struct Session {
    NodeId node = 0;
    std::uint64_t incarnation = 0;  // 0: none known
    Nonce salt{};                   // made by chance: a session is unique even if its number is not
    // Over RDMA, the number of the process. Greetings name it, and the incarnations of its sessions count from it.
    std::uint64_t process = 0;
    bool operator==(const Session&) const = default;
};

// A restored machine may have the state of its generator restored too: `news` is something that it did not know before.
Nonce fresh_salt(std::uint64_t news);

// The session that follows one that has ended. `step` is chance, and can be read from the new incarnation: so a receiver
// follows without a handshake and loses nothing. Each salt depends on all steps before it, so two runs from one snapshot
// that have once taken different steps never share a key again.
Session successor(const Session& session, std::uint32_t step);

// When a session ends. Machines that are restored together agree on counters that they have used already, and no peer can
// tell: only time limits how long they repeat them.
class Lifetime {
public:
    // Between the two by chance, so that the nodes do not all derive new keys at once.
    static constexpr Duration kShortest = seconds(30), kLongest = seconds(50);
    static constexpr Duration kJump = seconds(1);

    void begin(const Session& session, Instant now);
    // True: the wall clock has been set, as it is after a restore, and that has ended the session.
    bool on_wall_clock(Instant now, Duration wall);
    // kNever before begin().
    Instant end() const { return end_; }
    // The successor, whose time begins now.
    Session next(const Session& session, Instant now);

private:
    Instant end_ = kNever;
    std::optional<Duration> ahead_;  // the wall clock, of the other one
};

struct Epoch {
    std::uint64_t number;
    Nonce salt;  // of its session
    Seal seal;
};

// This node's own datagrams.
class Sealer {
public:
    // `sent`: datagrams of each stream so far.
    Sealer(const Keyring& keys, const Session& session, std::uint64_t sent = 0, std::uint64_t epoch_bytes = kEpochBytes);
    // Writes a whole datagram: kOverhead more bytes than `plain` has. False if libcrypto fails: nothing may be sent then.
    // `follows`: its counter must be the next after that of the one before.
    bool seal(std::size_t stream, Class kind, NodeId to, std::span<const ByteView> plain, std::span<std::uint8_t> out,
              bool follows = false);
    void forget(unsigned slot);
    const Session& session() const { return session_; }
    std::uint64_t counter(std::size_t stream) const { return streams_[stream].counter; }

    // New keys for all streams; the counters go on.
    void renew(const Session& session);
    // The next counter of the stream is beyond this one.
    void skip(std::size_t stream, std::uint64_t counter);

private:
    struct Stream {
        std::uint64_t counter = 0;  // never goes back
        std::uint64_t bytes = 0;    // of the counter's epoch
        std::array<std::optional<Epoch>, Keyring::kSlots> keys;
    };
    const Keyring& keys_;
    Session session_;
    const std::uint64_t epoch_bytes_;
    std::array<Stream, kStreams> streams_;
};

// What another node's present session has sent. A datagram that is not authentic costs at most one derivation and one
// decryption for each key of the cluster, and leaves no trace: there is no budget that it could use up.
class Opener {
public:
    enum class Refused : std::uint8_t { none, unknown_session, replayed, unknown_key, forged };
    enum class Windows : std::uint8_t { one, by_class };  // of a stream; by_class: one class may overtake another by far
    static constexpr Duration kOverlap = milliseconds(500);

    explicit Opener(const Keyring& keys, Windows windows = Windows::one) : keys_(&keys), windows_(windows) {}
    // True: it is another session than before, and everything of that one is forgotten. The one that has just ended is not
    // taken again: an answer that was held back would open the windows for what has come since.
    bool learn(const Session& session);
    // Datagrams overtake each other, so a session that has ended is still opened for kOverlap from the next call.
    void on_time(Instant now);
    // What was sent up to this counter is too old, whether it has come or not.
    void refuse_up_to(std::size_t stream, std::uint64_t counter);
    const Session& session() const { return session_; }
    std::uint64_t highest(std::size_t stream) const { return streams_[stream].highest; }
    // In place. Nothing changes before the datagram has proved authentic. `why` is set if nothing comes back.
    // One of the successor makes that the present session. Counters go on in it, and so do the windows.
    std::optional<ByteView> open(std::size_t stream, const Envelope& envelope, std::span<std::uint8_t> datagram,
                                 Refused& why);
    void forget(unsigned slot);

private:
    struct Stream {
        std::array<ReplayWindow, 3> windows;
        std::uint64_t floor = 0, highest = 0;
        std::array<std::array<std::optional<Epoch>, 2>, Keyring::kSlots> keys;  // of even and of odd epochs
    };
    std::optional<ByteView> open_under(const Session& session, std::size_t stream, const Envelope& envelope,
                                       std::span<std::uint8_t> datagram, Refused& why);

    const Keyring* keys_;
    Windows windows_;
    Session session_, ended_;
    std::optional<Instant> ended_until_;  // nothing: it is opened no more
    std::array<Stream, kStreams> streams_;
};

// What a peer has had from this node, as it says in its pings. More than was sent: this node's memory has been put back.
struct Receipt {
    static constexpr std::size_t kSize = 32;
    std::uint64_t incarnation = 0;        // the highest that it has known
    std::uint64_t frames = 0, pings = 0;  // the highest counters under that one
    // salt_mark() of that session. Over RDMA, where counters are those of a process, a neighbour only needs it not to be 0.
    std::uint64_t salt = 0;
};
std::uint64_t salt_mark(const Session& session);
std::array<std::uint8_t, Receipt::kSize> encode(const Receipt& receipt);
std::optional<Receipt> decode_receipt(ByteView bytes);

}  // namespace motet::transport::sealed
