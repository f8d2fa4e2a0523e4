// Whether this partition is quorate, for applications with SAM_RECOVERY_POLICY_QUORUM: a connection to the quorum service. Its
// end is not yet the loss of quorum: the service may have been restarted, and is asked again for a while first.
#pragma once
#include <corosync/corotypes.h>

#include <cstdint>

#include "libs/base/time.h"
#include "libs/client/sam/line.h"

namespace motet::client::sam {

class Quorum {
public:
    // Connects, asks, and follows changes. Errors are the service's.
    cs_error_t open();
    int fd() const { return step_ == Step::following ? line_.fd() : -1; }
    // Takes news, or connects again. Waits for the service no longer than kShortWait.
    void look(Instant now);
    bool quorate() const { return quorate_; }
    Instant deadline() const { return !wanted_ || step_ == Step::following ? kNever : retry_at_; }
    // After a fork: the connection is the other process's.
    void forget();
    // In the successor of a parent: what that one knew last holds while the service is asked.
    void take_over(bool quorate, Instant now);

private:
    enum class Step { connect, open, track, ask, following };
    // So long the last verdict holds while there is no service, and while there is one that does not answer.
    static constexpr Duration kPatienceIfGone = milliseconds(500), kPatienceIfSlow = seconds(5);
    static constexpr Duration kRetry = milliseconds(50);

    cs_error_t advance(Instant until);
    void request();

    bool wanted_ = false, quorate_ = false;
    Step step_ = Step::connect;
    Line line_;
    Instant lost_at_{}, retry_at_{};
};

}  // namespace motet::client::sam
