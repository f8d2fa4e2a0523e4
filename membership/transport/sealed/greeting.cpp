#include "membership/transport/sealed/greeting.h"

namespace motet::transport::sealed {
namespace {

constexpr std::size_t kAuthenticatedSize = 60, kMacSize = 32;
constexpr std::uint8_t kVersion = 1, kWithPosition = 2;
constexpr std::string_view kPositionWanted = "POS2";
constexpr std::uint16_t kPlaintext = 1;

bool mac_of(ByteView front, const Context& context, const Secret& secret, std::span<std::uint8_t, kMacSize> out) {
    Bytes message(front.begin(), front.end());
    Writer w(message);
    w.u32(big_endian(context.to));
    w.u8(context.link);
    w.u32(big_endian(context.queue_pair));
    return secret.authenticate(message, out);
}

}  // namespace

Nonce fresh_nonce() {
    Nonce nonce;
    fill_randomly(nonce);
    std::copy(kPositionWanted.begin(), kPositionWanted.end(), nonce.begin());
    return nonce;
}

bool wants_position(const Nonce& nonce) { return as_text(nonce).starts_with(kPositionWanted); }

std::optional<std::array<std::uint8_t, kGreetingSize>> encode(const Protocol& protocol, const Greeting& g, const Context& context, const Secret* secret) {
    Bytes bytes;
    Writer w(bytes);
    w.bytes(as_bytes(g.answer ? protocol.answer : protocol.question));
    w.u8(g.position ? kWithPosition : kVersion);
    w.u8(secret == nullptr ? 0 : secret->id());
    w.u16(big_endian(secret == nullptr ? kPlaintext : std::uint16_t{0}));
    w.u64(big_endian(g.position.value_or(g.cluster)));
    w.u32(big_endian(g.from));
    w.u64(big_endian(g.incarnation));
    w.bytes(g.nonce);
    w.bytes(g.salt);
    w.zeros(kGreetingSize - bytes.size());
    std::array<std::uint8_t, kGreetingSize> out;
    std::copy(bytes.begin(), bytes.end(), out.begin());
    if (secret != nullptr && !mac_of(ByteView(out).first(kAuthenticatedSize), context, *secret, std::span(out).last<kMacSize>())) return std::nullopt;
    return out;
}

std::optional<Greeting> decode(const Protocol& protocol, ByteView data, const Context& context, const Secret* secret) {
    if (data.size() < kGreetingSize) return std::nullopt;
    Reader in(data, kSwapBigEndian);
    const std::string_view magic = as_text(in.bytes(4));
    Greeting g;
    g.answer = magic == protocol.answer;
    const std::uint8_t version = in.u8();
    const std::uint8_t key_id = in.u8();
    const std::uint16_t flags = in.u16();
    g.plaintext = flags == kPlaintext;
    if (version == kWithPosition && g.answer && secret != nullptr) g.position = in.u64();
    else g.cluster = in.u64();
    g.from = in.u32();
    g.incarnation = in.u64();
    const ByteView nonce = in.bytes(g.nonce.size());
    std::copy(nonce.begin(), nonce.end(), g.nonce.begin());
    const ByteView salt = in.bytes(g.salt.size());
    std::copy(salt.begin(), salt.end(), g.salt.begin());
    if ((!g.answer && magic != protocol.question) || (version != kVersion && !g.position) || (flags & ~kPlaintext) != 0 || g.from == 0) return std::nullopt;
    if (g.plaintext != (secret == nullptr) || key_id != (secret == nullptr ? 0 : secret->id())) return std::nullopt;
    if (secret != nullptr) {
        std::array<std::uint8_t, kMacSize> mac;
        if (!mac_of(data.first(kAuthenticatedSize), context, *secret, mac)) return std::nullopt;
        if (!equal_in_constant_time(mac, data.subspan(kAuthenticatedSize, kMacSize))) return std::nullopt;
    }
    return g;
}

}  // namespace motet::transport::sealed
