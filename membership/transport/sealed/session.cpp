#include "membership/transport/sealed/session.h"

#include <algorithm>
#include <utility>

namespace motet::transport::sealed {
namespace {

constexpr std::uint64_t kCounterMax = std::uint64_t{1} << 63;  // no sender gets there, and no sum from there wraps

std::optional<Epoch> derive(const Secret& secret, const Session& session, std::size_t stream, std::uint64_t epoch) {
    Bytes more(session.salt.begin(), session.salt.end());
    Writer(more).u64(big_endian(epoch));
    const Sender sender{
        .node = session.node, .incarnation = session.incarnation, .link = static_cast<std::uint8_t>(stream), .more = more};
    Result<Seal> made = Seal::make(secret, sender);
    if (!made) return std::nullopt;
    return Epoch{epoch, session.salt, std::move(*made)};
}

// What the incarnation of a successor counts from.
std::uint64_t first_successor(const Session& session) {
    return (session.process != 0 ? session.process : session.incarnation) + 1;
}

}  // namespace

Nonce fresh_salt(std::uint64_t news) {
    Nonce salt;
    fill_randomly(salt);
    for (std::size_t i = 0; i < sizeof news; ++i) salt[i] ^= static_cast<std::uint8_t>(news >> 8 * i);
    return salt;
}

Session successor(const Session& session, std::uint32_t step) {
    Session next = session;
    next.incarnation = first_successor(session) + step;
    store_at(std::span(next.salt), 0, big_endian(step));
    store_at(std::span(next.salt), sizeof step, big_endian(hash_of(as_text(session.salt))));
    return next;
}

void Lifetime::begin(const Session& session, Instant now) {
    end_ = now + kShortest + (kLongest - kShortest) * session.salt[3] / UINT8_MAX;
}

bool Lifetime::on_wall_clock(Instant now, Duration wall) {
    const Duration ahead = wall - (now - Instant{});
    const Duration before = std::exchange(ahead_, ahead).value_or(ahead);
    if (std::max(ahead - before, before - ahead) < kJump) return false;
    end_ = now;
    return true;
}

Session Lifetime::next(const Session& session, Instant now) {
    const Nonce chance = fresh_salt(static_cast<std::uint64_t>(now.ns + ahead_.value_or(Duration{}).ns));
    std::uint32_t step = Reader(chance, kSwapBigEndian).u32();
    if (first_successor(session) + step == session.incarnation) ++step;  // receivers would not see the change
    const Session next = successor(session, step);
    begin(next, now);
    return next;
}

Sealer::Sealer(const Keyring& keys, const Session& session, std::uint64_t sent, std::uint64_t epoch_bytes)
    : keys_(keys), session_(session), epoch_bytes_(epoch_bytes) {
    for (Stream& stream : streams_) stream.counter = sent;
}

bool Sealer::seal(std::size_t stream, Class kind, NodeId to, std::span<const ByteView> plain, std::span<std::uint8_t> out,
                  bool follows) {
    constexpr std::uint64_t kWithinEpoch = (std::uint64_t{1} << kEpochBits) - 1;
    Stream& s = streams_[stream];
    // An epoch that has had its bytes ends early. Receivers need not know why: the counter names the key.
    if (s.bytes >= epoch_bytes_ && !follows) s.counter |= kWithinEpoch;
    const std::uint64_t counter = ++s.counter;
    s.bytes = ((counter & kWithinEpoch) == 0 ? 0 : s.bytes) + out.size();

    const Secret& secret = *keys_.at(keys_.sending());
    const std::uint64_t epoch = counter >> kEpochBits;
    std::optional<Epoch>& key = s.keys[keys_.sending()];
    if (!key || key->number != epoch) key = derive(secret, session_, stream, epoch);
    if (!key) return false;
    const auto envelope = out.first<kEnvelopeSize>();
    encode(secret.protocol(),
           {.kind = kind,
            .key_id = secret.id(),
            .from = session_.node,
            .to = to,
            .incarnation = session_.incarnation,
            .counter = counter},
           envelope);
    return key->seal.close(envelope, counter, plain, out.data() + kEnvelopeSize, out.last<kTagSize>());
}

void Sealer::forget(unsigned slot) {
    for (Stream& stream : streams_) stream.keys[slot].reset();
}

void Sealer::renew(const Session& session) {
    session_ = session;
    for (unsigned slot = 0; slot < Keyring::kSlots; ++slot) forget(slot);
}

void Sealer::skip(std::size_t stream, std::uint64_t counter) {
    streams_[stream].counter = std::max(streams_[stream].counter, counter);
}

bool Opener::learn(const Session& session) {
    if (session == session_ || session == ended_) return false;
    session_ = session;
    ended_ = {};
    ended_until_.reset();
    streams_ = {};
    return true;
}

void Opener::on_time(Instant now) {
    if (!ended_until_) return;
    if (now >= *ended_until_)
        ended_until_.reset();
    else
        ended_until_ = std::min(*ended_until_, now + kOverlap);
}

void Opener::refuse_up_to(std::size_t stream, std::uint64_t counter) {
    Stream& s = streams_[stream];
    s.floor = std::max(s.floor, counter);
    s.highest = std::max(s.highest, counter);
}

void Opener::forget(unsigned slot) {
    for (Stream& stream : streams_) stream.keys[slot] = {};
}

std::optional<ByteView> Opener::open(std::size_t stream, const Envelope& envelope, std::span<std::uint8_t> datagram,
                                     Refused& why) {
    const std::uint64_t number = envelope.incarnation;
    why = Refused::unknown_session;
    if (session_.incarnation == 0 || number == 0) return std::nullopt;
    if (number == session_.incarnation) return open_under(session_, stream, envelope, datagram, why);
    if (ended_until_ && number == ended_.incarnation) return open_under(ended_, stream, envelope, datagram, why);
    const std::uint64_t step = number - first_successor(session_);
    if (step > UINT32_MAX) return std::nullopt;
    const Session next = successor(session_, static_cast<std::uint32_t>(step));
    const auto payload = open_under(next, stream, envelope, datagram, why);
    if (!payload) {
        why = Refused::unknown_session;  // it may be any other one: only a handshake tells
        return std::nullopt;
    }
    ended_ = std::exchange(session_, next);
    ended_until_ = kNever;
    return payload;
}

std::optional<ByteView> Opener::open_under(const Session& session, std::size_t stream, const Envelope& envelope,
                                           std::span<std::uint8_t> datagram, Refused& why) {
    Stream& s = streams_[stream];
    ReplayWindow& window =
        s.windows[windows_ == Windows::one ? 0 : static_cast<std::size_t>(envelope.kind) % s.windows.size()];
    if (envelope.counter <= s.floor || window.seen(envelope.counter)) {
        why = Refused::replayed;
        return std::nullopt;
    }
    why = Refused::unknown_key;
    const std::uint64_t epoch = envelope.counter >> kEpochBits;
    // Two keys may have one id: then each is tried, the second on a copy, because the first attempt has spoilt the bytes.
    unsigned candidates = 0;
    for (unsigned slot = 0; slot < Keyring::kSlots; ++slot)
        if (keys_->at(slot) != nullptr && keys_->at(slot)->id() == envelope.key_id) ++candidates;
    Bytes copy;
    if (candidates > 1) copy.assign(datagram.begin(), datagram.end());
    for (unsigned slot = 0; slot < Keyring::kSlots; ++slot) {
        const Secret* const secret = keys_->at(slot);
        if (secret == nullptr || secret->id() != envelope.key_id) continue;
        if (why == Refused::forged) std::copy(copy.begin(), copy.end(), datagram.begin());
        why = Refused::forged;
        std::optional<Epoch>& known = s.keys[slot][epoch % 2];
        std::optional<Epoch> fresh;
        if (!known || known->number != epoch || known->salt != session.salt) {
            fresh = derive(*secret, session, stream, epoch);
            if (!fresh) continue;
        }
        Seal& seal = (fresh ? fresh : known)->seal;
        const auto payload = seal.open(datagram.first<kEnvelopeSize>(), envelope.counter, datagram.subspan(kEnvelopeSize));
        if (!payload) continue;
        if (fresh) known = std::move(fresh);
        window.mark(envelope.counter);
        s.highest = std::max(s.highest, envelope.counter);
        why = Refused::none;
        return payload;
    }
    return std::nullopt;
}

std::uint64_t salt_mark(const Session& session) { return Reader(session.salt, kSwapBigEndian).u64(); }

std::array<std::uint8_t, Receipt::kSize> encode(const Receipt& receipt) {
    std::array<std::uint8_t, Receipt::kSize> out{};
    store_at(std::span(out), 0, big_endian(receipt.incarnation));
    store_at(std::span(out), 8, big_endian(receipt.frames));
    store_at(std::span(out), 16, big_endian(receipt.pings));
    store_at(std::span(out), 24, big_endian(receipt.salt));
    return out;
}

std::optional<Receipt> decode_receipt(ByteView bytes) {
    Reader in(bytes, kSwapBigEndian);
    const Receipt receipt{.incarnation = in.u64(), .frames = in.u64(), .pings = in.u64(), .salt = in.u64()};
    if (!in.ok() || std::max({receipt.incarnation, receipt.frames, receipt.pings}) >= kCounterMax) return std::nullopt;
    return receipt;
}

}  // namespace motet::transport::sealed
