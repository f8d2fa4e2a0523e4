// A query between two nodes and of its answer: 92 bytes, big-endian. The answer proves, with the
// requester's own fresh nonce, which life of the peer speaks and, over RDMA, which queue pair is its own.
#pragma once
#include <array>
#include <cstdint>
#include <optional>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/seal/seal.h"

namespace motet::transport::sealed {

inline constexpr std::size_t kGreetingSize = 92;
using Nonce = std::array<std::uint8_t, 16>;

struct Greeting {
    bool answer = false;
    bool plaintext = false;
    std::uint64_t cluster = 0;       // hash_of() the cluster's name
    NodeId from = 0;
    std::uint64_t incarnation = 0;   // of `from`
    Nonce nonce{};                   // of the request; the answer repeats it
    Nonce salt{};                    // goes into the keys of this session
    // Of an authenticated answer to a nonce that wants it: the last counter of the sender's frames. It takes the place of
    // `cluster`, on which the key depends anyway.
    std::optional<std::uint64_t> position = std::nullopt;

    bool is_of(std::uint64_t cluster_hash) const { return position || cluster == cluster_hash; }
};

// For a question. Its first four bytes ask for an answer with a position.
Nonce fresh_nonce();
bool wants_position(const Nonce& nonce);

// What the authentication covers besides the greeting: whom it is for, over which link, and in an answer the queue pair.
struct Context {
    NodeId to = 0;
    std::uint8_t link = 0;
    std::uint32_t queue_pair = 0;    // 0 in a request
};

// `secret` null: plaintext, no authentication. Nothing: the library failed.
std::optional<std::array<std::uint8_t, kGreetingSize>> encode(const Protocol& protocol, const Greeting& greeting, const Context& context, const Secret* secret);
// The connection manager may pad: what is behind the 92 bytes is ignored. Nothing: not a greeting, or not authentic under this secret, or
// plaintext where a secret is wanted, or the reverse.
std::optional<Greeting> decode(const Protocol& protocol, ByteView data, const Context& context, const Secret* secret);

}  // namespace motet::transport::sealed
