// librdmacm, the kernel's connection manager behind it, and the answers of the subnet manager.
#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "tests/sim/fabric/model.h"

namespace motet::sim::fabric {
namespace {

constexpr int kUnsupported = 1, kRejected = 2;  // a query's status: nobody listens; the listener says no

struct ManagerEvent : rdma_cm_event {
    Bytes data;
};

struct EventChannel : rdma_event_channel {
    Events<ManagerEvent> events;
    int ids = 0;
};

std::string text_of(const sockaddr* address) {
    std::array<char, INET_ADDRSTRLEN> text{};
    return inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr, text.data(), text.size());
}

// The library notices that a device is gone only when it lists the devices, and only if that list is not empty.
void list_devices(Machine& machine) {
    if (std::ranges::none_of(machine.devices, &Device::present)) return;
    for (auto& [device, shared] : machine.shared) shared.dead = !device->present;
    std::erase_if(machine.shared, [](const auto& each) {
        return each.second.dead && each.second.ids == 0 && ibv_close_device(each.second.context) == 0;
    });
}

}  // namespace

struct Id : rdma_cm_id {
    Port* port = nullptr;
    unsigned interface = 0;  // as it was at the binding
    std::uint8_t gid_index = 0;
    bool listens = false;
    std::string peer;
    std::uint16_t peer_lid = 0;
    enum class Membership : std::uint8_t { none, asked, held, lost } membership = Membership::none;
    int unacknowledged = 0;
    // What is under way for it happens only while this holds.
    std::shared_ptr<bool> wanted = std::make_shared<bool>(true);
    Id* asker = nullptr;
    std::shared_ptr<bool> asker_waits;

    EventChannel& events() const { return *static_cast<EventChannel*>(channel); }
    bool usable() const { return port != nullptr && *wanted; }

    void use(Port& at) {
        Machine& machine = *at.machine;
        Machine* const running = std::exchange(world().current, &machine);
        if (!machine.shared.contains(at.device)) {
            list_devices(machine);
            machine.shared[at.device].context = static_cast<Context*>(ibv_open_device(at.device));
        }
        world().current = running;
        ++machine.shared[at.device].ids;
        verbs = machine.shared[at.device].context;
        port = &at;
        port_num = at.number;
        interface = at.interface;
        gid_index = at.gid_index;
        at.ids.insert(this);
    }
    void tell(rdma_cm_event_type type, int status = 0, const rdma_ud_param& param = {}, Bytes data = {}) {
        ManagerEvent told{};
        told.id = this;
        told.event = type;
        told.status = status;
        told.param.ud = param;
        told.data = std::move(data);
        events().events.push(std::move(told));
    }
    rdma_ud_param way_to(std::uint16_t lid, std::uint8_t gid, std::uint32_t queue_pair) const {
        rdma_ud_param param{};
        param.ah_attr.dlid = lid;
        param.ah_attr.port_num = port_num;
        param.ah_attr.grh.sgid_index = gid;
        param.qp_num = queue_pair;
        return param;
    }
};

namespace {

void later(Duration delay, const std::shared_ptr<bool>& wanted, const std::function<void()>& action) {
    world().after(delay, [wanted, action] {
        if (*wanted) action();
    });
}

// A request is sent so many times, and an answer to any of them counts until the last has timed out.
struct Request {
    std::shared_ptr<bool> wanted;
    int tries;
    Duration every;
    std::function<bool()> heard;
    Duration latency;
    std::function<void(bool answered)> done;
};

void send_request(Request request) {
    const Duration left = request.every * request.tries;
    if (request.tries == 0) return request.done(false);
    if (request.heard() && request.latency < left)
        return later(request.latency, request.wanted, [request] { request.done(true); });
    --request.tries;
    later(request.every, request.wanted, [request] { send_request(request); });
}

Duration manager_latency(const Id& id) { return world().roce ? world().hop() : world().subnets[id.port->link].latency; }

void answer(const Port& from, Id* asker, const std::shared_ptr<bool>& waits, int status, std::uint32_t queue_pair,
            const Bytes& data) {
    if (!from.forwards() || from.hangs) return;
    later(world().hop(), waits, [=] {
        if (!asker->port->forwards()) return;
        *waits = false;
        if (status != 0) return asker->tell(RDMA_CM_EVENT_UNREACHABLE, status);
        asker->tell(RDMA_CM_EVENT_ESTABLISHED, 0, asker->way_to(asker->peer_lid, asker->gid_index, queue_pair), data);
    });
}

// The query goes by the path that was resolved, be that stale by now.
void send_query(Id* id, const Bytes& data, int tries) {
    if (tries == 0) return id->tell(RDMA_CM_EVENT_UNREACHABLE, -ETIMEDOUT);
    later(milliseconds(4096), id->wanted, [=] { send_query(id, data, tries - 1); });
    Port* const to = world().port_at(id->port->link, id->peer_lid);
    if (to == nullptr || !to->forwards() || !id->port->forwards() || id->port->hangs) return;
    const auto listener = std::ranges::find_if(to->ids, [](const Id* each) { return each->listens && *each->wanted; });
    if (listener == to->ids.end()) return answer(*to, id, id->wanted, kUnsupported, 0, {});
    if ((*listener)->interface != to->interface || !to->has_address) return answer(*to, id, id->wanted, kRejected, 0, {});
    rdma_cm_id* made = nullptr;
    rdma_create_id((*listener)->channel, &made, (*listener)->context, RDMA_PS_UDP);
    auto* const request = static_cast<Id*>(made);
    request->use(*to);
    request->asker = id;
    request->asker_waits = id->wanted;
    request->tell(RDMA_CM_EVENT_CONNECT_REQUEST, 0, {}, data);
}

}  // namespace

void tell_removal(Port& port) {
    for (Id* id : port.ids) {
        if (id->verbs->device != port.device) continue;
        *id->wanted = false;
        id->tell(RDMA_CM_EVENT_DEVICE_REMOVAL);
    }
}

void tell_bond_failover(Port& port) {
    for (Id* id : port.ids)
        if (*id->wanted) id->tell(RDMA_CM_EVENT_ADDR_CHANGE);
}

// The kernel forgets the membership and tells the subnet manager nothing, so the switches may go on forwarding.
void end_memberships(Port& port) {
    for (Id* id : port.ids) {
        if (world().roce || id->membership != Id::Membership::held || !*id->wanted) continue;
        id->membership = Id::Membership::lost;
        id->tell(RDMA_CM_EVENT_MULTICAST_ERROR, -ENETRESET);
    }
}

void end_process(Machine& machine) {
    if (machine.channels != 0) world().fail("Verbs: a channel outlives the transport");
    for (const auto& [device, shared] : std::exchange(machine.shared, {})) ibv_close_device(shared.context);
    if (std::ranges::any_of(machine.devices, &Device::is_held)) world().fail("Verbs: a context outlives the transport");
}

}  // namespace motet::sim::fabric

using namespace motet;
using namespace motet::sim::fabric;

rdma_event_channel* rdma_create_event_channel() {
    Machine& machine = *world().current;
    if (machine.shared.empty() && std::ranges::none_of(machine.devices, &Device::present)) return errno = ENODEV, nullptr;
    auto* const channel = new EventChannel{};
    channel->fd = channel->events.fd();
    ++machine.channels;
    return channel;
}

void rdma_destroy_event_channel(rdma_event_channel* channel) {
    // The kernel ends the requests that were never read.
    for (Port& port : world().current->ports)
        for (Id* id : std::set(port.ids))
            if (id->channel == channel && id->asker != nullptr) rdma_destroy_id(id);
    if (static_cast<EventChannel*>(channel)->ids != 0) world().fail("Verbs: a channel is destroyed before its identifiers");
    --world().current->channels;
    ::close(channel->fd);
    delete static_cast<EventChannel*>(channel);
}

int rdma_get_cm_event(rdma_event_channel* channel, rdma_cm_event** event) {
    auto next = static_cast<EventChannel*>(channel)->events.pop();
    if (!next) return -1;
    auto* const taken = new ManagerEvent(std::move(*next));
    taken->param.ud.private_data = taken->data.data();
    taken->param.ud.private_data_len = taken->data.size();
    ++static_cast<Id*>(taken->id)->unacknowledged;
    *event = taken;
    return 0;
}

int rdma_ack_cm_event(rdma_cm_event* event) {
    --static_cast<Id*>(event->id)->unacknowledged;
    delete static_cast<ManagerEvent*>(event);
    return 0;
}

int rdma_create_id(rdma_event_channel* channel, rdma_cm_id** id, void* context, rdma_port_space /*ps*/) {
    if (channel == nullptr) return world().fail("No waiting: each call on an identifier without a channel blocks"), -1;
    *id = new Id{};
    (*id)->channel = channel;
    (*id)->context = context;
    ++static_cast<EventChannel*>(channel)->ids;
    return 0;
}

int rdma_destroy_id(rdma_cm_id* id) {
    auto* const self = static_cast<Id*>(id);
    if (self->unacknowledged != 0)
        world().fail("No waiting: an identifier is destroyed before its events are acknowledged");
    rdma_leave_multicast(id, nullptr);
    *self->wanted = false;
    self->events().events.erase_if([id](const ManagerEvent& event) { return event.id == id; });
    --self->events().ids;
    if (Port* const port = self->port) {
        port->ids.erase(self);
        if (self->listens)
            for (Id* request : std::set(port->ids))
                if (request->asker != nullptr && request->channel == id->channel) rdma_destroy_id(request);
        const auto shared = port->machine->shared.find(static_cast<Device*>(id->verbs->device));
        if (--shared->second.ids == 0 && shared->second.dead)
            ibv_close_device(id->verbs), port->machine->shared.erase(shared);
    }
    delete self;
    return 0;
}

int rdma_bind_addr(rdma_cm_id* id, sockaddr* addr) {
    for (Port& port : world().current->ports)
        if (port.address == text_of(addr) && port.has_address && port.device->present)
            return static_cast<Id*>(id)->use(port), 0;
    return errno = EADDRNOTAVAIL, -1;
}

int rdma_listen(rdma_cm_id* id, int /*backlog*/) { return static_cast<Id*>(id)->listens = true, 0; }

int rdma_init_qp_attr(rdma_cm_id* id, ibv_qp_attr* qp_attr, int* qp_attr_mask) {
    const auto& self = *static_cast<Id*>(id);
    if (!self.usable()) return errno = ENXIO, -1;
    qp_attr->pkey_index = self.port->pkey_index;
    qp_attr->port_num = id->port_num;
    qp_attr->qkey = RDMA_UDP_QKEY;
    *qp_attr_mask = IBV_QP_STATE | IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_QKEY;
    return 0;
}

// Over InfiniBand, ARP needs the subnet manager too.
int rdma_resolve_addr(rdma_cm_id* id, sockaddr* src_addr, sockaddr* dst_addr, int timeout_ms) {
    auto* const self = static_cast<Id*>(id);
    if (rdma_bind_addr(id, src_addr) != 0) return -1;
    self->peer = text_of(dst_addr);
    const auto heard = [self] {
        const Port* const peer = world().port_of(self->port->link, self->peer);
        if (peer != nullptr) self->peer_lid = peer->lid;
        return peer != nullptr && world().manages(*peer) && world().manages(*self->port) && !peer->hangs &&
               !self->port->hangs;
    };
    send_request({self->wanted, 1, milliseconds(timeout_ms), heard, world().hop(), [self](bool answered) {
                      self->tell(answered ? RDMA_CM_EVENT_ADDR_RESOLVED : RDMA_CM_EVENT_ADDR_ERROR,
                                 answered ? 0 : -ETIMEDOUT);
                  }});
    return 0;
}

int rdma_resolve_route(rdma_cm_id* id, int timeout_ms) {
    auto* const self = static_cast<Id*>(id);
    // For a moment after each event the kernel has no handle for the manager.
    if (!self->usable() || (!world().manages(*self->port) && world().chance.percent(30))) return errno = EAGAIN, -1;
    const auto heard = [self] {
        if (const Port* const peer = world().port_of(self->port->link, self->peer); peer != nullptr && !world().roce)
            self->peer_lid = peer->lid;
        return world().roce || world().manages(*self->port);
    };
    send_request({self->wanted, 11, milliseconds(timeout_ms / 10), heard, manager_latency(*self), [self](bool answered) {
                      self->tell(answered ? RDMA_CM_EVENT_ROUTE_RESOLVED : RDMA_CM_EVENT_ROUTE_ERROR,
                                 answered ? 0 : -ETIMEDOUT);
                  }});
    return 0;
}

int rdma_connect(rdma_cm_id* id, rdma_conn_param* conn_param) {
    auto* const self = static_cast<Id*>(id);
    const auto* const data = static_cast<const std::uint8_t*>(conn_param->private_data);
    later(world().hop(), self->wanted,
          [self, copy = Bytes(data, data + conn_param->private_data_len)] { send_query(self, copy, 16); });
    return 0;
}

int rdma_accept(rdma_cm_id* id, rdma_conn_param* conn_param) {
    const auto& self = *static_cast<Id*>(id);
    const auto* const data = static_cast<const std::uint8_t*>(conn_param->private_data);
    answer(*self.port, self.asker, self.asker_waits, 0, conn_param->qp_num,
           Bytes(data, data + conn_param->private_data_len));
    return 0;
}

int rdma_reject(rdma_cm_id* id, const void* /*private_data*/, std::uint8_t /*private_data_len*/) {
    const auto& self = *static_cast<Id*>(id);
    answer(*self.port, self.asker, self.asker_waits, kRejected, 0, {});
    return 0;
}

int rdma_join_multicast(rdma_cm_id* id, sockaddr* /*addr*/, void* /*context*/) {
    auto* const self = static_cast<Id*>(id);
    if (self->membership != Id::Membership::none) world().fail("Verbs: a group is joined twice");
    if (!self->usable() || self->interface != self->port->interface) return errno = ENODEV, -1;
    self->membership = Id::Membership::asked;
    Port& port = *self->port;
    // The request belongs to the port: it goes on after a leave, and serves whoever has joined by its end.
    if (std::exchange(port.joins, true)) return 0;
    const auto done = [&port](bool answered) {
        port.joins = false;
        for (Id* each : port.ids) {
            if (each->membership != Id::Membership::asked || !*each->wanted) continue;
            each->membership = answered ? Id::Membership::held : Id::Membership::lost;
            port.in_group = port.in_group || answered;
            each->tell(answered ? RDMA_CM_EVENT_MULTICAST_JOIN : RDMA_CM_EVENT_MULTICAST_ERROR, answered ? 0 : -ETIMEDOUT,
                       each->way_to(world().subnets[port.link].group_lid, port.gid_index, 0xFFFFFF));
        }
    };
    const auto heard = [&port] { return world().roce || world().manages(port); };
    send_request({std::make_shared<bool>(true), 4, seconds(3), heard, manager_latency(*self), done});
    return 0;
}

int rdma_leave_multicast(rdma_cm_id* id, sockaddr* /*addr*/) {
    auto* const self = static_cast<Id*>(id);
    if (self->membership == Id::Membership::held && world().manages(*self->port)) self->port->in_group = false;
    self->membership = Id::Membership::none;
    self->events().events.erase_if([id](const ManagerEvent& event) {
        return event.id == id &&
               (event.event == RDMA_CM_EVENT_MULTICAST_JOIN || event.event == RDMA_CM_EVENT_MULTICAST_ERROR);
    });
    return 0;
}

// The transport asks for this list only to make the library look at the devices again, which the model always does.
ibv_context** rdma_get_devices(int* /*num_devices*/) { return nullptr; }
void rdma_free_devices(ibv_context** /*list*/) {}
