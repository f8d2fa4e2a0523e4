#include "tests/sim/knet.h"

#include "libs/wire/header.h"
#include "membership/transport/configs.h"

namespace motet::sim {

namespace knet = transport::knet;

Knet::Knet(const transport::KnetConfig& config, Libknet::Send send, Watch watch, const EventQueue& clock,
           std::uint64_t seed)
    : clock_(clock),
      watch_(std::move(watch)),
      library_(config.self, config.crypto.on(), std::move(send), seed, clock.now()) {
    configure(config);
}

Status Knet::reconfigure(const transport::Configs& wanted) {
    if (wanted.knet.find(wanted.knet.self) == nullptr) return error("this node is not in the nodelist");
    if (links_.differs_from(wanted.knet)) configure(wanted.knet);
    return Done{};
}

void Knet::configure(const transport::KnetConfig& config) {
    const Instant now = clock_.now();
    for (const transport::LinkState& link : links()) {
        const knet::LinkId id{link.peer, static_cast<std::uint8_t>(link.link)};
        if (config.ends(id.peer, id.link) != links_.config().ends(id.peer, id.link)) library_.remove_link(id, now);
    }
    for (const transport::KnetNode& node : config.nodes) {
        if (node.id == config.self) continue;
        knet::SetRoute route{node.id, config.mode, {}};
        for (std::uint8_t n = 0; n < transport::kKnetLinksMax; ++n) {
            if (node.addresses.at(n).empty()) continue;
            route.priorities[n] = config.links.at(n).priority;
            if (!library_.sample({node.id, n})) library_.add_link({node.id, n}, route.priorities[n], now);
            library_.set_pings(links_.timers_with(config, {node.id, n}), now);
        }
        library_.set_route(route, now);
    }
    library_.set_measuring_interval(seconds(config.pmtud_interval_s), now);
    library_.limit_packets(config.mtu, now);
    links_.configure(config);
}

void Knet::send(NodeId to, ByteView frame, std::span<const NodeId> members) {
    if (frame.size() > wire::kFrameMax || frame.size() < wire::kHeaderSize) return;
    ++counters_.datagrams_sent;
    counters_.bytes_sent += frame.size();
    library_.send(to, std::make_shared<const Bytes>(frame.begin(), frame.end()), clock_.now(), members);
}

void Knet::on_packet(const Packet& packet) {
    if (Frame frame = library_.receive(packet, clock_.now())) received_.push_back(std::move(frame));
    news_ |= library_.take_news();
}

void Knet::run_threads() {
    library_.on_time(clock_.now());
    news_ |= library_.take_news();
}

transport::Received Knet::receive(const std::function<void(ByteView)>& handler) {
    if (received_.empty()) return transport::Received::nothing;
    const Frame frame = std::move(received_.front());
    received_.pop_front();
    ++counters_.datagrams_received;
    counters_.bytes_received += frame->size();
    const transport::Received got = received_.empty() ? transport::Received::some : transport::Received::more;
    handler(*frame);
    return got;
}

knet::Noted Knet::noted() {
    knet::Noted noted;
    noted.rejected.duplicate = library_.duplicates();
    return noted;
}

void Knet::carry_out(const Order& order) {
    if (!watch_(order)) return;
    const Instant now = clock_.now();
    const transport::KnetConfig& config = links_.config();
    if (const auto* const pings = std::get_if<knet::SetPings>(&order)) library_.set_pings(*pings, now);
    if (const auto* const route = std::get_if<knet::SetRoute>(&order)) library_.set_route(*route, now);
    if (const auto* const links = std::get_if<knet::SwitchLinks>(&order)) library_.switch_links(*links, now);
    if (const auto* const limit = std::get_if<knet::LimitPackets>(&order)) library_.limit_packets(limit->bytes, now);
    if (std::holds_alternative<knet::EndMeasurement>(order))
        library_.set_measuring_interval(seconds(config.pmtud_interval_s), now);
    if (const auto* const renew = std::get_if<knet::RenewLink>(&order)) {
        const transport::KnetLink& link = config.links.at(renew->id.link);
        library_.remove_link(renew->id, now);
        library_.add_link(renew->id, link.priority, now);
        library_.set_pings(knet::timers_of(config, renew->id, {link.ping_interval}), now);
    }
    news_ |= library_.take_news();
}

}  // namespace motet::sim
