// Changes the ping timers and the choice of running links, in a thread of its own. The calls need libknet's lock for
// writing, and a measurement of a path can hold that for seconds when a peer has just died. The ring must not wait for
// that.
#pragma once
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <thread>

#include "membership/transport/knet/core/orders.h"

struct knet_handle;

namespace motet::transport {

// libknet's number for it.
std::uint8_t policy_of(KnetConfig::Mode mode);

class LinkSetter {
public:
    LinkSetter() = default;
    LinkSetter(const LinkSetter&) = delete;
    ~LinkSetter() { stop(); }

    void start(knet_handle* handle);
    // Before the handle ends. What still waits is dropped.
    void stop();

    // Whichever of these was called last for a link holds in the end.
    void set_soon(const knet::SetPings& pings);
    bool set_now(const knet::SetPings& pings);
    void set_soon(const knet::SetRoute& route);

private:
    void run();
    bool apply(const knet::SetPings& pings) const;
    void apply(const knet::SetRoute& route) const;

    knet_handle* handle_ = nullptr;
    std::thread thread_;
    std::mutex mutex_;  // of what follows; never held during a call of libknet
    std::condition_variable changed_;
    std::map<knet::LinkId, knet::SetPings> waiting_;
    std::map<NodeId, knet::SetRoute> routes_;  // these come first
    knet::LinkId in_hand_;                     // node 0: none
    bool stopping_ = false;
};

}  // namespace motet::transport
