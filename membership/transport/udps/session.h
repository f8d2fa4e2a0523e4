// The keys of one session of a node's process. What it sends is numbered in streams: one for frames, over whatever links they
// go, and one for the pings of each link. Every stream has keys of its own, and gets a new one after so many datagrams that
// AES-GCM stays far from its limits. Pure, but for libcrypto.
#pragma once
#include <array>
#include <cstdint>
#include <optional>
#include <span>

#include "libs/base/time.h"
#include "membership/transport/sealed/greeting.h"
#include "membership/transport/sealed/keyring.h"
#include "membership/transport/udps/wire.h"

namespace motet::transport::udps {

inline constexpr std::size_t kFrames = kLinksMax;  // the stream of frames; the others have their link's number
inline constexpr std::size_t kStreams = kLinksMax + 1;
inline constexpr unsigned kEpochBits = 26;  // datagrams under one key, as a power of two

struct Session {
    NodeId node = 0;
    std::uint64_t incarnation = 0;  // 0: none known
    sealed::Nonce salt{};           // made by chance: a session is unique even if its number is not
    bool operator==(const Session&) const = default;
};

// This session's own datagrams.
class Sealer {
public:
    // `sent`: datagrams of each stream so far.
    Sealer(const sealed::Keyring& keys, const Session& session, std::uint64_t sent = 0) : keys_(keys), session_(session) {
        for (Stream& stream : streams_) stream.counter = sent;
    }
    // Writes a whole datagram: sealed::kOverhead more bytes than `plain` has. False if libcrypto fails: nothing may be sent
    // then.
    bool seal(std::size_t stream, sealed::Class kind, NodeId to, std::span<const ByteView> plain,
              std::span<std::uint8_t> out);
    void forget(unsigned slot) {
        for (Stream& stream : streams_) stream.keys[slot].reset();
    }
    const Session& session() const { return session_; }

private:
    struct Epoch {
        std::uint64_t number;
        sealed::Seal seal;
    };
    struct Stream {
        std::uint64_t counter = 0;  // never starts again within a session
        std::array<std::optional<Epoch>, sealed::Keyring::kSlots> keys;
    };
    const sealed::Keyring& keys_;
    const Session session_;
    std::array<Stream, kStreams> streams_;
};

// What another node's present session has sent.
class Opener {
public:
    enum class Refused : std::uint8_t { none, replayed, unknown_key, forged };

    explicit Opener(const sealed::Keyring& keys) : keys_(keys) {}
    // True: it is another session than before, and everything of that one is forgotten.
    bool learn(const Session& session);
    const Session& session() const { return session_; }
    // In place. Nothing changes before the datagram has proved authentic. `why` is set if nothing comes back.
    std::optional<ByteView> open(std::size_t stream, const sealed::Envelope& envelope, std::span<std::uint8_t> datagram,
                                 Instant now, Refused& why);
    void forget(unsigned slot) {
        for (Stream& stream : streams_) stream.keys[slot] = {};
    }

private:
    // To derive a key costs some microseconds, and a counter far ahead may be a lie: so many in so long a time.
    static constexpr unsigned kDerivations = 2 * kStreams;
    static constexpr Duration kDeriveEvery = milliseconds(10);
    struct Epoch {
        std::uint64_t number;
        sealed::Seal seal;
    };
    struct Stream {
        sealed::ReplayWindow window;
        std::array<std::array<std::optional<Epoch>, 2>, sealed::Keyring::kSlots> keys;  // of even and of odd epochs
    };
    const sealed::Keyring& keys_;
    Session session_;
    std::array<Stream, kStreams> streams_;
    bool may_derive(Instant now);
    Instant deriving_since_{};
    unsigned derivations_ = 0;
};

}  // namespace motet::transport::udps
