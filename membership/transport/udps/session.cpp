#include "membership/transport/udps/session.h"

#include <utility>

namespace motet::transport::udps {
namespace {

Result<sealed::Seal> make_seal(const sealed::Secret& secret, const Session& session, std::size_t stream, std::uint64_t epoch) {
    Bytes more(session.salt.begin(), session.salt.end());
    for (int shift = 56; shift >= 0; shift -= 8) more.push_back(static_cast<std::uint8_t>(epoch >> shift));
    return sealed::Seal::make(
        secret,
        {.node = session.node, .incarnation = session.incarnation, .link = static_cast<std::uint8_t>(stream), .more = more});
}

}  // namespace

bool Sealer::seal(std::size_t stream, sealed::Class kind, NodeId to, std::span<const ByteView> plain,
                  std::span<std::uint8_t> out) {
    Stream& s = streams_[stream];
    const unsigned slot = keys_.sending();
    const std::uint64_t counter = ++s.counter, epoch = counter >> kEpochBits;
    std::optional<Epoch>& key = s.keys[slot];
    if (!key || key->number != epoch) {
        Result<sealed::Seal> made = make_seal(*keys_.at(slot), session_, stream, epoch);
        if (!made) return false;
        key = Epoch{epoch, std::move(*made)};
    }
    const auto envelope = out.first<sealed::kEnvelopeSize>();
    sealed::encode(kProtocol,
                   {.kind = kind,
                    .key_id = keys_.at(slot)->id(),
                    .from = session_.node,
                    .to = to,
                    .incarnation = session_.incarnation,
                    .counter = counter},
                   envelope);
    return key->seal.close(envelope, counter, plain, out.data() + sealed::kEnvelopeSize, out.last<sealed::kTagSize>());
}

bool Opener::learn(const Session& session) {
    if (session == session_) return false;
    session_ = session;
    streams_ = {};
    derivations_ = 0;
    return true;
}

bool Opener::may_derive(Instant now) {
    if (now - deriving_since_ >= kDeriveEvery) {
        deriving_since_ = now;
        derivations_ = 0;
    }
    return derivations_++ < kDerivations;
}

std::optional<ByteView> Opener::open(std::size_t stream, const sealed::Envelope& envelope, std::span<std::uint8_t> datagram,
                                     Instant now, Refused& why) {
    Stream& s = streams_[stream];
    if (s.window.seen(envelope.counter)) {
        why = Refused::replayed;
        return std::nullopt;
    }
    why = Refused::unknown_key;
    const std::uint64_t epoch = envelope.counter >> kEpochBits;
    // Two keys may have one id: then each is tried, the second on a copy, because the first attempt has spoilt the bytes.
    unsigned candidates = 0;
    for (unsigned slot = 0; slot < sealed::Keyring::kSlots; ++slot)
        candidates += keys_.at(slot) != nullptr && keys_.at(slot)->id() == envelope.key_id;
    Bytes copy;
    if (candidates > 1) copy.assign(datagram.begin(), datagram.end());
    for (unsigned slot = 0; slot < sealed::Keyring::kSlots; ++slot) {
        const sealed::Secret* const secret = keys_.at(slot);
        if (secret == nullptr || secret->id() != envelope.key_id) continue;
        if (why == Refused::forged) std::copy(copy.begin(), copy.end(), datagram.begin());
        why = Refused::forged;
        std::optional<Epoch>& known = s.keys[slot][epoch % 2];
        std::optional<Epoch> fresh;
        if (!known || known->number != epoch) {
            if (!may_derive(now)) continue;
            Result<sealed::Seal> made = make_seal(*secret, session_, stream, epoch);
            if (!made) continue;
            fresh = Epoch{epoch, std::move(*made)};
        }
        const auto payload = (fresh ? fresh : known)
                                 ->seal.open(datagram.first<sealed::kEnvelopeSize>(), envelope.counter,
                                             datagram.subspan(sealed::kEnvelopeSize));
        if (!payload) continue;
        if (fresh) known = std::move(fresh);
        s.window.mark(envelope.counter);
        why = Refused::none;
        return payload;
    }
    return std::nullopt;
}

}  // namespace motet::transport::udps
