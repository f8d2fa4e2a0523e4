#include "membership/transport/knet/link_setter.h"

extern "C" {
#include <libknet.h>
}

namespace motet::transport {

std::uint8_t policy_of(KnetConfig::Mode mode) {
    if (mode == KnetConfig::Mode::passive) return KNET_LINK_POLICY_PASSIVE;
    return mode == KnetConfig::Mode::active ? KNET_LINK_POLICY_ACTIVE : KNET_LINK_POLICY_RR;
}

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

void LinkSetter::set_soon(const knet::SetPings& pings) {
    const std::scoped_lock lock(mutex_);
    waiting_[pings.id] = pings;
    changed_.notify_one();
}

void LinkSetter::set_soon(const knet::SetRoute& route) {
    const std::scoped_lock lock(mutex_);
    routes_[route.peer] = route;
    changed_.notify_one();
}

bool LinkSetter::set_now(const knet::SetPings& pings) {
    {
        const std::scoped_lock lock(mutex_);
        waiting_.erase(pings.id);
        if (in_hand_ == pings.id) waiting_[pings.id] = pings;  // the thread's call may end after ours
    }
    return apply(pings);
}

void LinkSetter::run() {
    for (std::unique_lock lock(mutex_);; lock.lock()) {
        in_hand_ = {};
        changed_.wait(lock, [this] { return stopping_ || !waiting_.empty() || !routes_.empty(); });
        if (stopping_) return;
        if (!routes_.empty()) {
            const auto next = routes_.extract(routes_.begin());
            lock.unlock();
            apply(next.mapped());
            continue;
        }
        const auto next = waiting_.extract(waiting_.begin());
        in_hand_ = next.key();
        lock.unlock();
        (void)apply(next.mapped());  // fails only for a link that is gone
    }
}

bool LinkSetter::apply(const knet::SetPings& pings) const {
    return knet_link_set_ping_timers(handle_, static_cast<knet_node_id_t>(pings.id.peer), pings.id.link,
                                     pings.interval.ms(), pings.timeout.ms(), pings.precision) == 0;
}

void LinkSetter::apply(const knet::SetRoute& route) const {
    const auto id = static_cast<knet_node_id_t>(route.peer);
    for (const auto& [link, priority] : route.priorities) {
        std::uint8_t present = 0;
        if (knet_link_get_priority(handle_, id, link, &present) == 0 && present != priority)
            (void)knet_link_set_priority(handle_, id, link, priority);
    }
    (void)knet_host_set_policy(handle_, id, policy_of(route.mode));
}

}  // namespace motet::transport
