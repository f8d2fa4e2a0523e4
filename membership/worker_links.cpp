// The links of the membership process to its workers, as the supervisor hands them over and is told of their end.
#include <unistd.h>
#include "libs/base/log.h"
#include "membership/process.h"

namespace motet {
namespace {

constexpr std::size_t kPopulated = 1u << 20;  // of a delivery ring: more only comes into memory when it is used

}  // namespace

void Process::take_over(Link& link) {
    if (!link.inherited()) return;
    const std::size_t again = link.take_over(settings_.self().id);
    MOTET_LOG(notice, "%s goes on with this process: %zu messages of its own were still to be delivered", link.name(),
              again);
}

void Process::take_link(control::Message& message) {
    const auto given = message.as<control::Link>();
    const auto number = static_cast<std::uint32_t>(given.worker);
    if (message.fds.empty()) return lose_link(number, given.incarnation);
    const std::string name(as_text(message.body));
    if (message.fds.size() != 3) {
        for (const int fd : message.fds) ::close(fd);
        MOTET_LOG(error, "the link of %s came without its descriptors", name.c_str());
        return refuse_link(number, given.incarnation);
    }
    Result<ring::Segment> delivery = ring::Segment::map(message.fds[1], true, kPopulated);
    Result<ring::Segment> submit = ring::Segment::map(message.fds[2], false);
    ::close(message.fds[1]);
    ::close(message.fds[2]);
    if (delivery && submit && (delivery->second() == nullptr || submit->second_capacity() == 0))
        submit = error("the worker has no ring for synchronisation");
    if (!delivery || !submit) {
        ::close(message.fds[0]);
        MOTET_LOG(error, "the link of %s cannot be mapped: %s", name.c_str(),
                  (!delivery ? delivery.error() : submit.error()).text.c_str());
        return refuse_link(number, given.incarnation);
    }
    if (const auto it = links_.find(number); it != links_.end()) {
        node_->detach(it->second.get());
        poller_->remove(it->second->socket());
    }
    auto link = std::make_unique<Link>(number, name, ServiceSet{given.services}, given.incarnation, message.fds[0],
                                       std::move(*delivery), std::move(*submit));
    (void)!poller_->add(link->socket(), kTagLink + number);
    node_->attach(link->services(), link.get());
    links_[number] = std::move(link);
    if (lifecycle_->phase() < node::Lifecycle::Phase::running) return;
    MOTET_LOG(notice, "%s has a new worker: the ring is formed again to synchronise it", name.c_str());
    node_->resynchronise(now_);
}

// Its worker would wait for this process for ever: the supervisor has to start another one, with a link of its own.
void Process::refuse_link(std::uint32_t number, std::uint64_t incarnation) {
    tell(control::header_of(control::LinkBroken{number, incarnation}));
}

// The worker is dead. Until its successor comes, other nodes must not wait for what nobody will say.
void Process::lose_link(std::uint32_t number, std::uint64_t incarnation) {
    const auto it = links_.find(number);
    if (it == links_.end() || it->second->incarnation() != incarnation) return;
    Link& link = *it->second;
    take_over(link);
    while (link.drain(*node_, now_, kSubmitBatch)) {  // its clients were told that these are accepted
        carry_out_operations();
        forward_operations();
    }
    node_->detach(&link);
    poller_->remove(link.socket());
    links_.erase(it);
    node_->on_time(now_);  // carries out what the loss of the service has put off
}

Link* Process::serving(std::uint32_t service) {
    for (const auto& [number, link] : links_)
        if (contains(link->services(), service)) return link.get();
    return nullptr;
}

void Process::watch_synchronisation() {
    const node::Node::Awaited awaited = node_->awaited();
    Link* const link = serving(awaited.service);
    const Duration device = awaited.service == sync::kVotequorum ? settings_.device_sync_timeout : Duration{};
    // What waits for room in Totem's queue is our delay, not the worker's.
    if (link == nullptr || link->holding())
        step_watchdog_ = {};
    else if (step_watchdog_.is_overdue(awaited, link->cursor(), settings_.token + settings_.consensus, device, now_))
        link->cut("the worker does not finish its part of a synchronisation");
}

// Log lines may be lost, these must not be: nobody would replace a broken worker, or call the node ready.
void Process::tell(const control::Header& header) {
    std::erase_if(owed_, [&](const control::Header& h) {
        return h.type == header.type && h.words[0] == header.words[0];
    });  // about the same worker or reload
    owed_.push_back(header);
    tell_owed();
}

void Process::tell_owed() {
    owed_due_ = now_ + kTellAgain;
    while (!owed_.empty() && control::send(control::kChildFd, owed_.front())) owed_.pop_front();
}

bool Process::report_broken_links() {
    bool any = false;
    for (auto it = links_.begin(); it != links_.end();) {
        Link& link = *it->second;
        if (link.broken() == nullptr) {
            ++it;
            continue;
        }
        MOTET_LOG(error, "the worker of %s is cut off: %s", link.name(), link.broken());
        tell(control::header_of(control::LinkBroken{link.number(), link.incarnation()}));
        node_->detach(&link);
        poller_->remove(link.socket());
        it = links_.erase(it);
        any = true;
    }
    if (any) node_->on_time(now_);  // carries out what the loss of the service has put off
    return any;
}

}  // namespace motet
