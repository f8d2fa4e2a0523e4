// A parent's connection to a service that answers requests. The libraries of these services wait for an answer without
// limit; a parent that did so would count as hung together with the service. Here one request is under way at a time, and
// its answer can be collected later.
#pragma once
#include <corosync/corotypes.h>

#include <cstdint>
#include <initializer_list>
#include <memory>

#include "libs/base/bytes.h"
#include "libs/base/time.h"
#include "libs/ipc/client_link.h"

namespace motet::client::sam {

// For a connection or for answers, while there is an instance to supervise; and before the first and after the last one.
inline constexpr Duration kShortWait = milliseconds(200), kLongWait = seconds(30);

class Line {
public:
    cs_error_t connect(const char* service, Instant until);
    // Says nothing to the service, so it is also right for a connection that is another process's after a fork.
    void close();
    bool up() const { return link_ != nullptr; }
    int fd() const { return link_ ? link_->fd() : -1; }
    // Calls take(record) for each event. False: the connection has ended, and is closed.
    template <class Take>
    bool listen(Take take) {
        if (!link_) return false;
        ring::Record record;
        for (unsigned i = 0; i < kEventsPerLook && link_->peek(record) == ring::Pull::record; ++i) {
            take(record);
            link_->pop();
        }
        return settle();
    }

    // Only while up() and not busy().
    void ask(std::uint16_t type, std::initializer_list<ByteView> pieces);
    bool busy() const { return busy_; }
    // The service's error code; `value` is the word behind the head of its reply. While busy() afterwards, there is no
    // answer yet; unless up(), there will be none.
    cs_error_t answer(Instant until, std::uint32_t* value = nullptr);

private:
    static constexpr unsigned kEventsPerLook = 64;

    bool settle();

    // Not a unique_ptr: the parent runs exit handlers while its lines are in use.
    ipc::ClientLink* link_ = nullptr;
    bool busy_ = false;
};

}  // namespace motet::client::sam
