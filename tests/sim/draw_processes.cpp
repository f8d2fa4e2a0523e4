// Any set of a node's processes is late, dead or unable to start, for up to 5 T, beside ring changes and reloads.
#include "tests/sim/arbiter.h"
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class ProcessStories : Story {
public:
    explicit ProcessStories(std::uint64_t seed) : Story(seed, 78) {
        plan_.supervised = plan_.settles = 1;
        plan_.nodes = number(3, 5);
        plan_.fencers = chance_.percent(50) ? 0 : number(1, 7);
        pass(number(0, 1'000'000));
    }

    Plan draw() {
        switch (chance_.below(8)) {
            case 0:
            case 1: one_ring_change(); break;
            case 2: short_faults(); break;
            case 3: in_the_middle(); break;
            default: anything();
        }
        // A node that has ended is started again, as after its fencing.
        now_us_ = std::max(now_us_, over_us_) + 12'000'000 + 2 * timeout_us_ + (plan_.fencers >= 4 ? 30'000'000 : 0);
        for (const NodeId node : up_to(plan_.nodes)) add(Act::start, node);
        Plan plan = finish();
        std::erase_if(plan.steps, [](const Step& step) { return step.act == Act::join; });
        return plan;
    }

private:
    std::int64_t up_to_us(std::int64_t most) { return chance_.between(0, most); }
    std::int64_t limit_us() const { return std::max<std::int64_t>(timeout_us_, 6'000'000); }
    void fault(NodeId node, Process process, Fault kind, std::int64_t us) {
        Step& step = add(Act::fault, node);
        step.other = process;
        step.a = static_cast<std::uint64_t>(us);
        step.b = static_cast<std::uint64_t>(kind);
        over_us_ = std::max(over_us_, now_us_ + us);
    }
    void hold_up(NodeId node, Process process, std::int64_t us) {
        const std::uint32_t how = number(0, process == kSupervisor ? 1 : 2);
        fault(node, process, std::array{Fault::stopped, Fault::paging, Fault::no_start}.at(how), us);
        if (how == 2) fault(node, process, Fault::killed, 0);
    }
    // Only a ring with a new worker of sam changes, so no node and no simulated client is lost by it.
    void change_ring(NodeId node) { fault(node, kSam, Fault::state_lost, 0); }

    // However many workers are late, the others wait for one limit.
    void one_ring_change() {
        if (chance_.percent(20)) plan_.nodes = 4, plan_.device = 1;
        const NodeId sick = number(1, plan_.nodes);
        const Ids others = without(up_to(plan_.nodes), {sick});
        keep(others, now_us_);
        std::array<bool, kProcesses> late{};
        for (Process process = kCpg; process < kProcesses; ++process) {
            late[process] = chance_.percent(50);
            if (late[process])
                hold_up(sick, process, 5 * timeout_us_ - up_to_us(chance_.percent(50) ? 5 * timeout_us_ : 0));
        }
        pass(number(1000, 500'000));
        std::int64_t most_us = limit_us() + 600'000;
        if (late[kSupervisor]) most_us += 1'200'000;
        // The leases of a node that goes are waited out, unless its quorum worker gives them back.
        if (late[kSupervisor] && (late[kQuorum] || plan_.fencers % 2 == 1)) most_us += timeout_us_ + 300'000;
        if (late[kSupervisor] && plan_.device != 0) most_us += Arbiter::kPatience.us();
        plan_.costs.push_back({now_us_, most_us, others});
        change_ring(others.front());
    }

    // Patience holds for single processes too.
    void short_faults() {
        keep(up_to(plan_.nodes), now_us_);
        const Ids nodes = shuffled(up_to(plan_.nodes));
        for (Process process = kCpg; process < kProcesses; ++process)
            if (chance_.percent(50)) hold_up(nodes[0], process, up_to_us(std::int64_t{plan_.token_ms} * 300));
        if (chance_.percent(70)) change_ring(nodes[1]);
        send(nodes[0], 5, 200'000);
    }

    // A worker fails in the middle of a synchronisation, and the one other node needs the vote of its node.
    void in_the_middle() {
        plan_.nodes = 3;
        const Ids nodes = shuffled(up_to(3));
        add(Act::leave_ring, nodes[2]);
        pass(1'000'000);
        if (chance_.percent(50)) {
            keep({nodes[1]}, now_us_);
            change_ring(nodes[1]);
        } else {
            add(Act::leave_ring, nodes[1]);
            pass(1'000'000);
            add(Act::start, nodes[1]);
            plan_.costs.push_back({now_us_, limit_us() + 1'000'000, {nodes[1]}});
        }
        pass(up_to_us(100'000));
        hold_up(nodes[0], number(kCpg, kForeign), 5 * timeout_us_);
    }

    void anything() {
        if (chance_.percent(25)) pair();
        const NodeId sick = number(1, plan_.nodes);
        const std::int64_t from_us = now_us_, common_us = up_to_us(5 * timeout_us_);
        for (const NodeId node : up_to(plan_.nodes)) {
            if (node != sick && !chance_.percent(10)) continue;
            for (unsigned waves = number(1, 2); waves > 0; --waves) {
                const bool together = chance_.percent(50);
                for (Process process = 0; process < kProcesses; ++process) {
                    now_us_ = from_us + (together ? 0 : up_to_us(3 * timeout_us_));
                    if (chance_.percent(process == kMembership ? 15 : 35))
                        any_fault(node, process, together ? common_us : up_to_us(5 * timeout_us_));
                }
            }
        }
        for (unsigned events = number(1, 4); events > 0; --events) {
            now_us_ = from_us + up_to_us(3 * timeout_us_);
            const std::int64_t began_us = now_us_;
            any_event(number(1, plan_.nodes));
            over_us_ = std::max(over_us_, now_us_);
            now_us_ = began_us + up_to_us(chance_.percent(50) ? 40'000 : 300'000);
            if (chance_.percent(30)) any_fault(sick, number(0, kSupervisor), common_us);
        }
    }

    void pair() {
        plan_.nodes = 2;
        switch (chance_.below(3)) {
            case 0: plan_.two_node = 1; break;
            case 1: plan_.device = 1; break;
            default: plan_.witness_us = number(100, 20'000);
        }
    }

    void any_fault(NodeId node, Process process, std::int64_t us) {
        if (chance_.percent(process == kSupervisor ? 97 : 75)) return hold_up(node, process, us);
        fault(node, process, std::array{Fault::killed, Fault::state_lost, Fault::overflow}.at(number(0, 2)), 0);
        if (chance_.percent(50)) return;
        plan_.steps.back().when = When::synchronising;
        plan_.steps.back().when_node = node;
    }

    void any_event(NodeId node) {
        switch (chance_.below(7)) {
            case 0: return change_ring(node);
            case 1:
            case 2:
                add(chance_.percent(70) ? Act::leave_ring : Act::crash, node);
                pass(number(30'000, 2'000'000));
                add(Act::start, node);
                return;
            case 3:
                add(Act::partition).components = {{node}};
                pass(up_to_us(3 * timeout_us_));
                add(Act::heal);
                return;
            case 4: {
                const std::uint32_t setting = number(1, 1000);
                for (const NodeId each : up_to(plan_.nodes)) add(Act::edit, each).b = setting;
                add(Act::ask, node);
                return;
            }
            case 5: add(Act::new_key, node); return;
            default: send(node, 10, timeout_us_ / 5);
        }
    }

    std::int64_t over_us_ = 0;
};

}  // namespace

Plan draw_processes(std::uint64_t seed) { return ProcessStories(seed).draw(); }

}  // namespace motet::sim
