// A model of one handle of libknet 1.25 to 1.31 over UDP and IPv4. It has what libknet's sources show, faults included,
// and nothing of Motet. docs/internals/knet.md lists the behaviours.
#pragma once
#include <bitset>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "membership/transport/knet/core/orders.h"
#include "tests/sim/prng.h"
#include "tests/sim/queue.h"

namespace motet::sim {

struct Packet {
    enum class Kind : std::uint8_t { data, ping, pong, probe, probe_answer } kind = Kind::data;
    NodeId from = 0;
    std::uint8_t link = 0;
    std::uint32_t size = 0;    // with the header of IP
    std::uint16_t number = 0;  // of the frame; in a ping, of the last one
    bool by_timer = true;      // or a ping that is sent after every 8191 frames
    bool multicast = false;
    Instant sent{};            // the ping
    std::uint32_t probed = 0;  // the size of the probe
    unsigned part = 0, parts = 1;
    Frame frame{};
    Instant life{};  // white box: when its sender has started
};

enum class Sent : std::uint8_t { done, too_large, failed };

class Libknet {
public:
    using LinkId = transport::knet::LinkId;
    using Mode = transport::KnetConfig::Mode;
    using Send = std::function<Sent(NodeId to, const Packet&)>;

    Libknet(NodeId self, bool encrypted, Send send, std::uint64_t seed, Instant now);

    // Its threads. receive() returns a frame when that is whole, and new.
    Instant deadline() const { return std::min(pings_due_, measurement_ ? measurement_->until : paths_due_); }
    void on_time(Instant now);
    Frame receive(const Packet& packet, Instant now);
    // To node 0: to all.
    void send(NodeId to, const Frame& frame, Instant now, std::span<const NodeId> only = {});

    // These calls take its lock for writing.
    void switch_links(const transport::knet::SwitchLinks& order, Instant now);
    void add_link(LinkId id, std::uint8_t priority, Instant now);
    void remove_link(LinkId id, Instant now);
    void set_pings(const transport::knet::SetPings& pings, Instant now);
    void set_route(const transport::knet::SetRoute& route, Instant now);
    void set_measuring_interval(Duration interval, Instant now);
    // These do not.
    void limit_packets(std::uint32_t bytes, Instant now);
    std::optional<transport::knet::Sample> sample(LinkId id) const;
    std::size_t data_mtu() const { return data_mtu_; }
    std::uint64_t duplicates() const { return duplicates_; }
    // White box: packets that it has dropped because an earlier process of their sender had used their number.
    std::uint64_t mistaken() const { return mistaken_; }
    // White box: when a measurement has last taken a link out of use.
    Instant failed_at() const { return failed_at_; }
    bool take_news() { return std::exchange(news_, false); }

private:
    static constexpr std::size_t kWindow = 4096;  // numbers of frames that it remembers
    static constexpr std::int64_t kBackoff = 10;

    struct Link {
        transport::knet::Sample shown;
        std::uint8_t priority = 0;
        Duration interval = seconds(1), timeout = seconds(2);
        std::int64_t backoff = kBackoff;  // the time-out is so many times as long
        Duration patience = timeout * kBackoff;
        Instant pinged{};
        std::optional<Instant> ponged{}, measured{};
        bool ponged_once = false, usable = true;  // `usable`: its last measurement has not failed
        std::int64_t probe_factor = 2;
    };
    // The numbers of the frames that a node has sent.
    struct Numbers {
        std::bitset<kWindow> seen;
        std::uint16_t highest = 0;
        Instant life;  // of the frame with that number
        std::map<std::uint16_t, std::set<unsigned>> parts;
        bool is_new(std::uint16_t number);
    };
    struct Host {
        std::map<std::uint8_t, Link> links;
        Mode mode = Mode::passive;
        std::vector<std::uint8_t> in_use;
        Numbers numbers;
        std::uint16_t by_timer = 0, by_count = 0;  // in its last pings
        bool got_data = false;
        std::uint32_t frames = 0;  // that it has passed on
    };
    // One pass over all links. It holds the lock for reading.
    struct Measurement {
        bool forced = false;
        LinkId link{};
        std::uint32_t good = 0, bad = 0, size = 0, smallest = 0;
        unsigned steps = 0;
        Instant until = kNever;
        std::optional<bool> answered{};  // the thread is waking up
    };

    Link* find(LinkId id);
    Sent transmit(NodeId to, Link& link, Packet packet);
    std::uint32_t payload_of(std::uint32_t packet) const;
    void ping_all(bool by_timer, Instant now);
    Frame on_data(Host& host, const Packet& packet);
    void on_ping(Host& host, Link& link, const Packet& packet);
    void on_pong(Link& link, const Packet& packet, Instant now);
    void set_connected(Link& link, bool connected, Instant now);
    void choose_links(NodeId peer);
    void choose_links_soon(NodeId peer, Instant now);

    // libknet_paths.cpp
    void begin_pass(Instant now);
    void go_on(Instant now);
    std::optional<bool> probe(Link& link, Instant now);
    void on_probe_end(Instant now);
    bool conclude(Link& link, bool measured, Instant now);
    void end_pass(Instant now);
    void lock_for_writing(Instant now);

    NodeId self_;
    bool encrypted_;
    Send send_;
    Prng chance_;
    std::map<NodeId, Host> hosts_;
    std::uint16_t number_ = 0;
    std::uint32_t data_mtu_, manual_mtu_ = 0;
    std::uint64_t duplicates_ = 0, mistaken_ = 0, ticks_ = 0;
    bool news_ = false;
    Instant life_, failed_at_, interrupted_at_, pings_due_, paths_due_;
    Duration measuring_interval_ = seconds(60);
    std::optional<Measurement> measurement_;
    bool forced_ = false;         // the next pass measures every link
    bool interrupted_ = false;    // the last measurement was; until the next one, each pass ends at its first link
    std::set<NodeId> to_choose_;  // once the pass has ended

    static constexpr Duration kTick = milliseconds(200);
    // It takes the smallest packet of IPv4 less the headers of IPv6 and SCTP, which is 40 bytes too little.
    static constexpr std::uint32_t kUnmeasured = 576, kReset = kUnmeasured - 40;
    static constexpr std::uint32_t kIpHeaders = 28, kSmallPacket = 130;
};

}  // namespace motet::sim
