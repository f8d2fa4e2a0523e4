#include "membership/transport/rdma/binding.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/epoll.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "libs/base/unique_fd.h"

namespace motet::transport::rdma {
namespace {

unsigned interface_of(const Address& own) {
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) return 0;
    unsigned index = 0;
    for (const ifaddrs* i = list; i != nullptr && index == 0; i = i->ifa_next) {
        if (i->ifa_addr == nullptr || i->ifa_addr->sa_family != own.family()) continue;
        Address found;
        found.length = own.length;
        std::memcpy(&found.storage, i->ifa_addr, found.length);
        if (same_host(found, own)) index = if_nametoindex(i->ifa_name);
    }
    freeifaddrs(list);
    return index;
}

bool has_scope(const Address& address) {
    return address.family() == AF_INET6 && reinterpret_cast<const sockaddr_in6&>(address.storage).sin6_scope_id != 0;
}

}  // namespace

bool set_nonblocking(int fd) {
    const int flags = fcntl(fd, F_GETFL);
    return flags >= 0 && fcntl(fd, F_SETFL, flags | O_NONBLOCK) == 0;
}

void Binding::set_scope(Address& address) const {
    if (interface_ != 0 && has_scope(address)) reinterpret_cast<sockaddr_in6&>(address.storage).sin6_scope_id = interface_;
}

bool Binding::has_lost_interface() const {
    if (const unsigned present = interface_of(own_); present != 0) return interface_ != 0 && present != interface_;
    std::array<char, IF_NAMESIZE> name{};
    return interface_ != 0 && if_indextoname(interface_, name.data()) == nullptr && errno == ENXIO;
}

Status Binding::bind(const std::string& address) {
    const Result<rdma_cm_id*> bound = bound_id(address);
    if (!bound) {
        // A channel that is open keeps the kernel's module from being unloaded.
        if (id_ == nullptr) end();
        // libibverbs has to see that the device is gone, or it takes one that returns with the same number for the old one.
        if (ibv_device** const list = has_let_go_ ? ibv_get_device_list(nullptr) : nullptr) ibv_free_device_list(list);
        return bound.error();
    }
    if (id_ != nullptr) rdma_destroy_id(id_);
    id_ = *bound;
    has_let_go_ = false;
    interface_ = interface_of(own_);
    return Done{};
}

Result<rdma_cm_id*> Binding::bound_id(const std::string& address) {
    const Result<Address> parsed = parse_address(address, 0);
    if (!parsed) return parsed.error();
    own_ = *parsed;
    if (has_scope(own_)) interface_ = interface_of(own_);
    set_scope(own_);
    if (channel_ == nullptr) channel_ = rdma_create_event_channel();
    if (channel_ == nullptr)
        return error(
            "/dev/infiniband/rdma_cm cannot be opened (%s); load rdma_ucm, and if that does not help, restart Motet",
            std::strerror(errno));
    rdma_cm_id* id = nullptr;
    if (!set_nonblocking(channel_->fd) || rdma_create_id(channel_, &id, nullptr, RDMA_PS_UDP) != 0)
        return error("%s: connection manager: %s", address.c_str(), std::strerror(errno));
    const int why = rdma_bind_addr(id, reinterpret_cast<sockaddr*>(&own_.storage)) != 0 ? errno : 0;
    if (why == 0 && id->verbs != nullptr) return id;
    rdma_destroy_id(id);
    if (why == ENOTTY) {
        // librdmacm has found the descriptors that let_go() left. It looks for new devices when it is asked for all.
        if (ibv_context** const all = rdma_get_devices(nullptr)) rdma_free_devices(all);
        return error("the device of %s is still known as a removed one; if that lasts, restart Motet", address.c_str());
    }
    if (why == EADDRNOTAVAIL) return error("no interface has the address %s", address.c_str());
    return error("no RDMA device can be used at %s (%s); it must be the address of an IPoIB or RoCE interface",
                 address.c_str(), std::strerror(why != 0 ? why : ENODEV));
}

// The library closes a removed device only when it next finds another one, so never if this was the last. No call makes it
// do so. Its descriptors are therefore replaced by harmless ones, which it may use and close later.
void Binding::let_go() {
    if (const UniqueFd harmless(epoll_create1(EPOLL_CLOEXEC)); harmless && id_ != nullptr)
        for (const int fd : {id_->verbs->cmd_fd, id_->verbs->async_fd}) dup3(harmless.get(), fd, O_CLOEXEC);
    has_let_go_ = true;
    end();
}

void Binding::end() {
    if (id_ != nullptr) rdma_destroy_id(std::exchange(id_, nullptr));
    if (channel_ != nullptr) rdma_destroy_event_channel(std::exchange(channel_, nullptr));
}

}  // namespace motet::transport::rdma
