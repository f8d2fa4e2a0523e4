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
    const auto own = std::ranges::find(leases_.entries, settings_.self, &wire::LeaseTable::Entry::node);
    return own == leases_.entries.end() ? kNever : own->until;
}

// Membership renews the node's own lease long before, so this comes only when it is silent.
Instant Core::look_due() const {
    const Instant ends = own_lease_ends();
    return looked_ || ends == kNever ? kNever : std::max(ends, Instant{} + timeout_) - timeout_ / 2;
}

// A pause of the whole machine covers the middle of the lease. Only a worker that ran then can tell that membership alone
// stood still.
void Core::expire_leases(Instant now) {
    const Instant own_ends = own_lease_ends();
    if (look_due() <= now) {
        looked_ = true;
        watched_ = now + timeout_ / 4 < own_ends;
    }
    const auto ended = [now](const wire::LeaseTable::Entry& entry) { return entry.until <= now; };
    if (std::erase_if(leases_.entries, ended) + std::erase_if(leases_.pending, ended) != 0) check_leases();
    // A node that was alone is missed by nobody.
    stalled_ = stalled_ || (own_ends <= now && watched_ && lapsed_ && decided_.members.size() > 1);
}

std::vector<NodeId> Core::holders() const {
    if (!leased()) return leases_.ringless ? std::vector<NodeId>{} : members_;
    std::vector<NodeId> nodes;
    nodes.reserve(leases_.entries.size());
    for (const wire::LeaseTable::Entry& entry : leases_.entries) nodes.push_back(entry.node);
    return nodes;
}

bool Core::suffice(const std::vector<NodeId>& nodes, std::span<const wire::LeaseTable::Entry> pending) const {
    if (settings_.provider == Provider::none) return true;
    if (std::ranges::count(nodes, settings_.self) == 0) return false;
    if (comparison_.unsatisfied(present(nodes)) != nullptr) return false;
    if (settings_.provider == Provider::votequorum) {
        std::vector<NodeId> granting = nodes;
        for (const wire::LeaseTable::Entry& entry : pending) granting.push_back(entry.node);
        return votes_.carried_by(nodes, granting);
    }
    std::vector<NodeId> held = settled_;
    std::erase_if(held, [&](NodeId member) { return std::ranges::count(nodes, member) == 0; });
    return held.size() == settled_.size() ||
           (settings_.provider == Provider::majority && held.size() * 2 > settings_.listed);
}

Decision Core::by_leases() const {
    if (settings_.provider == Provider::none) return decide({}, {}, {});
    std::vector<Vote> leases;
    for (const auto* entries : {&leases_.entries, &leases_.pending})
        for (const wire::LeaseTable::Entry& entry : *entries)
            if (entry.node != kDeviceVoter && std::ranges::count(leases, entry.node, &Vote::voter) == 0)
                leases.push_back({entry.node, std::ranges::count(settled_, entry.node) != 0 ? 1U : 0U, entry.until,
                                  entries == &leases_.pending});
    if (settings_.provider == Provider::votequorum) return votes_.by_leases(std::move(leases), comparison_.other_rules());
    const std::uint64_t needed = settings_.provider == Provider::all ? settled_.size() : settings_.needed(settings_.listed);
    return decide({.needed = needed, .self = settings_.self, .binding = comparison_.other_rules()}, {settled_},
                  std::move(leases));
}

// If no further lease is granted.
Instant Core::quorate_until(Instant now) const {
    Instant until = std::min(own_lease_ends(), now + timeout_);
    const auto suffice_after = [this](Instant at) {
        std::vector<NodeId> nodes;
        for (const wire::LeaseTable::Entry& entry : leases_.entries)
            if (entry.until > at) nodes.push_back(entry.node);
        std::vector<wire::LeaseTable::Entry> pending = leases_.pending;
        std::erase_if(pending, [at](const wire::LeaseTable::Entry& entry) { return entry.until <= at; });
        return suffice(nodes, pending);
    };
    for (const auto* entries : {&leases_.entries, &leases_.pending})
        for (const wire::LeaseTable::Entry& entry : *entries)
            if (entry.until < until && !suffice_after(entry.until)) until = entry.until;
    return until;
}

void Core::check_leases() {
    if (settings_.provider == Provider::none) return;
    if (quorate() && !leases_suffice()) {
        const std::vector<NodeId> nodes = holders();
        const auto missing = [&](NodeId member) { return std::ranges::count(nodes, member) == 0; };
        std::string why = "no lease from node";
        for (const NodeId member : decided_.members)
            if (missing(member)) why += " " + std::to_string(member);
        if (missing(settings_.self)) why = "the membership process does not answer";
        lapse(leases_.ringless ? "this node has left its ring" : why);
        decided();
    }
    if (!leases_.ringless) return;
    lapsed_ = true;
    list_quorate_ = false;
    votes_.lose_ring();
}

void Core::lapse(const std::string& why) {
    lapsed_ = true;
    note_quorum(false, why);
}

}  // namespace motet::quorum
