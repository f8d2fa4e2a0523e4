// Decides about knet's links. Samples of libknet, doubts about peers and the time go in, and orders for libknet come out.
// docs/internals/knet.md says which behaviour of libknet each rule answers.
#pragma once
#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "membership/transport/common/watch.h"
#include "membership/transport/knet/core/complaints.h"
#include "membership/transport/knet/core/detour.h"
#include "membership/transport/knet/core/orders.h"
#include "membership/transport/knet/core/path_search.h"
#include "membership/transport/knet/core/ping_pace.h"
#include "membership/transport/knet/core/router.h"
#include "membership/transport/knet/core/stale_numbers.h"

namespace motet::transport::knet {

// The timers that a link to a listed node gets for these pings.
SetPings timers_of(const KnetConfig& config, LinkId id, PingTimers pings);

class Links {
public:
    static constexpr std::size_t kSamplesMax = 64;  // in one look, unless something has happened

    // libknet has been given these links, with their configured timers, routes and size of packets. What is known of the
    // links that were there before is kept.
    void configure(const KnetConfig& config);
    const KnetConfig& config() const { return config_; }
    // Whether libknet has to be told of these settings. Whatever it is told, it measures all paths again.
    bool differs_from(const KnetConfig& wanted) const;
    // The timers that a link is to be given with these settings. Its grace outlasts them, as the last ping may be long ago.
    SetPings timers_with(const KnetConfig& wanted, LinkId id) const;

    // The links of which the next look needs samples. `news`: libknet has said that it reaches other nodes.
    std::vector<LinkId> next_samples(bool news);
    // About four times a second. `packet_max`: the bytes of a frame that libknet puts into one packet.
    void on_time(std::span<const Sample> samples, Noted noted, std::size_t packet_max, Instant now);
    // Without a second link there is nothing to do at a standstill. With one, it takes samples of all links.
    bool has_second_link() const;
    void stands_still(std::span<const Sample> samples, Instant now);
    // These are as in Transport.
    void stalled() { stalled_ = true; }
    void doubt(NodeId id, Instant now, Instant session_since);
    void vouch(NodeId id, Instant answered, Instant session_since);
    // False: there is no such link.
    bool ping(LinkId id);

    // To be carried out in this order, after each of the calls above.
    std::vector<Order> take_orders() { return std::exchange(orders_, {}); }
    bool take_rerouted() { return std::exchange(rerouted_, false); }

    bool reaches(NodeId id) const;
    bool reaches_any() const { return reaches_any_; }
    std::span<const LinkState> states() const { return states_; }
    const Noted& noted() const { return noted_; }
    std::size_t packet_max() const { return packet_max_; }
    std::size_t ip_packet_size() const { return packet_max_ + overhead_; }

private:
    // What ends with libknet's link.
    struct Traffic {
        std::uint64_t packets = 0;         // received
        Instant heard;                     // when that last grew
        std::uint64_t pings = 0;           // sent by then
        std::uint64_t pongs = 0;           // received
        Instant answered;                  // when that last grew
        std::uint64_t pings_answered = 0;  // sent by then
        bool answers = false;              // pings, as of the last look
        LinkState::Kind probes{};
        bool silent_since_probe = false;
        std::optional<StaleNumbers::Counts> data{};  // if the peer was reached
    };
    struct Pings {
        PingTimers timers;  // as libknet has them
        PingPace pace{};
        bool eager = false;  // more often than configured, so that the link comes up sooner
        bool asked = false;  // by ping(), since the last look
    };
    struct Link {
        LinkId id;
        std::size_t shown_at;  // in states_
        LinkWatch watch;
        Pings pings;
        Traffic traffic{};
        LinkHealth health{};
    };
    struct Peer {
        std::vector<Link> links;  // by their numbers
        bool reached = false;
        bool switched_off = false;  // until libknet no longer reaches it
        Instant vouched, session_since;
        std::optional<Route> route = Route();  // as libknet has it; none: not known
        Detour detour;
        StaleNumbers stale;
    };

    const Link* find(LinkId id) const;
    Link* find(LinkId id) { return const_cast<Link*>(std::as_const(*this).find(id)); }
    void take(const Sample& sample, Instant now);
    bool follow_traffic(Peer& peer, Link& link, const Sample& sample, Instant now);
    void show(Link& link, const Sample& sample, bool silent, Instant now);
    void set_pings(Link& link, PingTimers pings);
    void doubt_all_links();
    void follow_routes(Instant now);
    PathSearch::Look look_at_paths(Instant now) const;
    void search_paths(Instant now);
    void renew_unused_links(Instant now);
    void renew(Peer& peer, Link& link, Instant now);
    void forget_stale_numbers();
    void say(log::Level level, std::string text) { orders_.emplace_back(Log{level, std::move(text)}); }
    void check_invariants() const;

    KnetConfig config_;
    std::map<NodeId, Peer> peers_;
    std::vector<LinkState> states_;  // a copy for those who report, in the order of the node list
    std::vector<Order> orders_;
    Noted noted_;
    std::size_t next_sample_ = 0, packet_max_ = 0, overhead_ = 0;
    bool has_pinged_ = false, reaches_any_ = false, stalled_ = false, rerouted_ = false;
    PathSearch paths_;
    bool measurement_ended_ = false;  // at the last look
    Instant unused_since_ = kNever;   // some link is up and gets no frames
    Instant renewed_;
    SendErrors send_errors_;
    Complaints complaints_;
};

}  // namespace motet::transport::knet
