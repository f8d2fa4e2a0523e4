// Quorum is a lease: what was counted for a ring holds only while enough of its members keep granting one. The worker
// watches that by its own clock, so a membership process that hangs cannot leave "quorate" standing.
#include <algorithm>

#include "workers/quorum/core/core.h"

namespace motet::quorum {

Instant Core::expires() const {
    Instant first = kNever;
    for (const auto* entries : {&leases_.entries, &leases_.pending})
        for (const wire::LeaseTable::Entry& entry : *entries) first = std::min(first, entry.until);
    return first;
}

Instant Core::own_lease_ends() const {
    const auto own = std::ranges::find(leases_.entries, self(), &wire::LeaseTable::Entry::node);
    return own == leases_.entries.end() ? kNever : own->until;
}

// Membership renews the node's own lease long before, so this comes only when it is silent.
Instant Core::look_due() const {
    const Instant ends = own_lease_ends();
    return look_ != Look::due || ends == kNever ? kNever : std::max(ends, Instant{} + timeout_) - timeout_ / 2;
}

// A table comes sixteen times in a lease. The vote lasts for half of the device's time-out after a poll is held, and a hang
// that is shorter than half a lease must not cost it.
Instant Core::late_from() const {
    const Instant ends = own_lease_ends();
    if (late_since_ != kNever || ends == kNever || !votes_.device_registered()) return kNever;
    const Instant told = std::max(ends, Instant{} + timeout_) - timeout_;
    return told + std::max(timeout_ / 8, timeout_ * 9 / 16 - rule().device_timeout / 2);
}

// The server of a quorum device gives up a node only when its client falls silent, as it does in a call to a Corosync that
// hangs. Otherwise the server would wait for this node, and might give it the vote that a healthy one needs.
bool Core::holds_polls() const {
    return late_since_ != kNever || held_until_ != kNever || leases_.device == wire::LeaseTable::Device::withheld;
}

// The quorum from before the loss of the peers proves nothing: the vote of a device outlasts them.
bool Core::hides_from_sbd() const {
    const std::uint64_t alone_in = leases_.disk_doubted_since;
    return lapsed_ || (alone_in != 0 && !(quorate() && decided_.ring.seq >= alone_in));
}

// The expected votes do not tell, since last_man_standing or a file can lower them on both sides of a split.
bool Core::peer_in_doubt() const {
    if (!rule().two_node || !quorate() || settled_.size() != 1 || peer_given_up_) return false;
    const auto may_run = [this](const Rule::Node& node) { return node.id != self() && !among(leases_.stopped, node.id); };
    return leases_.stopped.empty() || std::ranges::any_of(rule().nodes, may_run);
}

// A pause of the whole machine covers the middle of the lease. Only a worker that ran then can tell that membership alone
// stood still.
void Core::expire_leases(Instant now) {
    const Instant own_ends = own_lease_ends();
    if (late_from() <= now) late_since_ = late_from();
    if (look_due() <= now) look_ = now + timeout_ / 4 < own_ends ? Look::in_time : Look::late;
    // Under two_node nobody waits for this node to give up, so membership gets some time to wake up too.
    if (own_ends <= now && look_ == Look::late && rule().two_node) {
        look_ = Look::extended;
        std::ranges::find(leases_.entries, self(), &wire::LeaseTable::Entry::node)->until = now + timeout_ / 4;
    }
    const auto ended = [now](const wire::LeaseTable::Entry& entry) { return entry.until <= now; };
    if (std::erase_if(leases_.entries, ended) + std::erase_if(leases_.pending, ended) != 0) check_leases();
    // A node that was alone is missed by nobody.
    stalled_ = stalled_ || (own_ends <= now && look_ == Look::in_time && lapsed_ && decided_.members.size() > 1);
}

bool Core::has_witness_in(std::span<const wire::LeaseTable::Entry> entries) {
    return std::ranges::count(entries, kDeviceVoter, &wire::LeaseTable::Entry::node) != 0;
}

void Core::check_leases() {
    votes_.witness_grants(has_witness_in(leases_.entries));
    if (rule().provider == Provider::none || leases_.epoch == 0) return;
    if (quorate() && quorate_until() == Instant{}) {
        lapsed_ = true;
        decided();
    }
    if (!leases_.ringless) return;
    lapsed_ = true;
    votes_.lose_ring();
}

}  // namespace motet::quorum
