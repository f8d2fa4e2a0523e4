#include "membership/node/workers.h"

#include "libs/base/assert.h"

namespace motet::node {
namespace {

constexpr Duration kLookEvery = milliseconds(100);

}  // namespace

void Workers::add(LinkId link, ServiceSet services, Worker& worker, Instant now) {
    if (entries_.contains(link.worker)) detach(link.worker);
    for (const auto& [number, other] : entries_) MOTET_ASSERT(other.worker != &worker);
    entries_[link.worker] = {.link = link, .services = services, .worker = &worker};
    node_.attach(services, &worker);
    node_.resynchronise(now);
}

bool Workers::has(LinkId link) const {
    const auto found = entries_.find(link.worker);
    return found != entries_.end() && found->second.link.incarnation == link.incarnation;
}

void Workers::remove(LinkId link, Instant now) {
    if (!has(link)) return;
    detach(link.worker);
    node_.on_time(now);  // This ends a step that has waited for the worker.
}

void Workers::detach(std::uint32_t worker) {
    node_.detach(entries_.at(worker).worker);
    entries_.erase(worker);
    host_.release(worker);
}

Worker* Workers::serving(std::uint32_t service) const {
    for (const auto& [number, entry] : entries_)
        if (contains(entry.services, service)) return entry.worker;
    return nullptr;
}

wire::Fencers Workers::fencers() const {
    Worker* const cpg = serving(sync::kCpg);
    return cpg != nullptr ? cpg->fencers() : wire::Fencers{};
}

void Workers::advance(Instant now) {
    const Node::Awaited step = node_.awaited();
    const Worker* const awaited = serving(step.service);
    const Duration device = step.service == sync::kVotequorum ? node_.config().device_sync_timeout : Duration{};
    look_due_ = awaited != nullptr ? leases::next_multiple(now, kLookEvery) : kNever;
    // What waits for room in Totem's queue is our delay, not the worker's.
    const bool counts = awaited != nullptr && !awaited->holding();
    if (!counts) watchdog_ = {};
    const bool overdue = counts && watchdog_.is_overdue(step, awaited->cursor(), node_.config().timeout(), device, now);
    for (const auto& [number, entry] : entries_) {
        const char* why = entry.worker->broken();
        if (overdue && entry.worker == awaited) why = "the worker does not finish its part of a synchronisation";
        if (why == nullptr) continue;
        host_.give_up(entry.link, why);
        return remove(entry.link, now);
    }
}

}  // namespace motet::node
