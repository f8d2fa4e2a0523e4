// Changes the ping timers and the choice of running links, in a thread of its own. The calls need libknet's lock for
// writing, and a measurement of a path can hold that for seconds when a peer has just died. The ring must not wait for
// that.
#pragma once
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "libs/base/ids.h"
#include "libs/base/time.h"

struct knet_handle;

namespace motet::transport {

class LinkSetter {
public:
    using Link = std::pair<NodeId, std::uint8_t>;
    struct Timers {
        Duration interval, timeout;
        std::uint32_t precision = 0;
    };
    struct Policy {
        std::uint8_t mode = 0;                            // libknet's number
        std::map<std::uint8_t, std::uint8_t> priorities;  // by link
    };

    LinkSetter() = default;
    LinkSetter(const LinkSetter&) = delete;
    ~LinkSetter() { stop(); }

    void start(knet_handle* handle);
    // Before the handle ends. What still waits is dropped.
    void stop();

    // Whichever of these was called last for a link holds in the end.
    void set_soon(Link link, const Timers& timers);
    bool set_now(Link link, const Timers& timers);
    void set_soon(NodeId node, Policy policy);

private:
    void run();
    bool apply(Link link, const Timers& timers) const;
    void apply(NodeId node, const Policy& policy) const;

    knet_handle* handle_ = nullptr;
    std::thread thread_;
    std::mutex mutex_;  // of what follows; never held during a call of libknet
    std::condition_variable changed_;
    std::map<Link, Timers> waiting_;
    std::map<NodeId, Policy> policies_;  // these come first
    Link in_hand_;                       // node 0: none
    bool stopping_ = false;
};

}  // namespace motet::transport
