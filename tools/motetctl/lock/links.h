// The lock's connections to the cpg and quorum services. They do not use the client libraries, since two of their requests
// are not in Corosync's interface, and every wait needs a limit.
#pragma once
#include <corosync/corotypes.h>

#include <functional>
#include <memory>
#include <string>

#include "libs/ipc/client_link.h"
#include "libs/loop/loop.h"
#include "tools/motetctl/lock/queue.h"

namespace motet::ctl::lock {

// A call that gets no answer by `limit` returns CS_ERR_TIMEOUT, and the link is of no further use.
class Link {
public:
    int fd() const { return link_ ? link_->fd() : -1; }

protected:
    cs_error_t connect(const char* service, Instant limit);
    // `reply` is what follows the error code.
    template <class Request, class Payload>
    cs_error_t ask(Request type, const Payload& payload, Bytes& reply, Instant limit) {
        return ask(static_cast<std::uint16_t>(type), {reinterpret_cast<const std::uint8_t*>(&payload), sizeof payload},
                   reply, limit);
    }
    cs_error_t ask(std::uint16_t type, ByteView payload, Bytes& reply, Instant limit);
    // The halves of ask(). After CS_ERR_TIMEOUT, collect() may go on waiting.
    cs_error_t post(std::uint16_t type, ByteView payload);
    cs_error_t collect(Bytes& reply, Instant limit);
    // Hands on all events that have come. `take` returns false for one that makes no sense.
    cs_error_t drain(const std::function<bool(std::uint16_t type, ByteView event)>& take);

private:
    std::unique_ptr<ipc::ClientLink> link_;
};

class GroupLink : public Link {
public:
    struct Membership {
        std::string group;
        Process who;
    };
    struct Position {
        std::uint64_t ring = 0, holders = 0;
        Instant abandoned;  // since then no member of this link's queue has gone without leaving
    };

    cs_error_t open(Instant limit);
    Process self() const { return self_; }
    cs_error_t join(const std::string& group, Instant limit);
    cs_error_t leave(Instant limit);
    // Without a queue the events are dropped.
    cs_error_t read(Queue* queue);
    bool has_joined() const { return joined_; }

    cs_error_t position(Position& out, Instant limit);
    cs_error_t count_members(const std::string& group, std::uint32_t& out, Instant limit);
    cs_error_t all_groups(std::vector<Membership>& out, Instant limit);

private:
    Process self_;
    std::string group_;
    bool joined_ = false;
};

class QuorumLink : public Link {
public:
    cs_error_t open(Instant limit);
    // The times are counted so that they err on the safe side by as long as the answer takes. After
    // CS_ERR_TIMEOUT the next call goes on waiting for the same answer.
    cs_error_t lease(Lease& out, Instant limit);
    // Sets `lost` if the node has been without quorum since the last call.
    cs_error_t read(bool& lost);

private:
    std::optional<Instant> asked_;  // for the answer that is awaited
};

}  // namespace motet::ctl::lock
