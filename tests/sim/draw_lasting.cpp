// Draws the plans that test Patience and Progress: the default times of a configuration file, one fault, and that one
// either shorter than the times or without an end.
#include <algorithm>
#include <numeric>

#include "tests/sim/plan.h"
#include "tests/sim/prng.h"

namespace motet::sim {
namespace {

constexpr std::int64_t kFormedUs = 2'000'000;  // by then the first ring stands
constexpr std::uint64_t kAll = 1'000'000;      // of a loss

class Drawing {
public:
    explicit Drawing(std::uint64_t seed) : chance_(seed, 6) { plan_.seed = seed; }

    Plan draw() {
        cluster();
        switch (chance_.below(10)) {
            case 0:
            case 1:
            case 2: short_outage(); break;
            case 3: long_silence(); break;
            case 4:
            case 5: minority_lost(); break;
            case 6: scattered_dead_links(); break;
            default: sick_node(); break;
        }
        applications();
        std::ranges::stable_sort(plan_.steps, {}, &Step::at_us);
        return std::move(plan_);
    }

private:
    void cluster() {
        static constexpr std::uint32_t kSizes[] = {3, 3, 3, 4, 4, 5, 5, 6, 7, 9};
        plan_.nodes = kSizes[chance_.below(std::size(kSizes))];
        plan_.clients_per_node = 1;
        plan_.token_ms = chance_.percent(70) ? 3000 : chance_.percent(70) ? 1000 : 20000;
        plan_.coefficient_ms = chance_.percent(70) ? 650 : 0;
        plan_.by_list = chance_.percent(10);
        if (plan_.by_list == 0) {
            plan_.tie_breaker = chance_.percent(20);
            if (plan_.nodes > 3 && chance_.percent(20)) plan_.heavy = some_node();
        }
        plan_.link.delay_us = static_cast<std::uint32_t>(chance_.between(50, chance_.percent(20) ? 3000 : 500));
        plan_.link.fifo = chance_.percent(75);
        plan_.worker_delay_us = chance_.percent(30) ? 3000 : 40;
        token_us_ = plan_.token().us();
        timeout_us_ = plan_.timeout().us();
        plan_.keep_from_us = kFormedUs;
        begin_us_ = kFormedUs + chance_.between(0, token_us_);
        plan_.end_us = begin_us_ + 4 * timeout_us_;
        plan_.keep.resize(plan_.nodes);
        std::iota(plan_.keep.begin(), plan_.keep.end(), 1);
    }

    void applications() {
        for (std::uint32_t node = 1; node <= plan_.nodes; ++node) {
            Step& join = add(chance_.between(0, kFormedUs), Act::join, node);
            join.client = join.a = 1;
            for (std::uint64_t n = chance_.below(6); n > 0; --n) {
                Step& send = add(chance_.between(kFormedUs, plan_.end_us), Act::multicast, node);
                send.client = 1;
                send.a = static_cast<std::uint64_t>(chance_.between(16, 3000));
                send.b = static_cast<std::uint64_t>(chance_.between(1, 3));
            }
        }
    }

    // Patience: a pause or an outage shorter than `token`, also while another node starts or stops.
    void short_outage() {
        const std::uint32_t node = some_node();
        const std::int64_t length_us = chance_.between(token_us_ / 20, token_us_ * 99 / 100);
        if (chance_.percent(30)) {
            add(begin_us_, chance_.percent(50) ? Act::pause : Act::hang, node).a = static_cast<std::uint64_t>(length_us);
        } else {
            if (chance_.percent(20)) {
                add(begin_us_, Act::partition).components = {some_nodes()};
            } else {
                spoil_links(node, chance_.percent(70) ? kAll : chance_.below(kAll), 0);
            }
            add(begin_us_ + length_us, Act::heal);
        }
        const std::uint32_t other = other_than(node);
        const std::int64_t at_us =
            begin_us_ + chance_.between(chance_.percent(50) ? 0 : -3000, chance_.percent(50) ? 3000 : length_us);
        if (chance_.percent(30) || !quorum_without({other})) return;
        std::erase(plan_.keep, other);
        const bool starts = chance_.percent(50);
        if (starts) plan_.late.push_back(other);
        add(std::max(at_us, kFormedUs), starts ? Act::start : Act::leave_ring, other);
    }

    // Patience: a wholly silent node is borne for the time-out, less the time for which the token may have rested before.
    void long_silence() {
        const std::uint32_t node = some_node();
        const std::int64_t length_us = chance_.between(token_us_, timeout_us_ - token_us_ / 4 - 100'000);
        if (chance_.percent(50)) {
            add(begin_us_, Act::pause, node).a = static_cast<std::uint64_t>(length_us);
        } else {
            add(begin_us_, Act::partition).components = {{node}};
            add(begin_us_ + length_us, Act::heal);
        }
    }

    // Patience: nodes die or are cut off, at once or one after the other, and the rest keeps its quorum.
    void minority_lost() {
        std::vector<std::uint32_t> lost = some_nodes();
        while (!quorum_without(lost)) lost.pop_back();
        std::erase_if(plan_.keep, [&](std::uint32_t node) { return std::ranges::count(lost, node) != 0; });
        if (lost.size() == 1) plan_.steady_from_us = begin_us_ + 2 * timeout_us_;
        if (chance_.percent(40)) {
            add(begin_us_, Act::partition).components = {lost};
            return;
        }
        std::int64_t at_us = begin_us_;
        for (const std::uint32_t node : lost) {
            static constexpr Act kEnds[] = {Act::crash, Act::leave_ring, Act::hang, Act::pause, Act::replace_membership};
            Step& step = add(at_us, kEnds[chance_.below(std::size(kEnds))], node);
            if (step.act == Act::hang || step.act == Act::pause || step.act == Act::replace_membership) {
                step.a = static_cast<std::uint64_t>(chance_.between(1000, 3 * timeout_us_));
                plan_.steady_from_us = 0;
            }
            at_us += chance_.between(0, timeout_us_ / 2);
        }
    }

    // Progress: links of one node are dead or lose at least half of their packets, and stay so.
    void sick_node() {
        std::uint32_t node = some_node();
        while (!quorum_without({node})) node = some_node();
        const std::uint64_t loss = chance_.percent(50) ? kAll : kAll / 2 + chance_.below(kAll / 2);
        const std::uint64_t before = chance_.below(5);
        if (before == 0) begin_us_ = 0;  // the cluster starts with these links
        const std::vector<std::uint32_t> peers = spoil_links(node, loss, begin_us_ == 0 ? 0 : 20'000);
        if (before == 1) blackout();
        if (before <= 1) plan_.keep.clear();
        std::erase(plan_.keep, node);
        if (peers.size() == 1) std::erase(plan_.keep, peers.front());  // either end of the link may have to go
        plan_.steady_from_us = begin_us_ + 2 * timeout_us_;
        if (plan_.heavy + plan_.tie_breaker + plan_.by_list == 0 && chance_.percent(25))
            plan_.device = chance_.percent(50) ? 1 : plan_.nodes - 1;
        // An exception of the promise: the node may be in a quorate ring before those that it does not reach come.
        const std::uint32_t tie = std::ranges::count(peers, 1U) == 0 ? plan_.tie_breaker : 0;
        if (before <= 1 && plan_.votes_of(peers) * 2 < plan_.votes_in_all() + plan_.device + tie) plan_.outside = peers;
        // Another one: after an outage, both ends of a dead link may join at the same moment.
        if (before == 1 && (peers.size() == 1 || !plan_.outside.empty()) && loss == kAll)
            plan_.steady_from_us += plan_.consensus().us();
        plan_.end_us += timeout_us_;
    }

    // Every node is alone for a while, then the links come back one by one; the times of Progress count from the last.
    void blackout() {
        const std::int64_t least_us = chance_.between(timeout_us_, 2 * timeout_us_);
        const std::int64_t spread_us = chance_.percent(20) ? 0 : chance_.between(0, token_us_);
        for (std::uint32_t node = 1; node <= plan_.nodes; ++node) {
            for (std::uint32_t peer = 1; peer <= plan_.nodes; ++peer) {
                if (peer == node) continue;
                add(begin_us_, Act::cut, node).other = peer;
                add(begin_us_ + least_us + chance_.between(0, spread_us), Act::mend, node).other = peer;
            }
        }
        begin_us_ += least_us + spread_us;
        plan_.end_us += least_us + spread_us;
    }

    // Only Order is promised here.
    void scattered_dead_links() {
        plan_.keep.clear();
        for (std::uint64_t n = 2 + chance_.below(plan_.nodes); n > 0; --n) {
            const std::uint32_t node = some_node();
            spoil_link(begin_us_ + (chance_.percent(50) ? 0 : chance_.between(0, 2 * timeout_us_)), node, other_than(node),
                       kAll);
        }
    }

    // One, some or all links of a node, each within `spread_us` of the beginning. Returns their other ends.
    std::vector<std::uint32_t> spoil_links(std::uint32_t node, std::uint64_t loss, std::int64_t spread_us) {
        std::vector<std::uint32_t> peers{other_than(node)};
        const auto share = static_cast<unsigned>(50 * chance_.below(3));
        for (std::uint32_t peer = 1; peer <= plan_.nodes; ++peer)
            if (peer != node && peer != peers.front() && chance_.percent(share)) peers.push_back(peer);
        const std::uint64_t ways = chance_.below(4);
        for (const std::uint32_t peer : peers)
            spoil_link(begin_us_ + chance_.between(0, spread_us), node, peer, loss, ways);
        return peers;
    }

    // `ways`: 0 any, 1 from the node, 2 to it, 3 both.
    void spoil_link(std::int64_t at_us, std::uint32_t node, std::uint32_t peer, std::uint64_t loss,
                    std::uint64_t ways = 0) {
        if (ways == 0) ways = 1 + chance_.below(3);
        for (const std::uint64_t way : {1, 2}) {
            if ((ways & way) == 0) continue;
            Step& step = add(at_us, Act::loss, way == 1 ? node : peer);
            step.other = way == 1 ? peer : node;
            step.a = loss;
        }
    }

    bool quorum_without(const std::vector<std::uint32_t>& nodes) const {
        return plan_.votes_of(nodes) * 2 < plan_.votes_in_all();
    }
    std::uint32_t some_node() { return static_cast<std::uint32_t>(chance_.between(1, plan_.nodes)); }
    std::uint32_t other_than(std::uint32_t node) {
        return static_cast<std::uint32_t>((node + chance_.below(plan_.nodes - 1)) % plan_.nodes + 1);
    }
    std::vector<std::uint32_t> some_nodes() {
        std::vector<std::uint32_t> nodes{some_node()};
        for (std::uint32_t node = 1; node <= plan_.nodes; ++node)
            if (node != nodes.front() && chance_.percent(30)) nodes.push_back(node);
        return nodes;
    }
    Step& add(std::int64_t at_us, Act act, std::uint32_t node = 0) {
        Step& step = plan_.steps.emplace_back();
        step.at_us = at_us;
        step.act = act;
        step.node = node;
        return step;
    }

    Prng chance_;
    Plan plan_;
    std::int64_t begin_us_ = 0, token_us_ = 0, timeout_us_ = 0;
};

}  // namespace

Plan draw_lasting_fault(std::uint64_t seed) { return Drawing(seed).draw(); }

}  // namespace motet::sim
