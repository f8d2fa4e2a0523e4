#include "membership/node/held_step.h"

#include <algorithm>

#include "libs/wire/cmap.h"

namespace motet::node {

void HeldStep::hold(Step step, Instant now) {
    step_ = step;
    since_ = now;
    if (step.service == sync::kQuorum) return;
    if (step.service == sync::kMotet) return leases_.publish(now, true);
    for (const NodeId member : totem_.members()) {
        heartbeats_.takes_part(member, sync_.is_motet(member));
        // What runs there now holds no lease, and would never give one back.
        if (!sync_.is_motet(member)) leases_.inherit(member, {});
    }
    witness_.ask_soon(now);
}

void HeldStep::compare_version(ByteView message, bool foreign_order) {
    if (version_ != Version::unchecked || config_.outdated_stays || config_.config_version == 0) return;
    const auto told = wire::cmap::decode_mcast(message, foreign_order);
    if (told && wire::cmap::config_version(*told) > config_.config_version) version_ = Version::outdated;
}

leases::Wait HeldStep::granted() const { return leases_.wait(sync_.all_motet() && leases_.minds_inherited()); }

// A majority does not merge meanwhile: until it has counted itself quorate it would admit nodes with bad links.
// But Corosync gives no lease back, and only a common ring shows that it holds none.
bool HeldStep::may_interrupt(NodeId node, Instant now) const {
    if (step_.service != sync::kCmap) return false;
    if (heartbeats_.needs_outsiders()) return true;
    if (leases_.is_majority()) {
        const auto peer = heartbeats_.peers().find(node);
        return peer != heartbeats_.peers().end() && !peer->second.heartbeats && leases_.granted_until(node) > now;
    }
    return std::max(granted().until, witness_.awaited_until(ring_for_witness())) > now;
}

// The count would find no quorum without the leases of new members. One that grants none has a bad link, and will go.
// A count without the nodes that are about to be taken back would start wait_for_all again.
Wait HeldStep::wait(Instant now) const {
    Wait last;
    // With a bound, as it is the worker of cmap that decides, and it may have seen other rings than this process.
    if (step_.service == sync::kQuorum && version_ == Version::outdated) last.until = since_ + config_.totem.token;
    if (step_.service != sync::kCmap) return last;
    const auto consider = [&](Wait::For reason, NodeId node, Instant until) {
        if (until > last.until) last = {reason, config_.totem.self, node, until};
    };
    if (const NodeId node = leases_.lacks_lease_of(now); node != 0)
        consider(Wait::For::member, node, since_ + config_.totem.token);
    else if (heartbeats_.needs_outsiders())
        consider(Wait::For::outsiders, 0, since_ + config_.totem.token);
    const leases::Wait lease = granted();
    consider(lease.inherited ? Wait::For::inherited_lease : Wait::For::lease, lease.node, lease.until);
    consider(Wait::For::witness, 0, witness_.awaited_until(ring_for_witness()));
    return last;
}

leases::WitnessClient::Ring HeldStep::ring_for_witness() const {
    return {totem_.ring().seq, totem_.members(), totem_.state() == totem::State::operational, sync_.complete(),
            step_.service == sync::kCmap ? since_ : kNever};
}

}  // namespace motet::node
