#include "tests/sim/fabric/member.h"

#include <poll.h>

#include <algorithm>

#include "libs/wire/service.h"

namespace motet::sim::fabric {
namespace {

transport::RdmaConfig transport_config(NodeId self, const Settings& settings) {
    transport::RdmaConfig config;
    config.self = self;
    config.cluster_name = "fabric";
    for (const Machine& machine : world().machines) {
        config.nodes.push_back({machine.id, {}});
        for (const Port& port : machine.ports) config.nodes.back().addresses.push_back(port.address);
    }
    config.links.assign(world().subnets.size(), {"239.192.77.1"});
    config.multicast = settings.multicast;
    config.encrypted = settings.encrypted;
    config.probe_period = transport::rdma_probe_period(settings.token);
    return config;
}

node::Config node_config(NodeId self, const Settings& settings) {
    node::Config config;
    config.totem.self = config.totem.random_seed = self;
    for (const Machine& machine : world().machines) config.totem.nodes.push_back(machine.id);
    config.totem.token = settings.token;
    config.totem.consensus = settings.timeout() - settings.token;
    config.totem.token_retransmit = settings.token * 10 / 42;
    config.totem.hold = config.totem.token_retransmit * 8 / 10 - milliseconds(10);
    config.totem.netmtu = 65536;
    config.totem.adaptive_window = config.totem.quick_requests = config.totem.quick_rest = true;
    config.session = world().chance.next() | 1;
    return config;
}

}  // namespace

Member::Member(Machine& machine, const Settings& settings, std::uint64_t& ring_sequence)
    : machine_(machine), ring_sequence_(ring_sequence) {
    world().current = &machine;
    auto opened = transport::open_rdma(transport_config(machine.id, settings), Bytes(128, 'k'),
                                       {static_cast<std::uint64_t>(world().now.ns), true});
    if (!opened) {
        world().fail("Start: " + opened.error().text);
        return;
    }
    transport_ = std::move(*opened);
    node::Transport& network = *this;
    node_ = std::make_unique<node::Node>(node_config(machine.id, settings), ring_sequence, network);
    node_->attach(service_set(sync::kCpg), this);
    tick();
    node_->start(world().now);
    more_ = true;
}

Member::~Member() {
    world().current = &machine_;
    node_.reset();
    transport_.reset();
    end_process(machine_);
}

Instant Member::deadline() const {
    if (machine_.signalled || more_ || !looped_.empty() || step_) return world().now;
    return std::min({node_->deadline(), standstill_.deadline(), tick_due_});
}

bool Member::readable() const {
    pollfd poller{transport_->descriptors()[0], POLLIN, 0};
    return ::poll(&poller, 1, 0) != 0;
}

// As a round of the membership process.
void Member::run() {
    const Instant now = world().now;
    world().current = &machine_;
    for (const Bytes& frame : std::exchange(looped_, {})) node_->on_frame(frame, now);
    if (std::exchange(machine_.signalled, false) || more_) {
        constexpr int kSpins = 100;
        int rounds = 0;
        for (; rounds < kSpins && (more_ || readable()); ++rounds)
            more_ = transport_->receive([&](ByteView frame) { node_->on_frame(frame, now); }) == transport::Received::more;
        if (rounds == kSpins)
            world().fail("No spinning: a descriptor of node " + std::to_string(machine_.id) + " stays readable");
    }
    if (standstill_.due(node_->totem().counters(), now)) transport_->stands_still(now);
    if (transport_->take_rerouted()) node_->repeat_token(now);
    if (node_->deadline() <= now) node_->on_time(now);
    if (const auto round = std::exchange(step_, {})) node_->sync_done(sync::kCpg, *round, now);
    if (now >= message_due_) send_message();
    transport_->flush();
    for (const node::Event& event : node_->take_events()) members_lost_ += event.left.size();
    if (now >= tick_due_) tick();
}

void Member::tick() {
    tick_due_ = world().now + milliseconds(250) + world().hop();
    for (const auto& [id, peer] : node_->heartbeats().peers())
        if (peer.loses_heartbeats_of(machine_.id)) transport_->doubt(id, world().now, peer.session_since);
    transport_->on_time(world().now);
    const std::size_t most = transport_->frame_max();
    node_->limit_frames(most != 0 ? most : SIZE_MAX, transport_->packet_max());
}

void Member::send_message() {
    message_due_ = world().now + milliseconds(world().chance.between(500, 2500));
    const auto size = static_cast<std::uint32_t>(world().chance.percent(20) ? 6000 : 100);
    Bytes body;
    wire::encode_service_header(sync::kCpg << 16, size, body);
    body.resize(size);
    (void)node_->submit(service_set(sync::kCpg), body, Guarantee::agreed, true, true, world().now);
}

bool Member::shows_up(NodeId peer, unsigned link) const {
    return std::ranges::any_of(transport_->links(), [&](const transport::LinkState& state) {
        return state.peer == peer && state.link == link && state.connected;
    });
}

}  // namespace motet::sim::fabric
