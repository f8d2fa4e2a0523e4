// When a membership process starts, stops or ends its node, or keeps it alone. Pure: the process and the simulator both run
// it.
//
// Peers take the first join of a process, and its last heartbeat, for the return of their leases. So neither is sent before
// the clients of quorum can read that the node has none.
#pragma once
#include "membership/node/workers.h"

namespace motet::node {

class Lifecycle {
public:
    // Frames and submissions are taken while `running` and `draining`. While `withdrawing` and `leaving`, only the quorum
    // worker is heard.
    enum class Phase : std::uint8_t { waiting, withdrawing, running, draining, leaving, ended };

    class Host {
    public:
        virtual ~Host() = default;
        // From now on the quorum worker may get records of this process.
        virtual void before_withdrawal() = 0;
        // From now on clients may get messages of this process.
        virtual void before_start() = 0;
        // Whether the node has taken all that the services had to say.
        virtual bool all_submitted() = 0;
    };

    Lifecycle(Node& node, Workers& workers, Host& host) : node_(node), workers_(workers), host_(host) {}

    // The supervisor has handed over all links that it has.
    void start(Instant now);
    void stop(Instant now);
    // Tells the node what the quorum worker has said last, be it to a predecessor. Each round begins with this, so that
    // no frame is handled after a hang that ends the node.
    void read_quorum_state(Instant now);
    // After anything has happened, and at deadline().
    void advance(Instant now);

    Phase phase() const { return phase_; }
    Instant deadline() const { return phase_ == Phase::running ? std::min(workers_.deadline(), sbd_done_at_) : deadline_; }
    // The program for whose sake the node has ended, or null. The process must then end without another frame.
    const char* misled() const { return misled_; }

private:
    void enter(Phase phase, Instant deadline = kNever);
    bool ends_for_fencer();
    void follow_workers(Instant now);

    Node& node_;
    Workers& workers_;
    Host& host_;
    Phase phase_ = Phase::waiting;
    Instant deadline_ = kNever;
    Instant sbd_done_at_ = kNever;  // An isolation lasts so long in any case.
    const char* misled_ = nullptr;
};

}  // namespace motet::node
