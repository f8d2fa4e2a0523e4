// What carries Totem's frames between nodes. Sends are collected and leave at flush(), so that all frames of one token
// visit cost a few system calls; nothing is retried: Totem recovers what is lost.
#pragma once
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/base/ids.h"
#include "libs/base/result.h"
#include "libs/base/time.h"
#include "libs/net/address.h"
#include "membership/transport/key_holder.h"

namespace motet::transport {

struct Counters {
    std::uint64_t datagrams_sent = 0, bytes_sent = 0, send_calls = 0, send_errors = 0;
    std::uint64_t datagrams_received = 0, bytes_received = 0, receive_calls = 0;
    std::uint64_t dropped_unlisted = 0, dropped_truncated = 0;
    int last_send_errno = 0;
    std::uint64_t failures = 0, sent_at_failure = 0;

    void failed(int code, std::uint64_t frames = 1) {
        if (datagrams_sent != sent_at_failure) failures = 0;
        sent_at_failure = datagrams_sent;
        failures += frames;
        send_errors += frames;
        last_send_errno = code;
    }
    // Sends that failed one after the other until now; 0 after one that worked.
    std::uint64_t failures_in_a_row() const { return datagrams_sent == sent_at_failure ? failures : 0; }
};

enum class Received {
    nothing,
    some,       // and probably no more: wait for the descriptors
    more,       // the batch was full
};

// One link to one peer, as far as the transport knows links (knet does). What stats.knet.node<id>.link<n>.* shows is here.
struct LinkState {
    NodeId peer = 0;
    unsigned link = 0;
    std::string address;                  // the peer's on this link
    const char* over = nullptr;           // the transport of which this tells, where a node speaks two
    // The same link over the other transport, where a node speaks two.
    struct Beside {
        const char* over = nullptr;
        bool connected = false, used = false;   // `used`: it gets copies of the frames
        std::string cause;
        Instant changed;
        std::uint32_t mtu = 0, latency_us = 0, loss_permille = 0;
    };
    std::optional<Beside> beside;
    std::string fallback_down;            // udps carries, and knet has been down for a while: the cause
    bool enabled = false, connected = false;
    bool closed = false;                  // at this end, for all peers; `cause` says why
    bool one_way = false;                 // it is heard, and does not hear us
    bool carries = false;                 // frames go over it, or over another link to this peer
    std::uint32_t mtu = 0;                // bytes of payload in one packet; 0: not measured yet
    std::uint32_t latency_us = 0, latency_min_us = 0, latency_max_us = 0, latency_samples = 0;
    std::uint64_t pings = 0, answers = 0; // sent and answered, without those that measure the MTU
    Instant changed;                      // of `connected`
    bool unauthenticated = false;         // that is the cause
    std::string cause;                    // of the last change, or of the present state while it is down
    std::uint32_t up_count = 0, down_count = 0;
    std::uint64_t send_errors = 0;        // all kinds
    int last_send_errno = 0;              // 0: none known
    // In the order data, ping, pong, path MTU.
    struct Kind {
        std::uint64_t rx_packets = 0, rx_bytes = 0, tx_packets = 0, tx_bytes = 0;
        std::uint32_t tx_errors = 0, tx_retries = 0;
    } kinds[4];
};

// What the transport refused, by reason, since the start. Lower bounds where the library under it only tells by log lines.
struct Rejected {
    std::uint64_t unauthenticated = 0;    // wrong key, cipher or hash; damaged; forged
    std::uint64_t malformed = 0;          // too short, wrong version, no frame of ours inside
    std::uint64_t duplicate = 0;          // delivered before: replayed, or a copy over another link
    std::uint64_t unknown_sender = 0;     // its node id is no node of ours
    std::uint64_t unreachable_sender = 0; // data from a node whose link is not up yet
    std::uint64_t not_for_us = 0;
    std::uint64_t in_kernel = 0;          // refused or dropped before they reached us: unlisted addresses, impossible fragments, full buffers
};

// stats.knet.handle.*, under the names they have there.
struct HandleStatistic {
    const char* name;
    std::uint64_t value;
};

struct Configs;     // configs.h

class Transport : public KeyHolder {
public:
    // To every configured node but this one / to one other node. The bytes are copied.
    virtual void multicast(ByteView frame) = 0;
    virtual void unicast(NodeId to, ByteView frame) = 0;
    // As multicast(), but a transport that sends copies sends them to these nodes only. The list ascends.
    virtual void multicast_to(std::span<const NodeId> /*members*/, ByteView frame) { multicast(frame); }
    virtual void flush() = 0;
    // From now on multicasts leave these nodes out, as another transport serves them. The list ascends.
    virtual void leave_out(std::span<const NodeId>) {}

    // Descriptors to wait on for reading.
    virtual std::span<const int> descriptors() const = 0;
    // Links may have changed: on_time() can tell more than it did.
    virtual bool news() const { return false; }
    // Hands up what has arrived, in a bounded batch.
    virtual Received receive(const std::function<void(ByteView frame)>& handler) = 0;

    virtual const Counters& counters() const = 0;
    virtual std::string describe() const = 0;
    // Longest frame that every node can be sent, as known now; 0: as configured. May change between two calls of on_time().
    virtual std::size_t frame_max() const { return 0; }
    // Longest frame that travels in one packet; 0: every frame does, or it is not known.
    virtual std::size_t packet_max() const { return 0; }
    // Bytes of its largest packets now, with the headers of IP; 0: it measures none.
    virtual std::size_t ip_packet_size() const { return 0; }
    // Has the link pinged soon, and returns how many of its pings have been answered so far.
    virtual std::uint64_t ping(NodeId, unsigned /*link*/) { return 0; }
    // Some member has lacked a frame, or a token was repeated.
    virtual void missed() {}
    // Some frame is sent again and again, and does not arrive.
    virtual void stalled() {}
    // The token has been repeated, and does not come.
    virtual void stands_still(Instant) {}
    // The heartbeats of this peer get lost. Said before each on_time() for as long as they do.
    virtual void doubt(NodeId, Instant /*now*/, Instant /*session_since*/) {}
    // When this peer last answered a heartbeat; zero if some were lost lately. Said before each on_time().
    virtual void vouch(NodeId, Instant /*answered*/, Instant /*session_since*/) {}
    // Whether frames for some node have gone over to another link since the last call.
    virtual bool take_rerouted() { return false; }
    // Whether on_time() may have opened a socket since the last call.
    virtual bool take_reopened() { return false; }

    // Other nodes, addresses and timers while it runs; descriptors() may be others afterwards. It leaves the keys alone.
    // After an error everything is as it was, as far as the kernel allows.
    virtual Status reconfigure(const Configs& wanted) = 0;

    // About four times a second: looks after links, log lines and reports. Bounded, does not wait.
    virtual void on_time(Instant) {}
    virtual std::span<const LinkState> links() const { return {}; }
    virtual Rejected rejected() const { return {}; }
    virtual std::vector<HandleStatistic> handle_statistics() const { return {}; }

    Status install_key(const Crypto&, int /*key*/) override { return no_keys(); }
    Status use_installed_key() override { return no_keys(); }
    Status forget_old_key() override { return no_keys(); }

private:
    Status no_keys() const { return error("transport %s has no encryption", describe().c_str()); }
};

}  // namespace motet::transport
