// What the Totem core can ask for. The core calls these while it handles one event, in the order in which
// they must take effect; an implementation only records or sends and never calls back into the core.
#pragma once
#include <cstdint>
#include <span>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/wire/token.h"

namespace motet::totem {

// What the layer above concludes from a delivered message.
enum class Verdict : std::uint8_t {
    none,
    synchronised,           // the services have synchronised: the normal queue is sent again
    synchronised_restart,   // the same, and every member is Motet: messages that the ring change cut are restarted by
                            // their senders, and half-assembled ones are dropped by all
};

// Whose an own message is and where it stands with its owner; both mean nothing here.
struct Tag {
    std::uint16_t owner = 0;        // 0: nobody wants to know
    std::uint64_t position = 0;
};

class Output {
public:
    virtual ~Output() = default;

    // One copy of a frame to every configured node except this one.
    virtual void multicast(ByteView frame) = 0;
    // The same for a frame that concerns only the members of the ring. The list ascends.
    virtual void multicast_to(std::span<const NodeId> /*members*/, ByteView frame) { multicast(frame); }
    // A token, commit token or carrier to one node. `to` may be this node.
    virtual void unicast(NodeId to, ByteView frame) = 0;
    // A copy of a multicast (join, merge detect, hold cancel) for this node itself: it must come back through
    // Totem::on_frame after the present call has returned, in sending order.
    virtual void loop_back(ByteView frame) = 0;

    // One complete message, group prefix included, in its place of the total order. Valid during the call.
    // `foreign_order`: the sender's byte order is not ours; Totem has swapped nothing inside the message.
    // The answer takes effect behind this very message, at the same place of the order on every member.
    virtual Verdict deliver(NodeId from, ByteView message, bool foreign_order) = 0;
    // The last byte of the own message with this tag gets its number now: from here on other nodes may have it. Before the
    // frame is given to multicast(). Of several messages of one owner in a frame only the last is told.
    virtual void numbered(Tag) {}
    // The next deliver() is of the own message with this tag.
    virtual void own_next(Tag) {}
    // Members of the old ring that come along into the new one, and those that do not.
    virtual void transitional(RingId ring, std::span<const NodeId> members, std::span<const NodeId> left) = 0;
    // The new ring with its members in ring order, and those that were not in the old one (or came back).
    virtual void regular(RingId ring, std::span<const NodeId> members, std::span<const NodeId> joined) = 0;

    // Stores the ring sequence durably before the call returns. False: it could not be stored, which is fatal
    // for this node (uniqueness of ring ids depends on it); the core goes to no new ring and asks again later.
    virtual bool store_ring_sequence(std::uint64_t seq) = 0;
    // After such a refusal: the disk will have it in a moment, so the node stays and takes the next copy of the commit token.
    virtual bool store_is_pending() { return false; }
    // The sequence of a ring that this node makes.
    virtual std::uint64_t choose_ring_sequence(std::uint64_t least) { return least; }

    // The token of an operational ring is here, and leaves with the `lease` that it has afterwards. All members have the frames up to `stable`.
    virtual void token_visits(wire::Token&, std::uint32_t /*stable*/) {}

    // Asked with a verdict: whether all members pass carriers on.
    virtual bool all_members_relay() { return false; }

    // That node has said that it stops.
    virtual void peer_leaves(NodeId) {}

    // Questions to whoever knows the links (membership/detector). With these answers the protocol is Corosync's.
    // Whether a node outside the ring is to be heard.
    virtual bool may_merge(NodeId) { return true; }
    // The synchronisation cannot begin until leases of nodes outside the ring have ended, and a merge with this node may help.
    virtual bool may_interrupt_sync(NodeId /*non_member*/) { return false; }
    // Those of these nodes that do not belong in one ring with this one.
    virtual std::vector<NodeId> outside(std::span<const NodeId>) { return {}; }
    // Whether to take over that one member has given up another.
    virtual bool believes(NodeId /*sender*/, NodeId /*given_up*/) { return true; }
    // Whether that node is known to run, and to reach this one.
    virtual bool answers(NodeId) { return false; }
    // Those of these nodes that are worth one more `consensus` although they do not answer.
    virtual std::vector<NodeId> still_needed(std::span<const NodeId>) { return {}; }
    // Whether the link to a member other than that one loses probes.
    virtual bool has_bad_link_but_to(NodeId) { return false; }
    // This node has missed a frame for too long, and leaves the others.
    virtual void leaves_for_missing_frames() {}
};

}  // namespace motet::totem
