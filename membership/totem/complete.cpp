// Whose messages of the old ring are all here. A ring can come to nothing for one node just before that node enters it,
// while others have entered it. Behind a hole they have delivered the messages of all members that went there together. The
// node owes the same messages to its clients, and so does everybody who then goes on with it from the old ring. So it tells
// them whose messages it has, in the next ring's order: all have heard that before they enter. The others answer with lists
// of their own.
#include <algorithm>

#include "membership/totem/core.h"

namespace motet::totem {
namespace {

// The list travels like a message of a ring that cannot exist. A node that does not know these lists drops them like
// messages of another old ring.
constexpr std::uint64_t kMark = std::uint64_t{1} << 63;
RingId list_of(RingId old) { return {old.rep, old.seq | kMark}; }

constexpr std::size_t kBits = 8;

}  // namespace

bool Core::carries_list(const Frame& carrier, ByteView& bits) const {
    const auto list = wire::decode_mcast(carrier.body());
    if (!list || list->encapsulated() || list->ring != list_of(old_ring_)) return false;
    bits = list->body;
    return true;
}

// The same nodes for all who come from the old ring and finish this recovery. Corosync tells no list, and behind a
// hole it hears only those who come along: then nobody hears others.
NodeSet Core::complete_now() const {
    NodeSet along, told, nodes;
    for (const NodeId node : trans_) along.add(node);
    nodes = along;
    for (std::uint32_t seq = ring_start_ + 1; wire::seq_lte(seq, my_aru_) && recovery_.covers(seq); ++seq) {
        const Frame* carrier = recovery_.find(seq);
        if (carrier == nullptr) continue;
        ByteView bits;
        if (!carries_list(*carrier, bits)) continue;
        told.add(carrier->from);
        for (std::size_t i = 0; i < std::min(memb_.size(), bits.size() * kBits); ++i) {
            if ((bits[i / kBits] >> (i % kBits) & 1) != 0) nodes.add(memb_[i]);
        }
    }
    return told.contains_all(along) ? nodes : along;
}

// This node has everything that was sent again in the ring that it leaves: then all others may have it too, and may
// already have entered that ring.
void Core::remember_complete() {
    if (rf_count_ < 2 || !wire::seq_lte(install_seq_, my_aru_)) return;
    for (const NodeId node : complete_now()) complete_.add(node);
}

// It matters only where a message of somebody who does not come along stands behind a hole.
bool Core::owes_more() const {
    bool hole = false;
    for (std::uint32_t seq = high_delivered_ + 1; regular_.covers(seq) && wire::seq_lte(seq, o_high_); ++seq) {
        const Frame* frame = regular_.find(seq);
        hole = hole || frame == nullptr;
        if (hole && frame != nullptr && complete_.contains(frame->from) && !contains(trans_, frame->from)) return true;
    }
    return false;
}

// A bit for each member of the old ring, in its order.
Bytes Core::complete_list() const {
    Bytes bits((memb_.size() + kBits - 1) / kBits);
    for (std::size_t i = 0; i < memb_.size(); ++i) {
        if (complete_.contains(memb_[i])) bits[i / kBits] |= static_cast<std::uint8_t>(1U << (i % kBits));
    }
    wire::Mcast list;
    list.header.nodeid = list.system_from = config_.self;
    list.ring = list_of(old_ring_);
    list.body = bits;
    Bytes frame;
    wire::encode_mcast(list, frame);
    return frame;
}

}  // namespace motet::totem
