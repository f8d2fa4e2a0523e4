#include "membership/transport/knet/link_setter.h"

extern "C" {
#include <libknet.h>
}

namespace motet::transport {

void LinkSetter::start(knet_handle* handle) {
    handle_ = handle;
    thread_ = std::thread([this] { run(); });
}

void LinkSetter::stop() {
    {
        const std::scoped_lock lock(mutex_);
        stopping_ = true;
    }
    changed_.notify_one();
    if (thread_.joinable()) thread_.join();
}

void LinkSetter::set_soon(Link link, const Timers& timers) {
    const std::scoped_lock lock(mutex_);
    waiting_[link] = timers;
    changed_.notify_one();
}

void LinkSetter::set_soon(NodeId node, Policy policy) {
    const std::scoped_lock lock(mutex_);
    policies_[node] = std::move(policy);
    changed_.notify_one();
}

bool LinkSetter::set_now(Link link, const Timers& timers) {
    {
        const std::scoped_lock lock(mutex_);
        waiting_.erase(link);
        if (in_hand_ == link) waiting_[link] = timers;  // the thread's call may end after ours
    }
    return apply(link, timers);
}

void LinkSetter::run() {
    for (std::unique_lock lock(mutex_);; lock.lock()) {
        in_hand_ = {};
        changed_.wait(lock, [this] { return stopping_ || !waiting_.empty() || !policies_.empty(); });
        if (stopping_) return;
        if (!policies_.empty()) {
            const auto next = policies_.extract(policies_.begin());
            lock.unlock();
            apply(next.key(), next.mapped());
            continue;
        }
        const auto next = waiting_.extract(waiting_.begin());
        in_hand_ = next.key();
        lock.unlock();
        (void)apply(next.key(), next.mapped());  // fails only for a link that is gone
    }
}

bool LinkSetter::apply(Link link, const Timers& timers) const {
    return knet_link_set_ping_timers(handle_, static_cast<knet_node_id_t>(link.first), link.second, timers.interval.ms(),
                                     timers.timeout.ms(), timers.precision) == 0;
}

void LinkSetter::apply(NodeId node, const Policy& policy) const {
    const auto id = static_cast<knet_node_id_t>(node);
    for (const auto& [link, priority] : policy.priorities) {
        std::uint8_t present = 0;
        if (knet_link_get_priority(handle_, id, link, &present) == 0 && present != priority)
            (void)knet_link_set_priority(handle_, id, link, priority);
    }
    (void)knet_host_set_policy(handle_, id, policy.mode);
}

}  // namespace motet::transport
