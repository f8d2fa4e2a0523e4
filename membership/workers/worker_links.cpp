#include "membership/workers/worker_links.h"

#include "libs/base/log.h"
#include "libs/base/unique_fd.h"

namespace motet {
namespace {

constexpr std::size_t kPopulated = 1u << 20;  // of a delivery ring: more only comes into memory when it is used
constexpr std::size_t kSubmitBatch = 128;     // submissions of one worker per round

Result<std::unique_ptr<WorkerLink>> open_link(const control::Message& message) {
    std::vector<UniqueFd> fds(message.fds.begin(), message.fds.end());
    if (fds.size() != 3) return error("it came without its descriptors");
    Result<ring::Segment> delivery = ring::Segment::map(fds[1].get(), true, kPopulated);
    if (!delivery) return delivery.error();
    Result<ring::Segment> submit = ring::Segment::map(fds[2].get(), false);
    if (!submit) return submit.error();
    if (delivery->second() == nullptr || submit->second_capacity() == 0)
        return error("the worker has no ring for synchronisation");
    const auto given = message.as<control::Link>();
    return std::make_unique<WorkerLink>(static_cast<std::uint32_t>(given.worker), std::string(as_text(message.body)),
                                        ServiceSet{given.services}, given.incarnation, fds[0].release(),
                                        std::move(*delivery), std::move(*submit));
}

}  // namespace

WorkerLink* WorkerLinks::serving(std::uint32_t service) const {
    for (const auto& [number, link] : links_)
        if (contains(link->services(), service)) return link.get();
    return nullptr;
}

void WorkerLinks::on_message(control::Message& message, Instant now) {
    const auto given = message.as<control::Link>();
    const node::LinkId id{static_cast<std::uint32_t>(given.worker), given.incarnation};
    if (message.fds.empty()) return lose(id, now);
    Result<std::unique_ptr<WorkerLink>> opened = open_link(message);
    if (!opened) {
        MOTET_LOG(error, "the link of %s cannot be mapped: %s", std::string(as_text(message.body)).c_str(),
                  opened.error().text.c_str());
        return on_unusable(given, now);
    }
    WorkerLink& link = **opened;
    if (node_.started()) MOTET_LOG(notice, "%s has a new worker: the ring is formed again to synchronise it", link.name());
    workers_.add(id, link.services(), link, now);
    (void)!poller_.add(link.socket(), first_tag_ + id.worker);
    links_[id.worker] = std::move(*opened);
}

void WorkerLinks::on_unusable(const control::Link& given, Instant now) {
    workers_.add_unusable({static_cast<std::uint32_t>(given.worker), given.incarnation}, given.services, now);
}

void WorkerLinks::on_ready(const loop::Ready& ready, Instant now) {
    const auto found = links_.find(static_cast<std::uint32_t>(ready.tag - first_tag_));
    if (found == links_.end()) return;
    found->second->drain_tokens();  // here, before the rings are armed again, never after
    // The supervisor holds the other end until it has disconnected the clients. Unlike its message, this cannot be lost.
    if (ready.hung_up) lose({found->first, found->second->incarnation()}, now);
}

void WorkerLinks::lose(node::LinkId id, Instant now) {
    if (const auto found = links_.find(id.worker); found != links_.end() && workers_.has(id)) {
        WorkerLink& link = *found->second;
        take_over(link);
        while (link.drain(node_, now, kSubmitBatch)) {  // its clients were told that these are accepted
            carry_out_operations(link);
            forward_operations();
        }
    }
    workers_.remove(id, now);
}

void WorkerLinks::give_up(node::LinkId link, const char* why) {
    if (const auto found = links_.find(link.worker); found != links_.end())
        MOTET_LOG(error, "the worker of %s is cut off: %s", found->second->name(), why);
    outbox_.send(control::header_of(control::LinkBroken{link.worker, link.incarnation}));
}

void WorkerLinks::release(std::uint32_t worker) {
    if (const auto gone = links_.extract(worker)) poller_.remove(gone.mapped()->socket());
}

void WorkerLinks::take_over(WorkerLink& link) {
    if (!link.inherited()) return;
    const std::size_t again = link.take_over(node_.config().totem.self);
    MOTET_LOG(notice, "%s goes on with this process: %zu messages of its own were still to be delivered", link.name(),
              again);
}

void WorkerLinks::take_over_all() {
    for (auto& [number, link] : links_) take_over(*link);
}

// Another worker is first in each round: one that always has more to send must not take all the room.
bool WorkerLinks::drain(Instant now) {
    bool moved = false;
    auto first = links_.upper_bound(served_first_);
    if (first == links_.end()) first = links_.begin();
    if (first != links_.end()) served_first_ = first->first;
    for (auto at = first; at != links_.end(); ++at) moved |= at->second->drain(node_, now, kSubmitBatch);
    for (auto at = links_.begin(); at != first; ++at) moved |= at->second->drain(node_, now, kSubmitBatch);
    for (auto& [number, link] : links_) carry_out_operations(*link);
    return moved;
}

// These overtake the operations that wait for the supervisor.
void WorkerLinks::carry_out_operations(WorkerLink& link) {
    for (std::size_t i = 0; i < link.operations().size();) {
        if (carry_out_(link.operations()[i]))
            link.operation_done(i);
        else
            ++i;
    }
}

// In order, as far as the supervisor's socket takes them; the rest stays with its link.
bool WorkerLinks::forward_operations() {
    bool moved = false;
    for (auto& [number, link] : links_) {
        while (!link->operations().empty() && link->broken() == nullptr) {
            const WorkerLink::Operation& next = link->operations().front();
            const control::Header header = control::header_of(control::Operation{next.what, next.number, number});
            if (!control::send(control::kChildFd, header, as_bytes(next.text))) break;
            link->operation_done();
            moved = true;
        }
    }
    return moved;
}

// A worker that is awake takes its deliveries while the frames are still leaving.
bool WorkerLinks::publish(Instant now) {
    bool moved = false;
    const std::size_t admitted = node_.totem().admission(now);
    for (auto& [number, link] : links_) {
        moved |= link->publish();
        link->admit(admitted);
    }
    return moved;
}

void WorkerLinks::wake() {
    for (auto& [number, link] : links_) link->wake();
}

// Every link is asked, because each keeps its own time.
bool WorkerLinks::congested(Instant now) {
    bool some = false;
    for (auto& [number, link] : links_) some |= link->broken() == nullptr && link->congested(now);
    return some;
}

bool WorkerLinks::arm(bool for_submissions) {
    bool quiet = true;
    for (auto& [number, link] : links_) quiet &= link->arm(for_submissions) || link->broken() != nullptr;
    return quiet;
}

bool WorkerLinks::needs_polling() const {
    return any([](const WorkerLink& link) { return !link.operations().empty() || link.starved(); });
}

std::vector<std::string> WorkerLinks::late() const {
    std::vector<std::string> names;
    for (const auto& [number, link] : links_)
        if (workers_.is_late(number)) names.emplace_back(link->name());
    return names;
}

void WorkerLinks::dump() const {
    for (const auto& [number, link] : links_)
        MOTET_LOG(notice, "link of %s: %llu delivered, %zu bytes of backlog", link->name(),
                  static_cast<unsigned long long>(link->delivered()), link->backlog());
}

}  // namespace motet
