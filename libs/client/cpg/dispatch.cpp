// cpg_dispatch: the loop of all libraries, with a buffer that is kept from one event to the next.
#pragma GCC visibility push(default)
#include <corosync/cpg.h>
#pragma GCC visibility pop

#include <utility>

#include "libs/client/cpg/events.h"

namespace motet::client::cpg {
namespace {

constexpr std::size_t kKeptBufferMax = 2u << 20;   // larger ones served a message in parts and go back at once

// The handle's spare buffer for the time of one dispatch; a nested or concurrent dispatch allocates its own.
class Lease {
public:
    explicit Lease(Connection& connection) : connection_(connection) {
        const std::lock_guard lock(connection.link->event_mutex());
        buffer.swap(connection.spare);
    }
    ~Lease() {
        if (buffer.capacity() > kKeptBufferMax) return;
        const std::lock_guard lock(connection_.link->event_mutex());
        if (connection_.spare.capacity() < buffer.capacity()) buffer.swap(connection_.spare);
    }
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;
    EventBuffer buffer;

private:
    Connection& connection_;
};

struct Dispatching {
    explicit Dispatching(const ipc::ClientLink& link) : outer(std::exchange(dispatching, &link)) {}
    ~Dispatching() { dispatching = outer; }
    Dispatching(const Dispatching&) = delete;
    Dispatching& operator=(const Dispatching&) = delete;
    const ipc::ClientLink* const outer;
};

cs_error_t dispatch(const Connections::Ref& ref, cpg_handle_t handle, cs_dispatch_flags_t flags) {
    Connection& connection = *ref;
    Lease lease(connection);
    const Dispatching mark(*connection.link);
    TakenEvent event;
    const auto take = [&] {
        event = {};
        return take_event(connection, lease.buffer, event);
    };
    const auto call = [&] {
        run_callback(connection, handle, event, lease.buffer);
        if (lease.buffer.capacity() > kKeptBufferMax) lease.buffer.reset();
    };
    return dispatch_each(ref, *connection.link, connection.polled, flags, take, call);
}

}  // namespace
}  // namespace motet::client::cpg

using namespace motet::client::cpg;

extern "C" cs_error_t cpg_dispatch(cpg_handle_t handle, cs_dispatch_flags_t dispatch_types) {
    const Connections::Ref ref = connections.get(handle);
    return ref ? dispatch(ref, handle, dispatch_types) : CS_ERR_BAD_HANDLE;
}
