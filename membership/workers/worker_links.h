// The rings and sockets between the membership process and its workers. node::Workers decides when one is given up.
#pragma once
#include <algorithm>
#include <functional>
#include <map>
#include <memory>

#include "libs/loop/loop.h"
#include "membership/process/outbox.h"
#include "membership/workers/worker_link.h"

namespace motet {

class WorkerLinks final : private node::Workers::Host {
public:
    // Returns false for an operation that is meant for the supervisor.
    using CarryOut = std::function<bool(const WorkerLink::Operation&)>;

    // The socket of a link gets the poller's tag `first_tag` + the number of its worker.
    WorkerLinks(node::Node& node, loop::Poller& poller, std::uint64_t first_tag, Outbox& outbox, CarryOut carry_out)
        : node_(node), poller_(poller), first_tag_(first_tag), outbox_(outbox), carry_out_(std::move(carry_out)) {}

    node::Workers& workers() { return workers_; }
    WorkerLink* serving(std::uint32_t service) const;

    // The supervisor hands a link over, or ends one.
    void on_message(control::Message& message, Instant now);
    void on_unusable(const control::Link& given, Instant now);
    void on_ready(const loop::Ready& ready, Instant now);
    // Goes on where an earlier membership process has left one link, or all.
    void take_over(WorkerLink& link);
    void take_over_all();

    // These return whether anything has moved. drain() hands one batch of each worker's submissions to the node.
    bool drain(Instant now);
    bool forward_operations();
    bool publish(Instant now);
    void wake();

    bool holding() const { return any(&WorkerLink::holding); }
    bool submitted() const { return any(&WorkerLink::submitted); }
    bool unpublished() const { return any(&WorkerLink::unpublished); }
    bool congested(Instant now);
    // Before the process sleeps. Returns false if there is work after all.
    bool arm(bool for_submissions);
    // Whether something waits for room, of which nobody will tell.
    bool needs_polling() const;
    // The names of the workers that hold up a synchronisation or have been given up.
    std::vector<std::string> late() const;
    void dump() const;

private:
    void give_up(node::LinkId link, const char* why) override;
    void release(std::uint32_t worker) override;
    void lose(node::LinkId id, Instant now);
    void carry_out_operations(WorkerLink& link);
    template <class Test>
    bool any(Test test) const {
        return std::ranges::any_of(
            links_, [&](const auto& each) { return each.second->broken() == nullptr && std::invoke(test, *each.second); });
    }

    node::Node& node_;
    loop::Poller& poller_;
    std::uint64_t first_tag_;
    Outbox& outbox_;
    CarryOut carry_out_;
    node::Workers workers_{node_, *this};
    std::map<std::uint32_t, std::unique_ptr<WorkerLink>> links_;  // by the supervisor's number of the worker
    std::uint32_t served_first_ = 0;                              // the worker that came first in the last round
};

}  // namespace motet
