// One attempt to get a lock: its connections, from the join of the queue to the release.
#pragma once
#include <string>

#include "tools/motetctl/lock/links.h"

namespace motet::ctl::lock {

class Contender {
public:
    // `patience`: for each answer of a service.
    Contender(std::string name, Duration patience) : name_(std::move(name)), patience_(patience) {}

    // Does what can be done now. After an error or Turn::join_anew it takes another Contender.
    cs_error_t advance(Turn& turn);

    // From Turn::ours on.
    const std::string& token() const { return token_; }
    Instant until() const { return lease_.until; }
    // Asks for a later until(), which counts once keep() has succeeded behind it: quorum that was lost and has come back is
    // no renewal. After CS_ERR_TIMEOUT the next call goes on waiting for the same answer.
    cs_error_t renew(Instant limit) { return quorum_link_.lease(lease_, limit); }
    // Does not wait. An error if the lock may be lost: CS_ERR_NOT_EXIST for lack of quorum.
    cs_error_t keep();
    // Until leave(), the lock stays taken while any process has this open. It is only the doorbell of a connection, whose
    // requests go through memory that a program does not inherit.
    int anchor() const { return holder_link_.fd(); }

    // Without this the next in the queue waits for kGrace.
    void leave();
    std::vector<int> descriptors() const { return {queue_link_.fd(), holder_link_.fd(), quorum_link_.fd()}; }

private:
    cs_error_t open(Instant limit);
    cs_error_t look(Turn& turn, Instant limit);
    cs_error_t take(Turn& turn, Instant limit);

    std::string name_, token_;
    Duration patience_;
    GroupLink queue_link_, holder_link_;
    QuorumLink quorum_link_;
    std::optional<Queue> queue_;
    bool queued_ = false;
    Lease lease_;
};

}  // namespace motet::ctl::lock
