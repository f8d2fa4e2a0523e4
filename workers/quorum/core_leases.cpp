// Quorum is a lease: what was counted for a ring holds only while enough of its members keep granting one. The worker
// watches that by its own clock, so a membership process that hangs cannot leave "quorate" standing.
#include <algorithm>

#include "workers/quorum/core.h"

namespace motet::quorum {

Instant Core::expires() const {
    Instant first = kNever;
    for (const wire::LeaseTable::Entry& entry : leases_.entries) first = std::min(first, entry.until);
    return first;
}

void Core::expire_leases(Instant now) {
    // A worker that comes later than this has stood still itself, and cannot tell whether membership has.
    constexpr Duration kInTime = milliseconds(250);
    const bool own = std::ranges::any_of(leases_.entries, [&](const wire::LeaseTable::Entry& entry) {
        return entry.node == settings_.self && entry.until <= now && now - kInTime < entry.until;
    });
    if (std::erase_if(leases_.entries, [now](const auto& entry) { return entry.until <= now; }) != 0) check_leases();
    stalled_ = stalled_ || (own && lapsed_);
}

std::vector<NodeId> Core::holders() const {
    if (!leased()) return leases_.ringless ? std::vector<NodeId>{} : members_;
    std::vector<NodeId> nodes;
    nodes.reserve(leases_.entries.size());
    for (const wire::LeaseTable::Entry& entry : leases_.entries) nodes.push_back(entry.node);
    return nodes;
}

bool Core::leases_suffice() const {
    if (settings_.provider == Provider::none) return true;
    const std::vector<NodeId> nodes = holders();
    if (std::ranges::count(nodes, settings_.self) == 0) return false;
    if (settings_.provider == Provider::votequorum) return votes_.carried_by(nodes);
    std::vector<NodeId> held = settled_;
    std::erase_if(held, [&](NodeId member) { return std::ranges::count(nodes, member) == 0; });
    return held.size() == settled_.size() ||
           (settings_.provider == Provider::majority && counted(held) * 2 > settings_.listed);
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
