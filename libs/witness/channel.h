// The key of a witness, and the datagrams that are sealed with it.
//
// They are sealed as those of udps are, but each is a session of its own: a random salt goes into its key. So neither end
// keeps a counter that a restored machine could repeat. The messages themselves tell a recording.
//
//   0 envelope, with the key's tag as the incarnation   32 salt   48 ciphertext   then the tag of AES-GCM
#pragma once
#include <optional>
#include <string>

#include "libs/seal/seal.h"

namespace motet::witness {

inline constexpr std::size_t kDatagramMax = 256 + 2 * sizeof(NodeId) * kNodesMax;
inline constexpr std::size_t kKeyDigits = 64;

// What the keys of a cluster's witnesses are derived from. Nothing leads back to the cluster's key.
class KeySource {
public:
    static Result<KeySource> make(ByteView cluster_key);
    // In hexadecimal digits.
    Result<std::string> key_for(std::string_view id) const;

private:
    explicit KeySource(transport::sealed::Secret secret) : secret_(std::move(secret)) {}
    transport::sealed::Secret secret_;
};

class Channel {
public:
    enum class Way : std::uint8_t { request, answer };

    static Result<Channel> make(std::string_view key);
    // Tells which key a datagram claims; 0: it is none of ours.
    static std::uint64_t tag_of(ByteView datagram);
    std::uint64_t tag() const { return tag_; }

    // Empty if libcrypto fails.
    Bytes seal(Way way, ByteView message) const;
    std::optional<Bytes> open(Way way, ByteView datagram) const;

private:
    Channel(transport::sealed::Secret secret, std::uint64_t tag) : secret_(std::move(secret)), tag_(tag) {}
    transport::sealed::Secret secret_;
    std::uint64_t tag_;
};

// Neither 0 nor 1.
std::uint64_t random_number();
// 16 hexadecimal digits.
std::string in_digits(std::uint64_t number);
// Names a key, and does not give it away.
std::string fingerprint(std::string_view key);

// What a key is derived for. Clusters that were made from one image may have the same key and the same id.
inline std::string key_label(const std::string& cluster, const std::string& id) { return cluster + '/' + id; }

}  // namespace motet::witness
