// The steps of a synchronisation that wait.
//
// The first step, before any client hears of the ring, waits until the nodes that were left out can no longer count this
// node's vote, and until this node's clients can read whether it has lost quorum with them. Motet's own step, the one
// behind the count of votes, waits until they can read that count: no message of the ring is delivered before.
//
// The step of quorum waits until the clients of cpg can read their new groups, which is Corosync's order. dlm_controld
// stops a lockspace when its group changes, and closes the connection to a node when quorum reports it gone. A lock request
// between the two in the other order crashes GFS2.
//
// That step also waits on a node that is about to stop for its outdated file. Once the others have sent their votes, they
// must take the ring as possibly counted, and would lose a tie or votes that were set by hand.
#include <algorithm>

#include "libs/wire/cmap.h"
#include "membership/node/node.h"

namespace motet::node {

void Node::hold_step(std::uint32_t service, sync::Round round) {
    held_ = {service, round};
    held_since_ = now_;
    if (service == sync::kQuorum) return;
    if (service == sync::kMotet) return leases_.publish(now_, true);
    for (const NodeId member : totem_.members()) {
        heartbeats_.takes_part(member, sync_.has(member, sync::kLeases));
        // What runs there now holds no lease, and would never give one back.
        if (!sync_.has(member, sync::kLeases)) leases_.inherit(member, {});
    }
    witness_.ask_soon(now_);
}

void Node::compare_version(ByteView message, bool foreign_order) {
    if (version_ != Version::unchecked || config_.outdated_stays || config_.config_version == 0) return;
    const auto told = wire::cmap::decode_mcast(message, foreign_order);
    if (told && wire::cmap::config_version(*told) > config_.config_version) version_ = Version::outdated;
}

leases::Wait Node::granted() const {
    return leases_.wait(sync_.all_have(sync::kInheritedLeases) && leases_.minds_inherited());
}

// A majority does not merge meanwhile: until it has counted itself quorate it would admit nodes with bad links.
// But Corosync gives no lease back, and only a common ring shows that it holds none.
bool Node::may_interrupt_sync(NodeId node) {
    if (held_.service != sync::kCmap) return false;
    if (heartbeats_.needs_outsiders(now_)) return true;
    if (leases_.is_majority()) {
        const auto peer = heartbeats_.peers().find(node);
        return peer != heartbeats_.peers().end() && !peer->second.heartbeats && leases_.granted_until(node) > now_;
    }
    return std::max(granted().until, witness_.awaited_until(ring_for_witness())) > now_;
}

// The count would find no quorum without the leases of new members. One that grants none has a bad link, and will go.
// A count without the nodes that are about to be taken back would start wait_for_all again.
Node::Wait Node::held_for() const {
    Wait last;
    // With a bound, as it is the worker of cmap that decides, and it may have seen other rings than this process.
    if (held_.service == sync::kQuorum && version_ == Version::outdated) last.until = held_since_ + config_.totem.token;
    if (held_.service != sync::kCmap) return last;
    const auto consider = [&](Wait::For reason, NodeId node, Instant until) {
        if (until > last.until) last = {reason, config_.totem.self, node, until};
    };
    if (const NodeId node = leases_.lacks_lease_of(now_); node != 0)
        consider(Wait::For::member, node, held_since_ + config_.totem.token);
    else if (heartbeats_.needs_outsiders(now_))
        consider(Wait::For::outsiders, 0, held_since_ + config_.totem.token);
    const leases::Wait lease = granted();
    consider(lease.inherited ? Wait::For::inherited_lease : Wait::For::lease, lease.node, lease.until);
    consider(Wait::For::witness, 0, witness_.awaited_until(ring_for_witness()));
    return last;
}

Node::Wait Node::wait(Instant now) const {
    if (totem_.state() != totem::State::operational) return {};
    Wait last = held_.service == sync::kCmap ? held_for() : Wait{};
    for (const auto& [id, peer] : heartbeats_.peers())
        if (!sync_.complete() && peer.member && peer.report.waits_until > last.until)
            last = {Wait::For::lease, id, peer.report.waits_for, peer.report.waits_until};
    if (const leases::Wait lease = leases_.device_wait(); last.until <= now)
        last = {Wait::For::device, config_.totem.self, lease.node, lease.until};
    return last.until > now ? last : Wait{};
}

// The service whose worker the held step waits for.
std::uint32_t Node::held_by() const {
    if (held_.service != sync::kQuorum) return held_.service == kNobody || leases_.confirmed() ? kNobody : sync::kQuorum;
    return attached(sync::kCpg, held_.round) && !services_[sync::kCpg]->activated() ? sync::kCpg : kNobody;
}

bool Node::may_release_step() const {
    return held_.service != kNobody && !isolated_ && held_by() == kNobody && !waits_for_others();
}

void Node::release_step() {
    if (!may_release_step()) return;
    const Awaited step = std::exchange(held_, {});
    begin_step(step.service, step.round);
}

bool Node::waits_for_others() const { return totem_.state() != totem::State::operational || held_for().until > now_; }

Node::Awaited Node::awaited() const {
    const std::uint32_t service = held_by();
    return service != kNobody ? Awaited{service, held_.round} : awaited_;
}

}  // namespace motet::node
