#include "membership/transport/knet/timer_setter.h"

extern "C" {
#include <libknet.h>
}

namespace motet::transport {

void TimerSetter::start(knet_handle* handle) {
    handle_ = handle;
    thread_ = std::thread([this] { run(); });
}

void TimerSetter::stop() {
    {
        const std::scoped_lock lock(mutex_);
        stopping_ = true;
    }
    changed_.notify_one();
    if (thread_.joinable()) thread_.join();
}

void TimerSetter::set_soon(Link link, const Timers& timers) {
    const std::scoped_lock lock(mutex_);
    waiting_[link] = timers;
    changed_.notify_one();
}

bool TimerSetter::set_now(Link link, const Timers& timers) {
    {
        const std::scoped_lock lock(mutex_);
        waiting_.erase(link);
        if (in_hand_ == link) waiting_[link] = timers;  // the thread's call may end after ours
    }
    return apply(link, timers);
}

void TimerSetter::run() {
    for (std::unique_lock lock(mutex_);; lock.lock()) {
        in_hand_ = {};
        changed_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
        if (stopping_) return;
        const auto next = waiting_.extract(waiting_.begin());
        in_hand_ = next.key();
        lock.unlock();
        (void)apply(next.key(), next.mapped());  // fails only for a link that is gone
    }
}

bool TimerSetter::apply(Link link, const Timers& timers) const {
    return knet_link_set_ping_timers(handle_, static_cast<knet_node_id_t>(link.first), link.second, timers.interval.ms(),
                                     timers.timeout.ms(), timers.precision) == 0;
}

}  // namespace motet::transport
