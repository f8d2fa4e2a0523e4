#include "libs/witness/channel.h"

#include "libs/base/text.h"

namespace motet::witness {
namespace {

namespace sealed = transport::sealed;

constexpr sealed::Protocol kProtocol{.magic = "MTWI",
                                     .question = {},
                                     .answer = {},
                                     .classes = 2,
                                     .key_info = "motet-witness-1",
                                     .key_id_info = "motet-witness-key-id-1",
                                     .greeting_info = "motet-witness-greeting-1"};
constexpr std::size_t kSaltSize = 16, kFront = sealed::kEnvelopeSize + kSaltSize;
constexpr std::uint64_t kCounter = 1;

Result<sealed::Seal> seal_of(const sealed::Secret& secret, Channel::Way way, ByteView datagram) {
    return sealed::Seal::make(
        secret, {.link = static_cast<std::uint8_t>(way), .more = datagram.subspan(sealed::kEnvelopeSize, kSaltSize)});
}

}  // namespace

std::uint64_t random_number() {
    std::array<std::uint8_t, sizeof(std::uint64_t)> bytes{};
    sealed::fill_randomly(bytes);
    return Reader(bytes).u64() | 2;
}

std::string in_digits(std::uint64_t number) {
    std::string bytes;
    for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(number >> shift);
    return hex(bytes);
}

std::string fingerprint(std::string_view key) { return in_digits(sealed::hash_of(key)); }

Result<KeySource> KeySource::make(ByteView cluster_key) {
    Result<sealed::Secret> secret = sealed::Secret::make(kProtocol, cluster_key, "motet-witness-source-1");
    if (!secret) return secret.error();
    return KeySource(std::move(*secret));
}

Result<std::string> KeySource::key_for(std::string_view id) const {
    std::array<std::uint8_t, kKeyDigits / 2> key{};
    if (!secret_.derive(as_bytes("motet-witness-of-" + std::string(id)), key))
        return error("libcrypto derives no key from totem.cluster_name and quorum.witness.id; make them shorter");
    return hex(as_text(key));
}

Result<Channel> Channel::make(std::string_view key) {
    Result<sealed::Secret> secret = sealed::Secret::make(kProtocol, as_bytes(key), {});
    if (!secret) return secret.error();
    return Channel(std::move(*secret), sealed::hash_of(key) | 1);
}

std::uint64_t Channel::tag_of(ByteView datagram) {
    const std::optional<sealed::Envelope> envelope = sealed::decode(kProtocol, datagram);
    return envelope ? envelope->incarnation : 0;
}

Bytes Channel::seal(Way way, ByteView message) const {
    Bytes datagram(kFront + message.size() + sealed::kTagSize);
    const std::span<std::uint8_t> all = datagram;
    const auto envelope = all.first<sealed::kEnvelopeSize>();
    sealed::encode(kProtocol, {.incarnation = tag_, .counter = kCounter}, envelope);
    sealed::fill_randomly(all.subspan(sealed::kEnvelopeSize, kSaltSize));
    Result<sealed::Seal> seal = seal_of(secret_, way, datagram);
    if (!seal || !seal->close(envelope, kCounter, std::span(&message, 1), &all[kFront], all.last<sealed::kTagSize>()))
        datagram.clear();
    return datagram;
}

std::optional<Bytes> Channel::open(Way way, ByteView datagram) const {
    if (datagram.size() <= kFront + sealed::kTagSize || tag_of(datagram) != tag_) return std::nullopt;
    Result<sealed::Seal> seal = seal_of(secret_, way, datagram);
    Bytes message;
    if (!seal || !seal->open(datagram.first<sealed::kEnvelopeSize>(), kCounter, datagram.subspan(kFront), message))
        return std::nullopt;
    return message;
}

}  // namespace motet::witness
