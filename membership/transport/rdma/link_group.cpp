// The multicast group: when it is joined, and when frames go to each node in its place.
//
// The kernel ends a membership at many events after which the switches still forward. So the last handle is kept until a
// join has brought another, and the peers' reports alone decide whether it is used.
#include <algorithm>

#include "libs/base/log.h"
#include "membership/transport/rdma/link.h"

namespace motet::transport::rdma {

// One deaf peer is no reason to join again: that is its own business.
bool Link::group_works() const {
    bool any = false, hears = false, heard = false;
    for (const Peer& peer : peers_) {
        if (!peer.path.both_ways()) continue;
        any = true;
        hears = hears || peer.path.ours().group;
        heard = heard || peer.path.theirs().group;
    }
    return joined_ && (!any || (hears && heard));
}

void Link::keep_group(Instant now) {
    if (config_.multicast == Multicast::never) return;
    if (group_works()) {
        rejoin_ = kRejoinFirst;
        join_due_ = now + rejoin_;
    }
    if (now < join_due_) return;
    follow_interface();
    fabric_->leave();
    joined_ = false;
    (void)fabric_->join(config_.group);
    join_due_ = now + rejoin_;
    if (config_.multicast != Multicast::required) rejoin_ = std::min(rejoin_ * 2, kRejoinMax);
}

void Link::join_soon() {
    joined_ = false;
    join_due_ = {};
    rejoin_ = kRejoinFirst;
}

void Link::on_joined(const Target& group, Instant now) {
    replace(group_, group);
    joined_ = true;
    ++counters_.joins;
    join_due_ = std::max(join_due_, now + kRejoinFirst);
    probe_due_ = now;
}

void Link::on_join_failed(int status) {
    if (joined_) return join_soon();
    if (group_.handle != kNoHandle || std::exchange(join_said_, true)) return;
    MOTET_LOG(notice, "link %u: the fabric offers no multicast group (%d): %s", config_.number, status,
              config_.multicast == Multicast::required
                  ? "nothing can be sent to all nodes until the group exists; rdma_multicast: auto would send to each node"
                  : "frames are sent to each node");
}

// A peer that does not hear our multicast gets everything by its own address. That is so for a moment after each start,
// which is not worth a line.
void Link::decide_mode(Instant now) {
    if (config_.multicast != Multicast::automatic) return;
    fanning_out_ = std::ranges::any_of(peers_, [](const Peer& p) { return p.path.heard() && !p.path.theirs().group; });
    fans_out_since_ = fanning_out_ ? std::min(fans_out_since_, now) : kNever;
    const bool lasts = fanning_out_ && group_.handle != kNoHandle && now - fans_out_since_ > silence_max();
    if (std::exchange(fan_out_said_, lasts) == lasts || (!lasts && fanning_out_)) return;
    MOTET_LOG(notice, "link %u: %s", config_.number,
              lasts ? "some node does not hear this node's multicast: frames are sent to each node"
                    : "every node hears this node's multicast again: frames are sent to the group");
}

}  // namespace motet::transport::rdma
