// What stands behind a cpg handle, and the few helpers that all calls share.
#pragma once
#include <corosync/cpg.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <span>
#include <utility>
#include <vector>

#include "libs/base/bytes.h"
#include "libs/client/connections.h"
#include "libs/client/dispatch.h"
#include "libs/client/handles.h"
#include "libs/ipc/client_link.h"
#include "libs/wire/client_cpg.h"

namespace motet::client::cpg {

namespace wire = motet::wire::cpg_client;
using client::guarded;
using client::to_cs;
using ipc::Outcome;

// Memory for one event; grows, never shrinks, is not zeroed.
class EventBuffer {
public:
    EventBuffer() = default;
    EventBuffer(EventBuffer&& other) noexcept { swap(other); }
    EventBuffer& operator=(EventBuffer&& other) noexcept {
        swap(other);
        return *this;
    }
    ~EventBuffer() { std::free(data_); }

    bool reserve(std::size_t size);   // loses the contents when it has to grow
    void reset() { EventBuffer().swap(*this); }
    void swap(EventBuffer& other) noexcept {
        std::swap(data_, other.data_);
        std::swap(capacity_, other.capacity_);
    }
    std::uint8_t* data() const { return data_; }
    std::size_t capacity() const { return capacity_; }

private:
    std::uint8_t* data_ = nullptr;
    std::size_t capacity_ = 0;
};

// A long message of which not all parts have come yet.
struct Assembly {
    EventBuffer buffer;               // DeliverEvent, then the bytes
    std::uint32_t total = 0, got = 0; // total 0: none
};

// A leave of this connection whose event the application has not taken yet.
struct Leave {
    std::string group;
    std::uint32_t node = 0, pid = 0;
};
inline std::string text_of(const wire::Name& name) { return {reinterpret_cast<const char*>(name.value), std::min<std::size_t>(name.length, sizeof name.value)}; }

struct Connection {
    std::unique_ptr<ipc::ClientLink> link;
    cpg_model_v1_data_t model{};
    std::atomic<void*> context{nullptr};
    std::atomic<bool> polled{false};  // the application has the descriptor and may wait on it
    std::atomic<bool> joined{false};  // the last join or leave that was answered was a join
    std::atomic<std::uint32_t> joined_pid{0};   // stays the member's when the process forks

    // Under link->event_mutex().
    EventBuffer spare;
    Assembly assembly;

    std::mutex parts_mutex;           // parts of two long messages must not interleave

    std::mutex mutex;                 // the three below
    std::optional<Leave> unread_leave;
    std::map<void*, std::size_t> buffers;   // zero-copy buffers by address, with the size asked for
    std::vector<cpg_iteration_handle_t> iterations;

    Connection() = default;
    ~Connection();                    // iterations end with their connection
};
using Connections = Handles<Connection>;
extern Connections connections;

// A walk over groups.
struct Iteration {
    cpg_handle_t connection = 0;
    std::uint64_t number = 0;         // the worker's name for it
};
using Iterations = Handles<Iteration>;
extern Iterations iterations;

// Sends are refused under any of these bits, joins and leaves under all but the last. Both are also checked by the
// worker; looking here first keeps calls from waiting behind a queue that is not being served.
inline constexpr std::uint64_t kNoChange = ring::kFlowSync | ring::kFlowCritical | ring::kFlowNotReady;
inline constexpr std::uint64_t kNoSend = kNoChange | ring::kFlowLagging;
// The link whose callbacks this thread is running.
inline constinit thread_local const ipc::ClientLink* dispatching = nullptr;

// One request and the `more` bytes behind its Reply; CS_ERR_LIBRARY unless all of them came (on CS_OK). The reply is
// copied out of shared memory once and judged afterwards.
cs_error_t ask(Connection& connection, wire::Request type, std::span<const ByteView> pieces, std::span<std::uint8_t> more,
               std::size_t more_min);

template <class T>
ByteView bytes_of(const T& value) {
    return {reinterpret_cast<const std::uint8_t*>(&value), sizeof value};
}
template <class T>
cs_error_t ask(Connection& connection, wire::Request type, const T& request) {
    const ByteView pieces[] = {bytes_of(request)};
    return ask(connection, type, pieces, {}, 0);
}

inline wire::Name to_wire(const cpg_name& name) {
    static_assert(sizeof(wire::Name) == sizeof(cpg_name));
    wire::Name out;
    out.length = name.length;
    std::memcpy(out.value, name.value, std::min<std::size_t>(name.length, sizeof out.value));
    return out;
}

}  // namespace motet::client::cpg
