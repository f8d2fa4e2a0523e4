// Frames on their way from one member to the next. Those of several senders share a packet.
//
// Like a heartbeat, a carrier is a hold cancel of a ring that cannot exist. Behind that: whether a token follows it, the
// number of that token, and each frame behind its length.
#pragma once
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/wire/header.h"
#include "libs/wire/mcast.h"

namespace motet::totem {

struct Carrier {
    static constexpr std::size_t kFront = wire::kHeaderSize + wire::kRingIdSize + 1 + sizeof(std::uint32_t);
    static constexpr std::size_t kLengthSize = sizeof(std::uint16_t);
    // Every frame leaves room for a second header, which recovery needs. So it takes no further packet in a carrier.
    static_assert(kFront + kLengthSize <= wire::kMcastHeaderSize);

    NodeId sender = 0;
    std::optional<std::uint32_t> token_seq;  // of the token that comes right behind it
    std::vector<ByteView> frames;
};

// Nothing: it is another frame, or its lengths do not fit each other.
std::optional<Carrier> decode_carrier(ByteView frame);

// The carrier that is being filled.
class CarrierWriter {
public:
    bool empty() const { return bytes_.size() == Carrier::kFront; }
    // The longest frame that leaves it no longer than that.
    std::size_t room(std::size_t most) const { return most - std::min(most, bytes_.size() + Carrier::kLengthSize); }
    void add(ByteView frame);
    // Valid until the next call.
    ByteView finish(NodeId sender, std::optional<std::uint32_t> token_seq);
    void clear() { bytes_.resize(Carrier::kFront); }

private:
    Bytes bytes_ = Bytes(Carrier::kFront), front_;
};

}  // namespace motet::totem
