// The connection manager's channel, and an identifier that is bound to a link's own address and so names its device and
// port.
//
// librdmacm opens the device for itself, and keeps it open beyond its last identifier. A driver that cannot revoke that
// waits for it at a removal. So a binding outlasts the closing of its link: it is how the removal is heard of.
#pragma once
#include <rdma/rdma_cma.h>

#include <string>

#include "libs/base/result.h"
#include "libs/net/address.h"

namespace motet::transport::rdma {

class Binding {
public:
    Binding() = default;
    Binding(const Binding&) = delete;
    Binding& operator=(const Binding&) = delete;
    ~Binding() { end(); }

    // After an error the last binding stays.
    Status bind(const std::string& address);
    // The device is being removed. All other identifiers of the channel must be gone.
    void let_go();

    // Both are null, or neither is.
    rdma_event_channel* channel() const { return channel_; }
    rdma_cm_id* id() const { return id_; }
    const Address& own() const { return own_; }
    // Link-local and multicast addresses are those of the interface that has the own address.
    void set_scope(Address& address) const;
    // It is deleted, or the address has moved to another. No event says so.
    bool has_lost_interface() const;

private:
    Result<rdma_cm_id*> bound_id(const std::string& address);
    void end();

    rdma_event_channel* channel_ = nullptr;
    rdma_cm_id* id_ = nullptr;
    Address own_;
    unsigned interface_ = 0;
    bool has_let_go_ = false;
};

bool set_nonblocking(int fd);

}  // namespace motet::transport::rdma
