#include "tests/sim/graphs.h"

#include "tests/sim/story.h"

namespace motet::sim {
namespace {

using Fault = Graph::Fault;
using Onset = Graph::Onset;

class GraphStory : Story {
public:
    explicit GraphStory(std::uint64_t seed) : Story(seed, 25) {}

    Plan tell(const Graph& graph, std::int64_t timeouts) {
        plan_ = graph.cluster;
        timeout_us_ = plan_.timeout().us();
        const Ids running = without(up_to(plan_.nodes), {graph.off});
        begin(graph, running);
        if (graph.misses != 0 && plan_.device != 0) add(Act::device_loss, graph.misses);
        if (graph.misses != 0 && plan_.witness_us != 0) add(Act::witness_loss, graph.misses).a = 1'000'000;
        const std::int64_t first_us = now_us_;
        std::int64_t last_us = now_us_;
        for (const Graph::Link& link : graph.links) {
            if (link.fault == Fault::none) continue;
            now_us_ = first_us + (graph.onset == Onset::in_turn ? chance_.between(0, 2 * timeout_us_) : 0);
            last_us = std::max(last_us, now_us_);
            spoil(link);
        }
        const std::int64_t end_us = last_us + timeouts * timeout_us_;
        for (now_us_ = kStandsUs; now_us_ < end_us - timeout_us_; pass(timeout_us_ / 2))
            for (const NodeId node : running) send(node, 1, 1000);
        now_us_ = end_us - 3 * timeout_us_;
        return finish();
    }

    Plan draw() {
        if (chance_.percent(8)) return back_as_t_ends();
        if (chance_.percent(15)) return two_faults_within_t();
        if (chance_.percent(10)) return death_beside_a_flapping_node();
        Graph graph;
        plan_.nodes = number(3, 7);
        plan_.heavy = chance_.percent(15) ? number(1, plan_.nodes) : 0;
        if (plan_.heavy == 0) draw_rule(graph);
        graph.cluster = plan_;
        graph.onset = static_cast<Onset>(chance_.below(5));
        graph.links = links_of(graph);
        const unsigned share = number(10, 60), one_way = chance_.percent(50) ? 0 : 60;
        for (Graph::Link& link : graph.links) {
            if (!chance_.percent(share)) continue;
            link.fault = !chance_.percent(one_way) ? Fault::dead
                         : chance_.percent(50)     ? Fault::dead_upwards
                                                   : Fault::dead_downwards;
        }
        return tell(graph, 4);
    }

private:
    void draw_rule(Graph& graph) {
        switch (chance_.below(6)) {
            case 0: plan_.tie_breaker = number(1, 2); break;
            case 1: plan_.device = plan_.nodes % 2 == 0 ? 1 : plan_.nodes - 1; break;
            case 2: plan_.witness_us = plan_.nodes % 2 == 0 ? number(100, 20'000) : 0; break;
            case 3: plan_.by_list = chance_.percent(30); break;
            default: break;
        }
        if (plan_.tie_breaker != 0) plan_.nodes += plan_.nodes % 2;
        if (plan_.nodes > 3 && chance_.percent(30)) graph.off = number(1, plan_.nodes);
        if (plan_.device + plan_.witness_us != 0 && chance_.percent(40)) graph.misses = number(1, plan_.nodes);
    }

    // Over knet its links come up one by one, just when the others give it up.
    Plan back_as_t_ends() {
        plan_.nodes = number(3, 7);
        const Ids order = shuffled(up_to(plan_.nodes));
        const Ids gone(order.begin(), order.begin() + (plan_.nodes + 1) / 2 - 1);
        keep(without(up_to(plan_.nodes), gone), now_us_);
        for (const NodeId node : gone) {
            pass(2 * timeout_us_);
            add(Act::crash, node);
        }
        pass(timeout_us_ - chance_.between(0, 900'000));
        add(Act::start, gone.back());
        return finish();
    }

    // The second strikes while the ring waits for the first, and either may end just as `consensus` does.
    Plan two_faults_within_t() {
        plan_.nodes = number(5, 7);
        const Ids order = shuffled(up_to(plan_.nodes));
        keep(without(up_to(plan_.nodes), {order[0], order[1]}), now_us_);
        pass(chance_.between(0, timeout_us_));
        const std::int64_t t_ends_us = now_us_ + timeout_us_;
        for (const NodeId node : {order[0], order[1]}) {
            const std::int64_t began_us = now_us_;
            const std::int64_t ends_us = std::max(
                began_us + 1000, t_ends_us + (chance_.percent(50) ? -chance_.between(0, timeout_us_ / 4) : timeout_us_));
            if (chance_.percent(50))
                add(Act::pause, node).a = static_cast<std::uint64_t>(ends_us - began_us);
            else
                cut_off(node, node == order[0] ? order[1] : order[0], ends_us);
            pass(chance_.between(0, timeout_us_ * 3 / 4));
        }
        now_us_ = t_ends_us + timeout_us_;
        return finish();
    }

    // That node stutters, or boots again and again.
    Plan death_beside_a_flapping_node() {
        plan_.nodes = number(5, 7);
        plan_.boots = 1;
        const Ids order = shuffled(up_to(plan_.nodes));
        keep(without(up_to(plan_.nodes), {order[0], order[1]}), now_us_);
        pass(chance_.between(0, timeout_us_));
        add(Act::crash, order[0]);
        pass(chance_.between(0, timeout_us_));
        const bool stutters = chance_.percent(50);
        const std::int64_t away_us = chance_.between(timeout_us_ / 5, timeout_us_ * (stutters ? 2 : 5) / 5);
        const std::int64_t back_us = chance_.between(1000, stutters ? timeout_us_ / 10 : timeout_us_);
        for (const std::int64_t end_us = now_us_ + 5 * timeout_us_; now_us_ < end_us; pass(back_us)) {
            add(stutters ? Act::pause : Act::crash, order[1]).a = stutters ? static_cast<std::uint64_t>(away_us) : 0;
            pass(away_us);
            if (!stutters) add(Act::start, order[1]);
        }
        return finish();
    }

    // What goes to the node, and mostly what comes from it. Its link to the second failed node stays cut until the end:
    // were that node reached by one other, the rest would have bad links, and Patience would not apply to them.
    void cut_off(NodeId node, NodeId second, std::int64_t until_us) {
        const bool both_ways = chance_.percent(70);
        for (const NodeId other : without(up_to(plan_.nodes), {node})) {
            for (const auto& [act, at_us] : {std::pair{Act::cut, now_us_}, {Act::mend, until_us}}) {
                const auto change = [&](NodeId from, NodeId to) {
                    Step& step = add(act, from);
                    step.other = to;
                    step.at_us = at_us;
                };
                if (act == Act::mend && other == second) continue;
                change(other, node);
                if (both_ways) change(node, other);
            }
        }
    }

    void begin(const Graph& graph, const Ids& running) {
        // A tie and the witness go by the last quorate ring, which is known if all have left it together.
        plan_.halves = graph.onset == Onset::running || (graph.onset == Onset::outage && plan_.tie_breaker != 0);
        if (graph.onset == Onset::start) {
            if (graph.off != 0) plan_.late = {graph.off};
            now_us_ = 0;
            return;
        }
        if (graph.off != 0) add(Act::leave_ring, graph.off);
        pass(2 * timeout_us_ + chance_.between(1000, timeout_us_ / 2));
        if (graph.onset != Onset::outage && graph.onset != Onset::split) return;
        std::vector<Ids>& components = add(Act::partition).components;
        if (graph.onset == Onset::outage) {
            for (const NodeId node : running) components.push_back({node});
        } else {
            components = {shuffled(running)};
            components[0].resize(number(1, static_cast<std::uint32_t>(running.size()) - 1));
        }
        pass(2 * timeout_us_ + chance_.between(1000, timeout_us_ / 2));
        add(Act::heal);
    }

    void spoil(const Graph::Link& link) {
        for (const bool upwards : {true, false}) {
            if (link.fault == (upwards ? Fault::dead_downwards : Fault::dead_upwards)) continue;
            Step& step = add(link.fault == Fault::lossy ? Act::loss : Act::cut, upwards ? link.low : link.high);
            step.other = upwards ? link.high : link.low;
            step.a = link.fault == Fault::lossy ? 600'000 : 0;
        }
    }
};

}  // namespace

std::vector<Graph::Link> links_of(const Graph& graph) {
    std::vector<Graph::Link> links;
    for (NodeId low = 1; low <= graph.cluster.nodes; ++low)
        for (NodeId high = low + 1; high <= graph.cluster.nodes; ++high)
            if (low != graph.off && high != graph.off) links.push_back({low, high});
    return links;
}

Plan plan_of(const Graph& graph, std::int64_t timeouts) { return GraphStory(graph.cluster.seed).tell(graph, timeouts); }

Plan draw_graph(std::uint64_t seed) { return GraphStory(seed).draw(); }

}  // namespace motet::sim
