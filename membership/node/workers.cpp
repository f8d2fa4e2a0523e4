#include "membership/node/workers.h"

#include "libs/base/assert.h"

namespace motet::node {
namespace {

constexpr Duration kLookEvery = milliseconds(100);
// At most so much counts between two looks: if this process was stopped, the others may have been too.
constexpr Duration kCountedMax = milliseconds(500);
constexpr Duration kLateAfter = seconds(3);
// The higher ids are those of third parties.
constexpr ServiceSet kOwnServices = service_set(sync::kMotet) - 1;

class Unusable final : public Worker {
    std::uint64_t cursor() const override { return 0; }
    bool has_read_all() const override { return false; }
    const char* broken() const override { return "its link cannot be used"; }
    bool inherited() const override { return true; }
    void sync_started() override {}
    void init(std::uint32_t, sync::Round, RingId, std::span<const NodeId>, std::span<const NodeId>) override {}
    void process(std::uint32_t, sync::Round) override {}
    void activate(std::uint32_t, sync::Round) override {}
    void abort(std::uint32_t, sync::Round) override {}
    void complete(RingId, bool) override {}
    void message(NodeId, ByteView, bool, bool) override {}
};

}  // namespace

void Workers::add(LinkId link, ServiceSet services, Worker& worker, Instant now) {
    if (entries_.contains(link.worker)) detach(link.worker);
    for (const auto& [number, other] : entries_) MOTET_ASSERT(other.worker != &worker);
    entries_[link.worker] = {.link = link, .services = services, .worker = &worker};
    node_.attach(services, &worker);
    if (worker.broken() == nullptr) node_.resynchronise(now);
}

void Workers::add_unusable(LinkId link, ServiceSet services, Instant now) {
    std::unique_ptr<Worker> stand_in = std::make_unique<Unusable>();
    add(link, services, *stand_in, now);
    Entry& entry = entries_.at(link.worker);
    entry.stand_in = std::move(stand_in);
    give_up(entry, entry.worker->broken());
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

ServiceSet Workers::blocking() const {
    ServiceSet all = 0;
    for (const auto& [number, entry] : entries_)
        if (entry.state == Entry::State::blocking) all |= entry.services;
    return all;
}

bool Workers::is_late(std::uint32_t worker) const {
    const Entry& entry = entries_.at(worker);
    return entry.state != Entry::State::serving || entry.awaited_for > kLateAfter;
}

void Workers::Entry::look(bool awaited, Duration passed) {
    const std::uint64_t before = std::exchange(cursor, worker->cursor());
    moved = cursor != before && worker->broken() == nullptr;
    unread_for = unread && !moved ? unread_for + passed : Duration{};
    unread = !worker->has_read_all();
    awaited_for = awaited && !moved ? awaited_for + passed : Duration{};
}

void Workers::advance(Instant now) {
    MOTET_ASSERT(node_.started());
    const Duration passed = std::min(now - std::exchange(looked_at_, now), kCountedMax);
    const bool complete = node_.sync().complete();
    const std::uint32_t service = complete ? Node::kNobody : node_.awaited().service;
    Entry* awaited = nullptr;
    for (auto& [number, entry] : entries_) {
        if (entry.state != Entry::State::serving) entry.given_up_for = entry.given_up_for + passed;
        if (const char* const why = entry.worker->broken()) give_up(entry, why);
        if (contains(entry.services, service)) awaited = &entry;
        // The cursors are not read while messages flow, since the workers write them all the time.
        if (complete)
            entry.unread = false, entry.awaited_for = {};
        else
            entry.look(awaited == &entry, passed);
    }
    look_due_ = awaited != nullptr ? leases::next_multiple(now, kLookEvery) : kNever;
    beside_dlm_ = !complete && (beside_dlm_ || fencers().dlm);
    if (complete)
        limit_ = {};
    else if (is_overdue(awaited, passed) && awaited != nullptr)
        at_limit(*awaited, now);
}

bool Workers::is_overdue(const Entry* awaited, Duration passed) {
    SyncLimit::Look look{.step = node_.awaited()};
    if (awaited == nullptr) return limit_.is_overdue(look, node_.config().timeout());
    const Worker& worker = *awaited->worker;
    const bool sound = worker.broken() == nullptr, counts_votes = look.step.service == sync::kVotequorum;
    const bool waits_for_ring = node_.waits_for_others() || (sound && worker.holding());
    const bool waits_for_device = sound && counts_votes && !awaited->unread;
    look.passed = waits_for_ring ? Duration{} : passed;
    look.moved = awaited->moved || waits_for_device;
    look.unread_for = awaited->unread_for;
    if (counts_votes) look.longer = node_.config().device_sync_timeout;
    if (look.step.service == sync::kCpg && beside_dlm_ && !worker.activated())
        look.excused = wire::Fencers::kDlmReadsWithin;
    return limit_.is_overdue(look, node_.config().timeout()) && !waits_for_ring;
}

void Workers::give_up(Entry& entry, const char* why) {
    if (entry.state != Entry::State::serving) return;
    entry.state = Entry::State::given_up;
    host_.give_up(entry.link, why);
}

void Workers::at_limit(Entry& entry, Instant now) {
    MOTET_ASSERT(entry.services != 0 && !node_.sync().complete());
    give_up(entry, "the worker does not finish its part of a synchronisation");
    // The wait for the supervisor is shared too.
    if (std::ranges::all_of(entries_, [](const auto& each) { return each.second.given_up_for < kConfirmationMax; })) return;
    if ((entry.services & kOwnServices) == 0) return remove(entry.link, now);
    // A node that is alone holds nobody up, and goes on waiting.
    if (node_.totem().members().size() > 1) entry.state = Entry::State::blocking;
}

}  // namespace motet::node
