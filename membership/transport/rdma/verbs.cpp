// A Fabric on librdmacm and libibverbs. One thread; every descriptor is non-blocking.
#include <arpa/inet.h>
#include <infiniband/verbs.h>
#include <rdma/rdma_cma.h>
#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <map>
#include <optional>
#include <vector>

#include "libs/base/log.h"
#include "membership/transport/rdma/binding.h"
#include "membership/transport/rdma/fabric.h"
#include "libs/net/address.h"

namespace motet::transport::rdma {
namespace {

constexpr std::size_t kRouteHeader = 40;            // in front of every received datagram, used or not
constexpr std::uint32_t kInfinibandMtu = 2048;      // default there: groups commonly have no more
constexpr std::uint32_t kInlineWanted = 256;
constexpr int kAddressMs = 1000, kListenBacklog = 64;
constexpr int kRouteMs = 5000;                      // the kernel asks the subnet manager ten times in that time
constexpr std::uint64_t kSendMark = std::uint64_t{1} << 32;
constexpr std::size_t kAskersMax = 64;              // queries waiting for our answer: it follows at once
constexpr int kRefused = 2;                         // status of UNREACHABLE when the peer said no

Ticket ticket_of(const rdma_cm_id* id) { return reinterpret_cast<std::uintptr_t>(id->context); }

class Verbs final : public Fabric {
public:
    ~Verbs() override { close(false); }

    Result<Opened> open(const FabricConfig& config) override;
    bool is_missing() const override { return missing_; }
    void close(bool removed) override;
    bool has_lost_interface() const override { return binding_.has_lost_interface(); }
    bool rebind() override;
    std::span<const int> descriptors() const override { return descriptors_; }
    bool next(Event& event) override;
    bool next(Condition& condition) override;
    bool resolve_address(Ticket ticket, const std::string& peer) override;
    bool resolve_route(Ticket ticket) override;
    bool ask(Ticket ticket, ByteView data) override;
    void abandon(Ticket ticket) override;
    void accept(Asker asker, ByteView data) override;
    void reject(Asker asker) override;
    void forget(Handle handle) override;
    bool join(const std::string& group) override;
    void leave() override;
    std::span<std::uint8_t> send_buffer(std::uint32_t slot) override {
        return {arena_ + (config_.receive_depth + slot % config_.send_slots) * slot_size_, mtu_};
    }
    ByteView received(std::uint32_t slot, std::uint32_t length) override {
        return {arena_ + slot % config_.receive_depth * slot_size_ + kRouteHeader, std::min(length, mtu_)};
    }
    Posted post(std::span<const Send> sends) override;
    bool repost(std::span<const std::uint32_t> slots) override;
    std::size_t poll(std::span<Completion> out) override;
    bool arm() override;

private:
    Result<Opened> open_all();
    Error failed(const char* what) const;
    Status listen();
    Status make_queues();
    Status start_queue_pair(ibv_qp_attr attributes, int mask);
    Status make_arena();
    bool attach(const ibv_ah_attr& group);
    void detach();
    bool has_lost_partition() const;
    Handle keep(ibv_ah* handle);
    std::size_t poll(ibv_cq* queue, bool send, std::span<Completion> out);

    FabricConfig config_;
    Binding binding_;
    rdma_cm_id* listener_ = nullptr;
    // The link's own: the connection manager's is shared by all ports of a device, and so would their events be.
    ibv_context* context_ = nullptr;
    ibv_qp* queue_pair_ = nullptr;
    std::uint16_t partition_index_ = 0;
    ibv_pd* domain_ = nullptr;
    ibv_comp_channel* completions_ = nullptr;
    ibv_cq *receive_queue_ = nullptr, *send_queue_ = nullptr;
    ibv_mr* region_ = nullptr;
    std::uint8_t* arena_ = nullptr;
    std::size_t arena_size_ = 0, slot_size_ = 0;
    std::uint32_t mtu_ = 0, inline_max_ = 0;
    std::map<Ticket, rdma_cm_id*> queries_;
    std::map<Asker, rdma_cm_id*> askers_;
    Asker last_asker_ = 0;
    std::vector<ibv_ah*> handles_;
    Address group_;
    std::optional<ibv_ah_attr> attached_;
    bool joined_ = false, missing_ = false;
    std::vector<int> descriptors_;
};

Error Verbs::failed(const char* what) const {
    return error("%s: %s: %s", config_.address.c_str(), what, std::strerror(errno));
}

Result<Opened> Verbs::open(const FabricConfig& config) {
    config_ = config;
    Result<Opened> opened = open_all();
    if (!opened) close(false);
    return opened;
}

Result<Opened> Verbs::open_all() {
    missing_ = true;
    if (Status bound = binding_.bind(config_.address); !bound)
        return config_.has_drivers ? bound.error()
                                   : error("this machine had no RDMA device when Motet started; load the adapter's driver, then restart Motet");
    rdma_cm_id* const id = binding_.id();
    const char* const device = ibv_get_device_name(id->verbs->device);
    // Before the port is looked at, so that no change of it is missed.
    context_ = ibv_open_device(id->verbs->device);
    if (context_ == nullptr || !set_nonblocking(context_->async_fd)) return failed(device);
    ibv_port_attr port{};
    if (ibv_query_port(context_, id->port_num, &port) != 0) return failed("port");
    if (port.state != IBV_PORT_ACTIVE)
        return error("%s port %u %s", device, id->port_num, port.state == IBV_PORT_DOWN ? "has no carrier" : "waits for a subnet manager");
    ibv_qp_attr attributes{};
    attributes.qp_state = IBV_QPS_INIT;
    int mask = 0;
    if (rdma_init_qp_attr(id, &attributes, &mask) != 0) return failed("the port lacks the partition of this interface");
    missing_ = false;

    mtu_ = 128u << port.active_mtu;
    if (config_.mtu_max != 0) mtu_ = std::min(mtu_, config_.mtu_max);
    else if (port.link_layer == IBV_LINK_LAYER_INFINIBAND) mtu_ = std::min(mtu_, kInfinibandMtu);
    if (Status made = make_queues(); !made) return made.error();
    if (Status started = start_queue_pair(attributes, mask); !started) return started.error();
    if (Status made = make_arena(); !made) return made.error();
    std::vector<std::uint32_t> all(config_.receive_depth);
    for (std::uint32_t i = 0; i < all.size(); ++i) all[i] = i;
    if (!repost(all)) return failed("posting receives");
    if (!arm()) return failed("waiting for completions");

    if (Status listens = listen(); !listens) return listens.error();
    descriptors_ = {binding_.channel()->fd, completions_->fd, context_->async_fd};
    return Opened{.device = device, .port = id->port_num, .mtu = mtu_, .queue_pair = queue_pair_->qp_num,
                  .inline_max = inline_max_};
}

Status Verbs::listen() {
    Address service = binding_.own();
    service.set_port(config_.port);
    if (rdma_create_id(binding_.channel(), &listener_, nullptr, RDMA_PS_UDP) != 0) return failed("connection manager");
    if (rdma_bind_addr(listener_, reinterpret_cast<sockaddr*>(&service.storage)) != 0 || rdma_listen(listener_, kListenBacklog) != 0)
        return error("%s: port %u of the connection manager: %s; another program, perhaps another node on this machine, has the port",
                     config_.address.c_str(), config_.port, std::strerror(errno));
    return Done{};
}

bool Verbs::rebind() {
    const auto place = [this] { return std::pair(binding_.id()->verbs, binding_.id()->port_num); };
    const auto before = place();
    leave();
    if (listener_ != nullptr) rdma_destroy_id(std::exchange(listener_, nullptr));
    return binding_.bind(config_.address) && place() == before && !has_lost_partition() && listen();
}

Status Verbs::make_queues() {
    domain_ = ibv_alloc_pd(context_);
    if (domain_ == nullptr) return failed("protection domain");
    completions_ = ibv_create_comp_channel(context_);
    if (completions_ == nullptr || !set_nonblocking(completions_->fd)) return failed("completion channel");
    receive_queue_ = ibv_create_cq(context_, static_cast<int>(config_.receive_depth), nullptr, completions_, 0);
    send_queue_ = ibv_create_cq(context_, static_cast<int>(config_.send_depth), nullptr, completions_, 0);
    if (receive_queue_ == nullptr || send_queue_ == nullptr) return failed("completion queue");
    // Devices grant what they like, and refuse the whole queue pair when asked for more.
    for (inline_max_ = kInlineWanted;; inline_max_ /= 2) {
        ibv_qp_init_attr wanted{};
        wanted.qp_type = IBV_QPT_UD;
        wanted.send_cq = send_queue_;
        wanted.recv_cq = receive_queue_;
        wanted.cap.max_send_wr = config_.send_depth;
        wanted.cap.max_recv_wr = config_.receive_depth;
        wanted.cap.max_send_sge = wanted.cap.max_recv_sge = 1;
        wanted.cap.max_inline_data = inline_max_;
        errno = 0;
        queue_pair_ = ibv_create_qp(domain_, &wanted);
        if (queue_pair_ != nullptr) {
            inline_max_ = wanted.cap.max_inline_data;       // some grant less than they were asked for
            break;
        }
        // Not every driver says that this is the reason, or anything at all.
        if (inline_max_ == 0) return errno != 0 ? failed("queue pair") : error("%s: queue pair: the device refuses it without a reason", config_.address.c_str());
    }
    return Done{};
}

Status Verbs::start_queue_pair(ibv_qp_attr attributes, int mask) {
    partition_index_ = attributes.pkey_index;
    for (const auto& [state, given] : {std::pair<ibv_qp_state, int>{IBV_QPS_INIT, mask}, {IBV_QPS_RTR, IBV_QP_STATE}, {IBV_QPS_RTS, IBV_QP_STATE | IBV_QP_SQ_PSN}}) {
        attributes.qp_state = state;
        attributes.sq_psn = 0;
        if ((errno = ibv_modify_qp(queue_pair_, &attributes, given)) != 0) return failed("starting the queue pair");
    }
    return Done{};
}

Status Verbs::make_arena() {
    slot_size_ = (kRouteHeader + mtu_ + 63) / 64 * 64;
    arena_size_ = (config_.receive_depth + config_.send_slots) * slot_size_;
    void* const at = mmap(nullptr, arena_size_, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED) return failed("memory");
    arena_ = static_cast<std::uint8_t*>(at);
    region_ = ibv_reg_mr(domain_, arena_, arena_size_, IBV_ACCESS_LOCAL_WRITE);
    if (region_ == nullptr && errno == ENOMEM)
        return error("%zu KiB cannot be locked into memory: raise the memory lock limit (LimitMEMLOCK= of the service, ulimit -l) to %zu KiB at least",
                     arena_size_ / 1024, arena_size_ / 1024 + 1024);
    return region_ != nullptr ? Status(Done{}) : Status(failed("registering memory"));
}

// A queue pair that is still in a group cannot be destroyed, and would keep its device from being removed: leave first.
void Verbs::close(bool removed) {
    const auto check = [&](int result, const char* what) {
        if (result != 0 && !removed) MOTET_LOG(debug, "closing %s: %s: %s", config_.address.c_str(), what, std::strerror(errno));
    };
    for (ibv_ah* handle : handles_)
        if (handle != nullptr) check(ibv_destroy_ah(handle), "address handle");
    handles_.clear();
    for (auto& [ticket, id] : queries_) check(rdma_destroy_id(id), "query");
    queries_.clear();
    for (auto& [asker, id] : askers_) check(rdma_destroy_id(id), "asker");
    askers_.clear();
    leave();
    detach();
    if (queue_pair_ != nullptr) check(ibv_destroy_qp(std::exchange(queue_pair_, nullptr)), "queue pair");
    if (region_ != nullptr) check(ibv_dereg_mr(region_), "memory region");
    if (arena_ != nullptr) munmap(arena_, arena_size_);
    region_ = nullptr;
    arena_ = nullptr;
    if (receive_queue_ != nullptr) check(ibv_destroy_cq(receive_queue_), "receive queue");
    if (send_queue_ != nullptr) check(ibv_destroy_cq(send_queue_), "send queue");
    receive_queue_ = send_queue_ = nullptr;
    if (completions_ != nullptr) check(ibv_destroy_comp_channel(completions_), "completion channel");
    if (domain_ != nullptr) check(ibv_dealloc_pd(domain_), "protection domain");
    completions_ = nullptr;
    domain_ = nullptr;
    if (context_ != nullptr) check(ibv_close_device(std::exchange(context_, nullptr)), "device");
    if (listener_ != nullptr) check(rdma_destroy_id(std::exchange(listener_, nullptr)), "listener");
    if (removed) binding_.let_go();
    descriptors_.clear();
    if (binding_.channel() != nullptr) descriptors_ = {binding_.channel()->fd};
}

// --- events

Handle Verbs::keep(ibv_ah* handle) {
    if (handle == nullptr) return kNoHandle;
    const auto free = std::find(handles_.begin(), handles_.end(), nullptr);
    const auto index = static_cast<Handle>(free - handles_.begin());
    if (free == handles_.end()) handles_.push_back(handle);
    else *free = handle;
    return index;
}

bool Verbs::next(Event& event) {
    rdma_cm_event* e = nullptr;
    if (binding_.channel() == nullptr || rdma_get_cm_event(binding_.channel(), &e) != 0) return false;
    event = {};
    event.status = e->status;
    event.ticket = ticket_of(e->id);
    const auto copy = [&](const void* data, std::uint8_t size) {
        const auto* bytes = static_cast<const std::uint8_t*>(data);
        if (bytes != nullptr) event.data.assign(bytes, bytes + size);
    };
    rdma_cm_id* stranger = nullptr;
    switch (e->event) {
        case RDMA_CM_EVENT_ADDR_RESOLVED: event.kind = Event::Kind::address_resolved; break;
        case RDMA_CM_EVENT_ROUTE_RESOLVED: event.kind = Event::Kind::route_resolved; break;
        case RDMA_CM_EVENT_ADDR_ERROR:
        case RDMA_CM_EVENT_ROUTE_ERROR:
        case RDMA_CM_EVENT_CONNECT_ERROR:
        case RDMA_CM_EVENT_UNREACHABLE:
        case RDMA_CM_EVENT_REJECTED:
            event.kind = Event::Kind::failed;
            event.refused = e->event == RDMA_CM_EVENT_REJECTED || (e->event == RDMA_CM_EVENT_UNREACHABLE && e->status == kRefused);
            break;
        case RDMA_CM_EVENT_ESTABLISHED:
            event.kind = Event::Kind::answered;
            copy(e->param.ud.private_data, e->param.ud.private_data_len);
            event.target = {keep(ibv_create_ah(domain_, &e->param.ud.ah_attr)), e->param.ud.qp_num};
            if (event.target.handle == kNoHandle) event.kind = Event::Kind::failed;
            break;
        case RDMA_CM_EVENT_CONNECT_REQUEST:
            event.kind = Event::Kind::asked;
            copy(e->param.ud.private_data, e->param.ud.private_data_len);
            stranger = e->id;
            event.ticket = 0;
            break;
        case RDMA_CM_EVENT_MULTICAST_JOIN:
            event.kind = Event::Kind::joined;
            if (attach(e->param.ud.ah_attr)) event.target = {keep(ibv_create_ah(domain_, &e->param.ud.ah_attr)), e->param.ud.qp_num};
            if (event.target.handle == kNoHandle) event.kind = Event::Kind::join_failed;
            break;
        case RDMA_CM_EVENT_MULTICAST_ERROR: event.kind = Event::Kind::join_failed; break;
        case RDMA_CM_EVENT_DEVICE_REMOVAL: event.kind = Event::Kind::device_removed; break;
        case RDMA_CM_EVENT_ADDR_CHANGE: event.kind = e->id == binding_.id() ? Event::Kind::address_changed : Event::Kind::other; break;
        default: break;
    }
    rdma_ack_cm_event(e);       // before anything is destroyed: destroying waits for it
    if (stranger != nullptr) {
        if (askers_.size() >= kAskersMax) {
            rdma_reject(stranger, nullptr, 0);
            rdma_destroy_id(stranger);
            event.kind = Event::Kind::other;
        } else {
            event.asker = ++last_asker_;
            askers_[event.asker] = stranger;
        }
    }
    return true;
}

// A queue pair names its partition by the place in the port's table.
bool Verbs::has_lost_partition() const {
    ibv_qp_attr attributes{};
    attributes.qp_state = IBV_QPS_INIT;
    int mask = 0;
    return rdma_init_qp_attr(binding_.id(), &attributes, &mask) == 0 && attributes.pkey_index != partition_index_;
}

bool Verbs::next(Condition& condition) {
    ibv_async_event e;
    if (context_ == nullptr || ibv_get_async_event(context_, &e) != 0) return false;
    condition = Condition::other;
    const bool of_port = e.event_type == IBV_EVENT_PORT_ERR || e.event_type == IBV_EVENT_PORT_ACTIVE || e.event_type == IBV_EVENT_GID_CHANGE ||
                         e.event_type == IBV_EVENT_LID_CHANGE || e.event_type == IBV_EVENT_PKEY_CHANGE || e.event_type == IBV_EVENT_SM_CHANGE ||
                         e.event_type == IBV_EVENT_CLIENT_REREGISTER;
    if (!of_port || e.element.port_num == binding_.id()->port_num) {
        switch (e.event_type) {
            case IBV_EVENT_PORT_ERR: condition = Condition::port_down; break;
            case IBV_EVENT_PORT_ACTIVE: condition = Condition::port_up; break;
            case IBV_EVENT_PKEY_CHANGE: condition = has_lost_partition() ? Condition::broken : Condition::other; break;
            case IBV_EVENT_GID_CHANGE:
            case IBV_EVENT_LID_CHANGE:
            case IBV_EVENT_SM_CHANGE:
            case IBV_EVENT_CLIENT_REREGISTER: condition = Condition::addresses_changed; break;
            case IBV_EVENT_QP_FATAL:
            case IBV_EVENT_QP_REQ_ERR:
            case IBV_EVENT_QP_ACCESS_ERR:
            case IBV_EVENT_CQ_ERR:
            case IBV_EVENT_DEVICE_FATAL: condition = Condition::broken; break;
            default: break;
        }
    }
    ibv_ack_async_event(&e);
    return true;
}

// --- queries and the group

bool Verbs::resolve_address(Ticket ticket, const std::string& peer) {
    Result<Address> to = parse_address(peer, config_.port);
    rdma_cm_id* id = nullptr;
    if (!to || context_ == nullptr || rdma_create_id(binding_.channel(), &id, reinterpret_cast<void*>(static_cast<std::uintptr_t>(ticket)), RDMA_PS_UDP) != 0) return false;
    binding_.set_scope(*to);
    queries_[ticket] = id;
    Address from = binding_.own();
    return rdma_resolve_addr(id, reinterpret_cast<sockaddr*>(&from.storage), reinterpret_cast<sockaddr*>(&to->storage), kAddressMs) == 0;
}

bool Verbs::resolve_route(Ticket ticket) {
    const auto it = queries_.find(ticket);
    return it != queries_.end() && rdma_resolve_route(it->second, kRouteMs) == 0;
}

bool Verbs::ask(Ticket ticket, ByteView data) {
    const auto it = queries_.find(ticket);
    rdma_conn_param param{};
    param.private_data = data.data();
    param.private_data_len = static_cast<std::uint8_t>(data.size());
    return it != queries_.end() && rdma_connect(it->second, &param) == 0;
}

void Verbs::abandon(Ticket ticket) {
    const auto it = queries_.find(ticket);
    if (it == queries_.end()) return;
    rdma_destroy_id(it->second);
    queries_.erase(it);
}

void Verbs::accept(Asker asker, ByteView data) {
    const auto it = askers_.find(asker);
    if (it == askers_.end()) return;
    rdma_conn_param param{};
    param.private_data = data.data();
    param.private_data_len = static_cast<std::uint8_t>(data.size());
    param.qp_num = queue_pair_->qp_num;
    if (rdma_accept(it->second, &param) != 0) MOTET_LOG(debug, "a query cannot be answered: %s", std::strerror(errno));
    rdma_destroy_id(it->second);        // the answer is on its way
    askers_.erase(it);
}

void Verbs::reject(Asker asker) {
    const auto it = askers_.find(asker);
    if (it == askers_.end()) return;
    rdma_reject(it->second, nullptr, 0);
    rdma_destroy_id(it->second);
    askers_.erase(it);
}

void Verbs::forget(Handle handle) {
    if (handle >= handles_.size() || handles_[handle] == nullptr) return;
    ibv_destroy_ah(handles_[handle]);
    handles_[handle] = nullptr;
}

bool Verbs::join(const std::string& group) {
    const Result<Address> parsed = parse_address(group, 0);
    if (!parsed || context_ == nullptr) return false;
    group_ = *parsed;
    binding_.set_scope(group_);
    joined_ = rdma_join_multicast(binding_.id(), reinterpret_cast<sockaddr*>(&group_.storage), nullptr) == 0;
    return joined_;
}

void Verbs::leave() {
    if (joined_) rdma_leave_multicast(binding_.id(), reinterpret_cast<sockaddr*>(&group_.storage));
    joined_ = false;
}

bool Verbs::attach(const ibv_ah_attr& group) {
    if (attached_ && attached_->dlid == group.dlid && attached_->grh.dgid.global.interface_id == group.grh.dgid.global.interface_id &&
        attached_->grh.dgid.global.subnet_prefix == group.grh.dgid.global.subnet_prefix)
        return true;
    detach();
    if (ibv_attach_mcast(queue_pair_, &group.grh.dgid, group.dlid) == 0) attached_ = group;
    return attached_.has_value();
}

void Verbs::detach() {
    if (attached_) ibv_detach_mcast(queue_pair_, &attached_->grh.dgid, attached_->dlid);
    attached_.reset();
}

// --- datagrams

Posted Verbs::post(std::span<const Send> sends) {
    constexpr std::size_t kChain = 64;
    std::array<ibv_send_wr, kChain> work;
    std::array<ibv_sge, kChain> pieces;
    for (std::size_t first = 0; first < sends.size(); first += kChain) {
        const std::size_t count = std::min(kChain, sends.size() - first);
        for (std::size_t i = 0; i < count; ++i) {
            const Send& s = sends[first + i];
            if (s.target.handle >= handles_.size() || handles_[s.target.handle] == nullptr) return Posted::broken;
            pieces[i] = {reinterpret_cast<std::uintptr_t>(send_buffer(s.slot).data()), s.length, region_->lkey};
            work[i] = {};
            work[i].wr_id = kSendMark | s.slot;
            work[i].next = i + 1 < count ? &work[i + 1] : nullptr;
            work[i].sg_list = &pieces[i];
            work[i].num_sge = 1;
            work[i].opcode = IBV_WR_SEND;
            work[i].send_flags = (s.signalled ? unsigned{IBV_SEND_SIGNALED} : 0u) | (s.length <= inline_max_ ? unsigned{IBV_SEND_INLINE} : 0u);
            work[i].wr.ud.ah = handles_[s.target.handle];
            work[i].wr.ud.remote_qpn = s.target.queue_pair;
            work[i].wr.ud.remote_qkey = RDMA_UDP_QKEY;
        }
        ibv_send_wr* bad = nullptr;
        const int result = ibv_post_send(queue_pair_, work.data(), &bad);
        if (result == 0) continue;
        const int why = result > 0 ? result : errno;
        return why == ENOMEM ? Posted::full : why == EACCES ? Posted::denied : Posted::broken;
    }
    return Posted::ok;
}

bool Verbs::repost(std::span<const std::uint32_t> slots) {
    constexpr std::size_t kChain = 64;
    std::array<ibv_recv_wr, kChain> work;
    std::array<ibv_sge, kChain> pieces;
    for (std::size_t first = 0; first < slots.size(); first += kChain) {
        const std::size_t count = std::min(kChain, slots.size() - first);
        for (std::size_t i = 0; i < count; ++i) {
            const std::uint32_t slot = slots[first + i] % config_.receive_depth;
            pieces[i] = {reinterpret_cast<std::uintptr_t>(arena_ + slot * slot_size_), static_cast<std::uint32_t>(kRouteHeader + mtu_), region_->lkey};
            work[i] = {};
            work[i].wr_id = slot;
            work[i].next = i + 1 < count ? &work[i + 1] : nullptr;
            work[i].sg_list = &pieces[i];
            work[i].num_sge = 1;
        }
        ibv_recv_wr* bad = nullptr;
        if (ibv_post_recv(queue_pair_, work.data(), &bad) != 0) return false;
    }
    return true;
}

std::size_t Verbs::poll(ibv_cq* queue, bool send, std::span<Completion> out) {
    std::array<ibv_wc, 32> found;
    std::size_t n = 0;
    while (n < out.size()) {
        const int count = ibv_poll_cq(queue, static_cast<int>(std::min(found.size(), out.size() - n)), found.data());
        if (count <= 0) break;
        for (int i = 0; i < count; ++i) {
            const ibv_wc& c = found[static_cast<std::size_t>(i)];
            Completion& o = out[n++];
            o = {};
            o.send = send;
            o.ok = c.status == IBV_WC_SUCCESS;
            o.error = o.ok ? "" : ibv_wc_status_str(c.status);
            o.slot = static_cast<std::uint32_t>(c.wr_id);
            if (o.ok && !send) {
                o.length = c.byte_len > kRouteHeader ? c.byte_len - static_cast<std::uint32_t>(kRouteHeader) : 0;
                o.source = c.src_qp;
            }
        }
    }
    return n;
}

std::size_t Verbs::poll(std::span<Completion> out) {
    if (context_ == nullptr) return 0;
    const std::size_t sends = poll(send_queue_, true, out.first(out.size() / 2));
    return sends + poll(receive_queue_, false, out.subspan(sends));
}

bool Verbs::arm() {
    ibv_cq* queue = nullptr;
    void* context = nullptr;
    // Each acknowledgement takes a lock: once per queue.
    unsigned of_sends = 0, of_receives = 0;
    while (ibv_get_cq_event(completions_, &queue, &context) == 0) ++(queue == send_queue_ ? of_sends : of_receives);
    if (of_sends != 0) ibv_ack_cq_events(send_queue_, of_sends);
    if (of_receives != 0) ibv_ack_cq_events(receive_queue_, of_receives);
    return ibv_req_notify_cq(receive_queue_, 0) == 0 && ibv_req_notify_cq(send_queue_, 0) == 0;
}

}  // namespace

bool load_drivers() {
    int count = 0;
    if (ibv_device** const list = ibv_get_device_list(&count); list != nullptr) ibv_free_device_list(list);
    return count > 0;
}

std::unique_ptr<Fabric> make_verbs() { return std::make_unique<Verbs>(); }

}  // namespace motet::transport::rdma
