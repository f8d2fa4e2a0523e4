// The order in which a membership process starts and stops its node. Pure: the process and the simulator both run it.
//
// Peers take the first join of a process, and its last heartbeat, for the return of their leases. So neither is sent before
// the clients of quorum can read that the node has none.
#pragma once
#include "membership/node/node.h"

namespace motet::node {

class Lifecycle {
public:
    // Frames and submissions are taken while `running` and `draining`. While `withdrawing` and `leaving`, only the quorum
    // worker is heard.
    enum class Phase : std::uint8_t { waiting, withdrawing, running, draining, leaving, ended };

    class Host {
    public:
        virtual ~Host() = default;
        // Tells the node what the quorum worker has said last, be it to a predecessor.
        virtual void read_quorum_state() = 0;
        // From now on clients may get messages of this process.
        virtual void before_start() = 0;
        // Whether the node has taken all that the services had to say.
        virtual bool all_submitted() = 0;
    };

    Lifecycle(Node& node, Host& host) : node_(node), host_(host) {}

    // `lease`: the length of those that the quorum worker may hold from a predecessor; zero for a new worker. If the worker
    // does not answer, they run out meanwhile.
    void start(Instant now, Duration lease);
    void stop(Instant now);
    // After anything has happened, and at deadline().
    void advance(Instant now);

    Phase phase() const { return phase_; }
    Instant deadline() const { return deadline_; }

private:
    void enter(Phase phase, Instant deadline = kNever);

    Node& node_;
    Host& host_;
    Phase phase_ = Phase::waiting;
    Instant deadline_ = kNever;
};

}  // namespace motet::node
