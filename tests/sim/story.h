// What the draws share that tell one story, step after step, with the default times.
#pragma once
#include <algorithm>
#include <numeric>

#include "tests/sim/plan.h"
#include "tests/sim/prng.h"

namespace motet::sim {

using Ids = std::vector<NodeId>;

inline Ids up_to(std::uint32_t last) {
    Ids nodes(last);
    std::iota(nodes.begin(), nodes.end(), 1);
    return nodes;
}

class Story {
protected:
    Story(std::uint64_t seed, std::uint64_t stream) : chance_(seed, stream) {
        plan_.seed = seed;
        plan_.clients_per_node = 1;
        plan_.token_ms = chance_.percent(50) ? 3000 : 1000;
        plan_.stay_alone_ms = 30'000;
        plan_.link.delay_us = number(50, 500);
        plan_.worker_delay_us = chance_.percent(30) ? 3000 : 40;
        timeout_us_ = plan_.timeout().us();
    }
    Plan finish() {
        plan_.end_us = now_us_ + 3 * timeout_us_;
        for (const NodeId node : up_to(plan_.nodes)) {
            Step& join = add(Act::join, node);
            join.at_us = 500'000;
            join.client = join.a = 1;
        }
        std::ranges::stable_sort(plan_.steps, {}, &Step::at_us);
        return std::move(plan_);
    }

    std::uint32_t file(File file) {
        plan_.files.push_back(std::move(file));
        return static_cast<std::uint32_t>(plan_.files.size());
    }
    // Only these nodes run at first.
    void boot(const Ids& nodes, std::uint32_t file) {
        plan_.late = up_to(plan_.nodes);
        now_us_ = 0;
        for (const NodeId node : nodes) start(node, file);
        now_us_ = kStandsUs;
    }
    void start(NodeId node, std::uint32_t file) {
        add(Act::give, node).a = file;
        add(Act::start, node);
    }
    void restart(NodeId node, std::uint32_t file) {
        add(Act::leave_ring, node);
        pass(number(30'000, 2'000'000));
        start(node, file);
        pass(number(1'000'000, 2'000'000));
    }
    void send(NodeId node, unsigned times, std::int64_t every_us) {
        for (; times > 0; --times, pass(every_us)) {
            Step& step = add(Act::multicast, node);
            step.client = step.b = 1;
            step.a = 1024;
        }
    }
    // What goes to this node, and mostly what comes from it. Node 0: all.
    void lose_on_link(NodeId hit, std::uint32_t link, std::uint64_t loss) {
        const auto lose = [&](NodeId from, NodeId to) {
            Step& step = add(Act::link_loss, from);
            step.other = to;
            step.a = loss;
            step.b = link;
        };
        if (hit != 0 && chance_.percent(70)) lose(hit, 0);
        for (const NodeId from : up_to(plan_.nodes)) lose(from, hit);
    }
    void keep(Ids nodes, std::int64_t from_us) {
        plan_.keep = std::move(nodes);
        plan_.keep_from_us = from_us;
    }
    Step& add(Act act, NodeId node = 0) {
        Step& step = plan_.steps.emplace_back();
        step.at_us = now_us_;
        step.act = act;
        step.node = node;
        return step;
    }
    void pass(std::int64_t us) { now_us_ += us; }

    std::uint32_t number(std::uint32_t least, std::uint32_t most) {
        return static_cast<std::uint32_t>(chance_.between(least, most));
    }
    Ids shuffled(Ids nodes) {
        for (std::size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[chance_.below(i)]);
        return nodes;
    }
    Ids some(std::uint32_t of, std::uint32_t count) {
        Ids nodes = shuffled(up_to(of));
        nodes.resize(count);
        std::ranges::sort(nodes);
        return nodes;
    }
    static Ids without(Ids nodes, const Ids& others) {
        std::erase_if(nodes, [&](NodeId node) { return std::ranges::count(others, node) != 0; });
        return nodes;
    }

    static constexpr std::int64_t kStandsUs = 2'000'000;  // by then the first ring stands

    Prng chance_;
    Plan plan_;
    std::int64_t now_us_ = kStandsUs, timeout_us_ = 0;
};

}  // namespace motet::sim
