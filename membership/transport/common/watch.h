// What is known of each link, from samples of libknet's counters: state, cause, one-way reachability, and the lines
// that tell an administrator. Pure: no clock, no library.
#pragma once
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "libs/base/budget.h"
#include "libs/base/log.h"
#include "libs/base/time.h"
#include "membership/transport/transport.h"

namespace motet::transport {

struct LinkSample {
    bool enabled = false, connected = false;
    std::uint64_t pings_sent = 0, pings_received = 0, pongs_received = 0;
    std::uint64_t send_errors = 0;
    int send_errno = 0;                   // of the last one, 0 if not known
    std::uint64_t unauthenticated = 0;    // packets from the peer's address that did not authenticate
};

class LinkWatch {
public:
    struct Line {
        log::Level level;
        std::string text;
    };

    LinkWatch(NodeId peer, unsigned link, std::string address, Duration ping_interval);

    void set_own_address(std::string address) { own_address_ = std::move(address); }
    // Where a node speaks two transports, the log names this one. Null: it does not.
    void set_transport(const char* name) { state_.over = name; }
    // Updates the state; what is worth a line of the log is returned.
    std::optional<Line> on_sample(const LinkSample& sample, Instant now);
    // By other means than a ping.
    void answered_at(Instant at) { ponged_ = std::max(ponged_, at); }
    LinkState& state() { return state_; }
    const LinkState& state() const { return state_; }

private:
    enum class Cause : std::uint8_t { never_up, answered, silent, one_way, send_errors, unauthenticated, disabled };

    Cause cause_now(const LinkSample& sample, Instant now) const;
    std::string describe(Cause cause, Instant now) const;

    LinkState state_;
    std::string own_address_;
    Duration ping_interval_;
    LinkSample last_{};
    Cause cause_ = Cause::never_up;
    Cause told_ = Cause::answered;        // what the log knows; of the causes of a link that is down
    bool started_ = false;
    Instant started_at_, heard_{}, heard_since_{}, ponged_{}, refused_{}, failed_{}, told_at_{};
    bool heard_ever_ = false;
    Budget warnings_{8, seconds(3600)};   // A warning is an event and goes to the disk, so a link that flaps gets notices.
};

// Sends that failed, per peer; one line a minute for those that have new ones.
class SendErrors {
public:
    void note(NodeId peer, std::uint64_t total, int why);
    std::vector<std::string> due(Instant now);

private:
    struct Peer {
        NodeId id;
        std::uint64_t total = 0, told = 0;
        int why = 0;
    };
    std::vector<Peer> peers_;
    Instant next_{};
    bool started_ = false;
};

}  // namespace motet::transport
