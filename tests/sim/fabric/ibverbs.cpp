// libibverbs and the adapter behind it: queue pairs for datagrams, and address handles that never follow a change.
#include <algorithm>
#include <cerrno>
#include <cstring>

#include "tests/sim/fabric/model.h"

#undef ibv_query_port
#undef ibv_reg_mr

namespace motet::sim::fabric {
namespace {

constexpr std::uint32_t kRouteHeaderSize = 40;

struct CompletionChannel : ibv_comp_channel {
    Events<ibv_cq*> events;
};

struct CompletionQueue : ibv_cq {
    std::deque<ibv_wc> completions;
    bool armed = false;
    unsigned unacknowledged = 0;

    void add(const ibv_wc& completion) {
        completions.push_back(completion);
        if (completions.size() > static_cast<std::size_t>(cqe)) world().fail("Verbs: a completion queue overflows");
        if (std::exchange(armed, false)) static_cast<CompletionChannel*>(channel)->events.push(this);
    }
};

struct AddressHandle : ibv_ah {
    ibv_ah_attr to{};
    std::shared_ptr<bool> exists = std::make_shared<bool>(true);
};

Context& context_of(ibv_context* context) { return *static_cast<Context*>(context); }

template <class Object>
Object* make_object(ibv_context* context) {
    if (!context_of(context).adapter().present) return errno = EIO, nullptr;
    auto* const object = new Object{};
    object->context = context;
    ++context_of(context).objects;
    return object;
}

template <class Object>
int destroy_object(Object* object) {
    --context_of(object->context).objects;
    delete object;
    return 0;
}

Port* port_of(ibv_context* context, unsigned number) {
    for (Port& port : context_of(context).adapter().machine->ports)
        if (port.device == context->device && port.number == number && port.device->present) return &port;
    return nullptr;
}

}  // namespace

struct QueuePair : ibv_qp {
    Port* port = nullptr;
    std::uint16_t pkey_index = 0;
    std::uint32_t sends_max = 0;
    std::uint64_t posted = 0, executed = 0;
    std::deque<std::pair<std::uint64_t, ibv_sge>> receives;
    std::set<std::uint16_t> groups;
    std::shared_ptr<bool> exists = std::make_shared<bool>(true);

    bool works() const {
        return state == IBV_QPS_RTS && context->device == port->device && port->forwards() &&
               pkey_index == port->pkey_index;
    }
    bool receive(const Bytes& datagram, std::uint32_t source) {
        if (!works() || receives.empty() || datagram.size() + kRouteHeaderSize > receives.front().second.length)
            return false;
        const auto [id, buffer] = receives.front();
        receives.pop_front();
        // NOLINTNEXTLINE(performance-no-int-to-ptr): verbs pass addresses as numbers
        std::memcpy(reinterpret_cast<char*>(buffer.addr) + kRouteHeaderSize, datagram.data(), datagram.size());
        ibv_wc completion{};
        completion.wr_id = id;
        completion.byte_len = datagram.size() + kRouteHeaderSize;
        completion.src_qp = source;
        static_cast<CompletionQueue*>(recv_cq)->add(completion);
        return true;
    }
};

namespace {

void forward(const QueuePair& from, const ibv_ah_attr& to, std::uint32_t queue_pair, const Bytes& datagram) {
    const Port& own = *from.port;
    if (!from.works() || (world().roce && (to.grh.sgid_index != own.gid_index || !own.has_address))) return;
    const bool to_group = to.dlid == world().subnets[own.link].group_lid;
    for (Machine& machine : world().machines) {
        Port& port = machine.ports[own.link];
        if ((to_group ? !port.in_group : port.lid != to.dlid) || (world().roce && !port.has_address)) continue;
        for (QueuePair* each : port.queue_pairs) {
            if (to_group ? !each->groups.contains(to.dlid) : each->qp_num != queue_pair) continue;
            if (each->receive(datagram, from.qp_num) && !to_group) port.got_from[own.machine->id] = world().now;
        }
    }
}

int post_send(ibv_qp* qp, ibv_send_wr* first, ibv_send_wr** bad) {
    auto* const self = static_cast<QueuePair*>(qp);
    for (ibv_send_wr* work = first; work != nullptr; work = work->next) {
        if (self->posted - self->executed == self->sends_max) return *bad = work, ENOMEM;
        ++self->posted;
        const auto& handle = *static_cast<AddressHandle*>(work->wr.ud.ah);
        // NOLINTNEXTLINE(performance-no-int-to-ptr): verbs pass addresses as numbers
        const auto* const bytes = reinterpret_cast<const std::uint8_t*>(work->sg_list->addr);
        const auto execute = [self, exists = self->exists, to = handle.to, has_handle = handle.exists, request = *work,
                              datagram = Bytes(bytes, bytes + work->sg_list->length)] {
            if (!*exists) return;
            ++self->executed;
            if (!*has_handle) return world().fail("Verbs: an address handle is destroyed before its send has left");
            forward(*self, to, request.wr.ud.remote_qpn, datagram);
            ibv_wc completion{};
            completion.wr_id = request.wr_id;
            if ((request.send_flags & IBV_SEND_SIGNALED) != 0)
                static_cast<CompletionQueue*>(self->send_cq)->add(completion);
        };
        // The same delay for all keeps their order.
        if (self->port->hangs)
            self->port->held_sends.emplace_back(execute);
        else
            world().after(microseconds(50), execute);
    }
    return 0;
}

int post_recv(ibv_qp* qp, ibv_recv_wr* first, ibv_recv_wr** /*bad*/) {
    for (; first != nullptr; first = first->next)
        static_cast<QueuePair*>(qp)->receives.emplace_back(first->wr_id, *first->sg_list);
    return 0;
}

int poll_cq(ibv_cq* cq, int most, ibv_wc* out) {
    auto& completions = static_cast<CompletionQueue*>(cq)->completions;
    int count = 0;
    for (; count < most && !completions.empty(); completions.pop_front()) out[count++] = completions.front();
    return count;
}

}  // namespace
}  // namespace motet::sim::fabric

using namespace motet::sim::fabric;

ibv_device** ibv_get_device_list(int* /*count*/) { return errno = ENOSYS, nullptr; }
void ibv_free_device_list(ibv_device** /*list*/) {}
const char* ibv_get_device_name(ibv_device* device) { return device->name; }
const char* ibv_wc_status_str(ibv_wc_status /*status*/) { return "error"; }

ibv_context* ibv_open_device(ibv_device* device) {
    if (!static_cast<Device*>(device)->present) return errno = ENODEV, nullptr;
    auto* const context = new Context{};
    context->device = device;
    context->cmd_fd = context->commands.fd();
    context->async_fd = context->events.fd();
    context->ops.post_send = post_send;
    context->ops.post_recv = post_recv;
    context->ops.poll_cq = poll_cq;
    context->ops.req_notify_cq = [](ibv_cq* cq, int) { return static_cast<CompletionQueue*>(cq)->armed = true, 0; };
    context->adapter().contexts.insert(context);
    return context;
}

int ibv_close_device(ibv_context* context) {
    Context* const self = &context_of(context);
    if (self->objects != 0) world().fail("Verbs: a device is closed before its objects");
    self->adapter().contexts.erase(self);
    ::close(self->cmd_fd);
    ::close(self->async_fd);
    delete self;
    return 0;
}

int ibv_get_async_event(ibv_context* context, ibv_async_event* event) {
    const auto next = context_of(context).events.pop();
    return next ? *event = *next, 0 : -1;
}

// Only events of queues are counted, and none of those is raised.
void ibv_ack_async_event(ibv_async_event* /*event*/) {}

int ibv_query_port(ibv_context* context, std::uint8_t port_num, _compat_ibv_port_attr* port_attr) {
    const Port* const port = port_of(context, port_num);
    if (port == nullptr) return errno = EIO;
    auto& out = *reinterpret_cast<ibv_port_attr*>(port_attr);
    out.state = port->active ? IBV_PORT_ACTIVE : IBV_PORT_DOWN;
    out.active_mtu = world().roce && port->link == 1 ? IBV_MTU_1024 : IBV_MTU_4096;
    out.link_layer = world().roce ? IBV_LINK_LAYER_ETHERNET : IBV_LINK_LAYER_INFINIBAND;
    return 0;
}

ibv_pd* ibv_alloc_pd(ibv_context* context) { return make_object<ibv_pd>(context); }
int ibv_dealloc_pd(ibv_pd* pd) { return destroy_object(pd); }
ibv_mr* ibv_reg_mr(ibv_pd* pd, void* /*addr*/, std::size_t /*length*/, int /*access*/) {
    return make_object<ibv_mr>(pd->context);
}
ibv_mr* ibv_reg_mr_iova2(ibv_pd* pd, void* /*addr*/, std::size_t /*length*/, std::uint64_t /*iova*/, unsigned /*access*/) {
    return make_object<ibv_mr>(pd->context);
}
int ibv_dereg_mr(ibv_mr* mr) { return destroy_object(mr); }

ibv_comp_channel* ibv_create_comp_channel(ibv_context* context) {
    auto* const channel = make_object<CompletionChannel>(context);
    if (channel != nullptr) channel->fd = channel->events.fd();
    return channel;
}

int ibv_destroy_comp_channel(ibv_comp_channel* channel) {
    ::close(channel->fd);
    return destroy_object(static_cast<CompletionChannel*>(channel));
}

ibv_cq* ibv_create_cq(ibv_context* context, int cqe, void* /*cq_context*/, ibv_comp_channel* channel, int /*comp_vector*/) {
    auto* const queue = make_object<CompletionQueue>(context);
    if (queue != nullptr) queue->cqe = cqe, queue->channel = channel;
    return queue;
}

int ibv_destroy_cq(ibv_cq* cq) {
    auto* const queue = static_cast<CompletionQueue*>(cq);
    if (queue->unacknowledged != 0) world().fail("No waiting: a queue is destroyed before its events are acknowledged");
    static_cast<CompletionChannel*>(cq->channel)->events.erase_if([cq](const ibv_cq* each) { return each == cq; });
    return destroy_object(queue);
}

int ibv_get_cq_event(ibv_comp_channel* channel, ibv_cq** cq, void** /*cq_context*/) {
    const auto next = static_cast<CompletionChannel*>(channel)->events.pop();
    if (!next) return -1;
    ++static_cast<CompletionQueue*>(*cq = *next)->unacknowledged;
    return 0;
}

void ibv_ack_cq_events(ibv_cq* cq, unsigned nevents) { static_cast<CompletionQueue*>(cq)->unacknowledged -= nevents; }

ibv_qp* ibv_create_qp(ibv_pd* pd, ibv_qp_init_attr* qp_init_attr) {
    auto* const qp = make_object<QueuePair>(pd->context);
    if (qp == nullptr) return nullptr;
    qp->qp_num = ++world().numbers;
    qp->send_cq = qp_init_attr->send_cq;
    qp->recv_cq = qp_init_attr->recv_cq;
    qp->sends_max = qp_init_attr->cap.max_send_wr;
    return qp;
}

int ibv_modify_qp(ibv_qp* qp, ibv_qp_attr* attr, int attr_mask) {
    auto* const self = static_cast<QueuePair*>(qp);
    const int needed = attr->qp_state == IBV_QPS_INIT  ? IBV_QP_PKEY_INDEX | IBV_QP_PORT | IBV_QP_QKEY
                       : attr->qp_state == IBV_QPS_RTS ? IBV_QP_SQ_PSN
                                                       : 0;
    if (attr->qp_state != qp->state + 1 || attr_mask != (needed | IBV_QP_STATE)) return errno = EINVAL;
    if (attr->qp_state == IBV_QPS_INIT) {
        self->port = port_of(qp->context, attr->port_num);
        if (self->port == nullptr) return errno = EINVAL;
        self->port->queue_pairs.insert(self);
        self->pkey_index = attr->pkey_index;
    }
    qp->state = attr->qp_state;
    return 0;
}

int ibv_destroy_qp(ibv_qp* qp) {
    auto* const self = static_cast<QueuePair*>(qp);
    if (!self->groups.empty()) world().fail("Verbs: a queue pair is destroyed while it is in a group");
    if (self->port != nullptr) self->port->queue_pairs.erase(self);
    *self->exists = false;
    return destroy_object(self);
}

int ibv_attach_mcast(ibv_qp* qp, const ibv_gid* /*gid*/, std::uint16_t lid) {
    static_cast<QueuePair*>(qp)->groups.insert(lid);
    return 0;
}

int ibv_detach_mcast(ibv_qp* qp, const ibv_gid* /*gid*/, std::uint16_t lid) {
    return static_cast<QueuePair*>(qp)->groups.erase(lid) != 0 ? 0 : EINVAL;
}

ibv_ah* ibv_create_ah(ibv_pd* pd, ibv_ah_attr* attr) {
    auto* const handle = make_object<AddressHandle>(pd->context);
    if (handle != nullptr) handle->to = *attr;
    return handle;
}

int ibv_destroy_ah(ibv_ah* ah) {
    *static_cast<AddressHandle*>(ah)->exists = false;
    return destroy_object(static_cast<AddressHandle*>(ah));
}
