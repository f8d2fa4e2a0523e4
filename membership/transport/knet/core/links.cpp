#include "membership/transport/knet/core/links.h"

#include <algorithm>

#include "libs/base/assert.h"

namespace motet::transport::knet {
namespace {

using Mode = KnetConfig::Mode;

constexpr Duration kTick = milliseconds(200);       // libknet sends a ping up to so much later than it is due
constexpr std::uint64_t kLostPings = 2;             // in a row, after which the only link to a node is pinged at every tick
constexpr std::int64_t kSolePings = 5;              // lost in a row, before libknet gives up the only link to a node
constexpr Duration kUnusedMax = milliseconds(500);  // libknet takes a moment to use a link that has come up
constexpr Duration kSilenceUnseen = milliseconds(500);  // a silence begins before one look and ends after another
constexpr Duration kYoung = seconds(10);    // so long a link that has come up is asked as often as one that is down
constexpr Duration kPongLate = seconds(1);  // libknet pings five times a second at most, and some pings get lost
// libknet halves its probes from 64 KiB, so those of a link that takes 1280 bytes are all larger than this.
constexpr std::uint64_t kWideProbe = 1000;
// Many nodes must not drown in pings: after a start or a split most links of the cluster connect at once.
constexpr Duration kFastestPing = milliseconds(20), kEagerPerNode = milliseconds(25);

// Probes of a path fail by design where they are too large.
std::uint64_t errors_of(const Sample& sample) {
    return std::uint64_t{sample.kinds[Sample::kData].tx_errors} + sample.kinds[Sample::kPing].tx_errors +
           sample.kinds[Sample::kPong].tx_errors;
}

}  // namespace

// libknet drops all frames for a link that is down. For the only link to a node, that would turn two lost or late pings
// into an outage. And no link may time out between two pings, which leave only at a tick.
SetPings timers_of(const KnetConfig& config, LinkId id, PingTimers pings) {
    const KnetLink& link = config.links[id.link];
    const Duration between_pings = kTick * ((link.ping_interval.ns + kTick.ns - 1) / kTick.ns);
    const Duration least =
        config.keeps_link(id.peer) ? (link.ping_interval + kTick) * kSolePings : between_pings + kTick / 2;
    return {id, pings.interval, std::max(link.ping_timeout, least) + pings.grace, link.ping_precision};
}

const Links::Link* Links::find(LinkId id) const {
    const auto peer = peers_.find(id.peer);
    if (peer == peers_.end()) return nullptr;
    const auto link = std::ranges::find(peer->second.links, id, &Link::id);
    return link == peer->second.links.end() ? nullptr : &*link;
}

bool Links::differs_from(const KnetConfig& wanted) const {
    return wanted.crypto != config_.crypto || !wanted.same_links(config_) || paths_.limit() != 0;
}

SetPings Links::timers_with(const KnetConfig& wanted, LinkId id) const {
    const Link* const link = find(id);
    const bool stays = link != nullptr && wanted.ends(id.peer, id.link) == config_.ends(id.peer, id.link);
    return timers_of(wanted, id, {wanted.links[id.link].ping_interval, stays ? link->pings.timers.grace : Duration{}});
}

void Links::configure(const KnetConfig& config) {
    std::erase_if(peers_, [&](const auto& each) { return config.find(each.first) == nullptr; });
    states_.clear();
    for (const KnetNode& node : config.nodes) {
        if (node.id == config.self) continue;
        Peer& peer = peers_[node.id];
        // libknet has the configured route again, or gets one that was still on its way.
        if (peer.links.size() > 1) peer.route.reset();
        peer.switched_off = false;
        std::vector<Link> links;
        for (std::uint8_t n = 0; n < kKnetLinksMax; ++n) {
            if (node.addresses[n].empty()) continue;
            const LinkId id{node.id, n};
            const Duration interval = config.links[n].ping_interval;
            Link& link =
                links.emplace_back(Link{id, states_.size(), {node.id, n, node.addresses[n], interval}, {{interval}}});
            if (const Link* const old = find(id); old != nullptr && old->watch.state().address == node.addresses[n]) {
                link.watch = old->watch;
                link.health = old->health;
                link.pings.pace = old->pings.pace;
                if (config.ends(node.id, n) == config_.ends(node.id, n)) link.pings.timers.grace = old->pings.timers.grace;
            }
            link.watch.set_own_address(config.find(config.self)->addresses[n]);
            link.watch.set_transport(config.beside_udps ? "knet" : nullptr);
            states_.push_back(link.watch.state());
        }
        peer.links = std::move(links);
    }
    config_ = config;
    paths_ = {};
    next_sample_ = 0;
    check_invariants();
}

bool Links::has_second_link() const {
    return std::ranges::any_of(peers_, [](const auto& each) { return each.second.links.size() > 1; });
}

bool Links::reaches(NodeId id) const {
    const auto peer = peers_.find(id);
    return has_pinged_ && peer != peers_.end() && peer->second.reached;
}

std::vector<LinkId> Links::next_samples(bool news) {
    const bool all = news || (stalled_ && has_second_link());
    std::vector<LinkId> ids(all ? states_.size() : std::min(kSamplesMax, states_.size()));
    for (LinkId& id : ids) {
        id = {states_[next_sample_].peer, static_cast<std::uint8_t>(states_[next_sample_].link)};
        next_sample_ = (next_sample_ + 1) % states_.size();
    }
    return ids;
}

void Links::on_time(std::span<const Sample> samples, Noted noted, std::size_t packet_max, Instant now) {
    noted_ = std::move(noted);
    packet_max_ = packet_max;
    complaints_.pass_on(noted_, now, orders_);
    for (const Sample& sample : samples) take(sample, now);
    reaches_any_ = has_pinged_ && std::ranges::any_of(states_, &LinkState::carries);
    if (stalled_ && has_second_link()) doubt_all_links();  // the link in use may lose only long packets
    follow_routes(now);
    renew_unused_links(now);
    forget_stale_numbers();
    search_paths(now);  // last, so that no order waits for a measurement that it has asked for
    for (std::string& line : send_errors_.due(now)) say(log::Level::warning, std::move(line));
    complaints_.tell_intruders(noted_, states_, now, orders_);
    check_invariants();
}

void Links::stands_still(std::span<const Sample> samples, Instant now) {
    for (const Sample& sample : samples) take(sample, now);
    doubt_all_links();
    follow_routes(now);
    check_invariants();
}

void Links::take(const Sample& sample, Instant now) {
    Link* const found = find(sample.id);
    MOTET_ASSERT(found != nullptr);
    Link& link = *found;
    Peer& peer = peers_.at(sample.id.peer);
    const KnetLink& configured = config_.links[link.id.link];
    LinkState& state = link.watch.state();
    const std::uint64_t pongs = sample.kinds[Sample::kPong].rx_packets;

    const bool silent = follow_traffic(peer, link, sample, now);
    link.health.on_look(
        {link.id.link, sample.connected, pongs, errors_of(sample), configured.priority, configured.ping_interval}, now);
    // With more links than are looked at in one go, the pings could come back too late.
    const bool saves = config_.keeps_link(link.id.peer) && state.carries && states_.size() <= kSamplesMax;
    const PingTimers pings = link.pings.pace.on_look(
        {configured.ping_interval, configured.ping_timeout, saves ? peer.vouched : Instant{}, pongs}, now);
    show(link, sample, silent, now);

    // Answers to the pings of the last process can bring a link up. A frame before the first ping would keep all peers from
    // forgetting the numbers of that process.
    const std::uint64_t pings_sent = sample.kinds[Sample::kPing].tx_packets;
    rerouted_ |= pings_sent != 0 && !std::exchange(has_pinged_, true);
    peer.reached = sample.reachable;
    const bool carried = std::exchange(state.carries, sample.connected && sample.reachable);
    rerouted_ |= state.carries && !carried;  // a token that was sent while the link was set up is lost
    // Not while paths are being measured: a change of timers would begin that anew.
    const bool grown = state.carries && now - state.changed > kYoung && !paths_.awaits_measurement();
    const bool in_danger = config_.keeps_link(link.id.peer) && pings_sent >= link.traffic.pings_answered + kLostPings;
    link.pings.eager =
        std::exchange(link.pings.asked, false) || !sample.connected || in_danger || (link.pings.eager && !grown);
    set_pings(link, pings);
    states_[link.shown_at] = state;
    if (state.send_errors == 0) return;
    std::uint64_t all = 0;
    for (const Link& each : peer.links) all += each.watch.state().send_errors;
    send_errors_.note(link.id.peer, all, state.last_send_errno);
}

// True: the link counts as down. libknet keeps the only link to a node for longer, but silence is reported in the
// configured time.
bool Links::follow_traffic(Peer& peer, Link& link, const Sample& sample, Instant now) {
    Traffic& traffic = link.traffic;
    const Duration timeout = config_.links[link.id.link].ping_timeout;
    const LinkState::Kind &pings = sample.kinds[Sample::kPing], &pongs = sample.kinds[Sample::kPong];
    const std::uint64_t packets = sample.kinds[Sample::kData].rx_packets + pings.rx_packets + pongs.rx_packets;
    const bool heard = std::exchange(traffic.packets, packets) != packets;
    if (heard) traffic.heard = now, traffic.pings = pings.tx_packets;
    const LinkState::Kind& probes = sample.kinds[Sample::kProbe];
    const LinkState::Kind earlier = std::exchange(traffic.probes, probes);
    traffic.silent_since_probe |= probes.tx_packets != earlier.tx_packets;
    traffic.silent_since_probe &= !heard && probes.rx_packets == earlier.rx_packets;
    const LinkState::Kind& data = sample.kinds[Sample::kData];
    const StaleNumbers::Counts counts{data.rx_packets, data.rx_bytes, sample.frames};
    if (!sample.reachable) {
        peer.stale = {};
    } else if (traffic.data) {
        peer.stale.on_look(*traffic.data, counts, now);
    }
    traffic.data = sample.reachable ? std::optional(counts) : std::nullopt;
    if (sample.connected && pings.tx_packets != traffic.pings && now - traffic.heard + kSilenceUnseen >= timeout)
        peer.stale.silent(now);
    if (std::exchange(traffic.pongs, pongs.rx_packets) != pongs.rx_packets)
        traffic.answered = now, traffic.pings_answered = pings.tx_packets;
    traffic.answers = now - traffic.answered < link.pings.timers.interval * 2 + kPongLate;
    return config_.keeps_link(link.id.peer) && now - traffic.heard >= timeout;
}

void Links::show(Link& link, const Sample& sample, bool silent, Instant now) {
    LinkState& state = link.watch.state();
    state.mtu = sample.mtu;
    if (sample.connected && sample.overhead != 0) overhead_ = sample.overhead;
    state.latency_us = sample.latency_us;
    state.latency_min_us = sample.latency_min_us;
    state.latency_max_us = sample.latency_max_us;
    state.latency_samples = sample.latency_samples;
    std::ranges::copy(sample.kinds, state.kinds);
    const auto seen = noted_.peers.find(state.address);
    const Noted::OfAddress noted = seen == noted_.peers.end() ? Noted::OfAddress{} : seen->second;
    link.watch.answered_at(link.pings.pace.vouched());
    const bool was_connected = state.connected;
    auto line = link.watch.on_sample({.enabled = sample.enabled,
                                      .connected = sample.connected && !silent,
                                      .pings_sent = sample.kinds[Sample::kPing].tx_packets,
                                      .pings_received = sample.kinds[Sample::kPing].rx_packets,
                                      .pongs_received = sample.kinds[Sample::kPong].rx_packets,
                                      .send_errors = errors_of(sample),
                                      .send_errno = noted.send_errno,
                                      .unauthenticated = noted.unauthenticated},
                                     now);
    if (line) say(line->level, std::move(line->text));
    if (state.connected != was_connected) ++(state.connected ? state.up_count : state.down_count);
    state.up_count = std::max(state.up_count, sample.up_count);
    state.down_count = std::max(state.down_count, sample.down_count);
}

// A change ends the measurement of paths.
void Links::set_pings(Link& link, PingTimers pings) {
    if (link.pings.eager) {
        if (link.pings.timers.grace == Duration{}) pings.grace = {};  // no ping has been saved yet
        const Duration least = std::max(kFastestPing, kEagerPerNode * std::ssize(config_.nodes));
        pings.interval = std::min(config_.links[link.id.link].ping_interval, least);
    }
    if (std::exchange(link.pings.timers, pings) != pings) orders_.emplace_back(timers_of(config_, link.id, pings));
}

bool Links::ping(LinkId id) {
    Link* const link = find(id);
    if (link == nullptr) return false;
    link->pings.asked = link->pings.eager = true;
    set_pings(*link, link->pings.timers);
    return true;
}

void Links::vouch(NodeId id, Instant answered, Instant session_since) {
    const auto peer = peers_.find(id);
    if (peer == peers_.end()) return;
    peer->second.vouched = answered;
    peer->second.session_since = session_since;
}

void Links::doubt(NodeId id, Instant now, Instant session_since) {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return;
    Peer& peer = found->second;
    peer.stale.trouble(now);
    if (config_.mode == Mode::active || peer.links.size() < 2 || !peer.detour.doubt(now, session_since)) return;
    say(log::Level::warning, "packets to or from node " + std::to_string(id) +
                                 " get lost again and again, so all links to that node are used for " +
                                 std::to_string(peer.detour.lasts().ms() / 1000) +
                                 " s. \"motetctl links\" shows which link loses packets");
}

// Nobody knows on which hop the token was lost.
void Links::doubt_all_links() {
    for (auto& [id, peer] : peers_)
        for (Link& link : peer.links) link.health.on_standstill();
    rerouted_ = true;
}

void Links::follow_routes(Instant now) {
    for (auto& [id, peer] : peers_) {
        Route route = LinkHealth::route(peer.links, config_.mode == Mode::passive, peer.detour.taken(now), now);
        // Each order ends a measurement, so none is given that changes nothing.
        if (config_.mode == Mode::active && route.over == Route::Over::all_links) route = {};
        if (std::exchange(peer.route, route) == route) continue;
        const bool one = route.over == Route::Over::one_link;
        SetRoute order{id, one ? Mode::passive : route.over == Route::Over::all_links ? Mode::active : config_.mode, {}};
        for (const Link& link : peer.links) {
            const std::uint8_t n = link.id.link;
            order.priorities[n] = !one ? config_.links[n].priority : n == route.link ? UINT8_MAX : 0;
        }
        orders_.emplace_back(std::move(order));
    }
}

PathSearch::Look Links::look_at_paths(Instant now) const {
    // With a configured size libknet measures nothing, so only frames that do not arrive show a narrower path.
    if (config_.mtu != 0) return {.stalled = stalled_, .narrow = config_.mtu <= PathSearch::kSmall};
    // A link that is set up anew is down for a moment. If its measurement fails each time, only a limit ends that.
    PathSearch::Look look{.cut_off = now - renewed_ < kUnusedMax * 2, .stalled = stalled_, .links = states_.size()};
    bool held_up = false;
    std::uint32_t smallest = UINT32_MAX;
    for (const auto& [id, peer] : peers_) {
        for (const Link& link : peer.links) {
            const LinkState& state = link.watch.state();
            // libknet counts only the probes that the interface takes.
            const LinkState::Kind& probes = state.kinds[Sample::kProbe];
            look.narrow |= probes.tx_bytes < probes.tx_packets * kWideProbe;
            // A link that has fallen silent is no narrow path, but holds up the measurement until libknet gives it up.
            held_up |= state.carries && link.traffic.silent_since_probe;
            if (!state.connected || !link.traffic.answers) continue;
            look.round_trips = look.round_trips + microseconds(state.latency_us);
            smallest = std::min(smallest, state.mtu);
            look.unmeasured += state.mtu <= PathSearch::kSmallest ? 1 : 0;
        }
    }
    // A new link has the smallest size, and one whose measurement has failed may have less. A path may really take no more,
    // but then that size is in use.
    look.cut_off |= smallest <= PathSearch::kSmallest && smallest != packet_max_;
    look.cut_off &= !held_up;
    return look;
}

void Links::search_paths(Instant now) {
    const PathSearch::Look look = look_at_paths(now);
    stalled_ = false;
    if (config_.mtu != 0 && config_.mtu <= PathSearch::kSmallest) return;
    const PathSearch::Step step = paths_.on_time(look, now);
    // On a path that drops large packets the running measurement would take hours, and libknet heeds no limit meanwhile.
    if (step.restart || (step.changed && paths_.limit() != 0)) orders_.emplace_back(EndMeasurement{});
    // After that end libknet stops at the first link that is not due. It ignores the wish to measure all of them until its
    // thread has noticed the end, so that comes one look later.
    const bool ended = std::exchange(measurement_ended_, step.restart);
    if (!step.changed && !(ended && look.cut_off)) return;
    orders_.emplace_back(LimitPackets{paths_.limit() != 0 ? paths_.limit() : config_.mtu});
    if (paths_.limit() == 0) return;
    say(log::Level::warning,
        "a path drops large packets and sends no ICMP error, or loses or repeats many packets of all sizes; packets of " +
            std::to_string(paths_.limit()) + " bytes are used for a while. Set " +
            (config_.mtu != 0 ? "totem.knet_mtu" : "the MTU of the interface, or totem.knet_mtu,") +
            " to the MTU of the path");
}

// After a measurement has failed libknet uses a link only when the next one has succeeded. Where packets get lost that
// takes long, and under a limit it measures nothing. A link that is configured anew is used at once.
void Links::renew_unused_links(Instant now) {
    const auto unused = [](const LinkState& link) { return link.connected && !link.carries; };
    unused_since_ = std::ranges::any_of(states_, unused) ? std::min(unused_since_, now) : kNever;
    if (unused_since_ == kNever || now - unused_since_ < kUnusedMax / 2) return;
    // Or a measurement waits for an answer, and holds the lock that libknet needs to take the link into use.
    if (now - unused_since_ < kUnusedMax * 2) return void(orders_.emplace_back(EndMeasurement{}));
    unused_since_ = kNever;
    for (auto& [id, peer] : peers_) {
        for (Link& link : peer.links)
            if (unused(link.watch.state())) renew(peer, link, now);
    }
}

void Links::renew(Peer& peer, Link& link, Instant now) {
    say(log::Level::notice, "link " + std::to_string(link.id.link) + " to node " + std::to_string(link.id.peer) +
                                " is set up anew: libknet has failed to measure the MTU of the link");
    orders_.emplace_back(RenewLink{link.id});
    link.traffic = {};
    link.pings = {{config_.links[link.id.link].ping_interval}};
    if (peer.route != Route()) peer.route.reset();
    renewed_ = now;
}

// libknet has news as soon as it has switched the links off, so they are on again within a millisecond.
void Links::forget_stale_numbers() {
    for (auto& [id, peer] : peers_) {
        const bool dropped = peer.stale.take_dropped();
        const bool stale = peer.reached && (peer.switched_off || dropped || peer.stale.has_predecessor(peer.session_since));
        if (std::exchange(peer.switched_off, stale) == stale) {
            if (stale) orders_.emplace_back(EndMeasurement{});  // It holds the lock that libknet needs for the change.
            continue;
        }
        orders_.emplace_back(SwitchLinks{id, !stale});
        if (!dropped) continue;
        say(log::Level::notice, "libknet has taken packets of node " + std::to_string(id) +
                                    " for duplicates, as it can after a restart of that node; it now accepts them again");
    }
}

void Links::check_invariants() const {
    std::size_t links = 0;
    for (const auto& [id, peer] : peers_) {
        MOTET_ASSERT(id != config_.self);
        MOTET_ASSERT(peer.links.size() > 1 || peer.route.value_or(Route()) == Route());
        links += peer.links.size();
        for (const Link& link : peer.links) {
            const LinkState& shown = states_[link.shown_at];
            MOTET_ASSERT(link.id.peer == id && shown.peer == id && shown.link == link.id.link);
            MOTET_ASSERT(shown.connected == link.watch.state().connected && shown.carries == link.watch.state().carries);
            const PingTimers& timers = link.pings.timers;
            const Duration usual = config_.links[link.id.link].ping_interval;
            MOTET_ASSERT(!link.pings.eager || timers.interval <= usual);
            // A ping that is saved must not let the link time out.
            MOTET_ASSERT(timers.grace >= Duration{} && timers.interval <= usual + timers.grace);
        }
    }
    MOTET_ASSERT(links == states_.size());
    MOTET_ASSERT(config_.mtu == 0 || paths_.limit() < config_.mtu);
}

}  // namespace motet::transport::knet
