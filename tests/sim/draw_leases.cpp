// Timers that differ or change, quick boots beside nodes that are off, and a quorum device beside a sick node. Each story
// of one failure names what it may cost the others; docs/reference/promises.md has the same table.
#include <utility>

#include "tests/sim/arbiter.h"
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class LeaseStories : Story {
public:
    explicit LeaseStories(std::uint64_t seed) : Story(seed, 77) {
        plan_.nodes = number(3, 7);
        plan_.boots = 1;
        plan_.stay_alone_ms = 0;
        pass(number(0, static_cast<std::uint32_t>(timeout_us_)));
    }

    Plan draw() {
        switch (chance_.below(11)) {
            case 0:
            case 1: one_failure(); break;
            case 2: quick_boot(); break;
            case 3: stop_behind_a_dead_link(); break;
            case 4: shorter_token_by_restarts(); break;
            case 5: hang_beside_a_device(); break;
            case 6: restart_beside_a_device(); break;
            case 7: boot_without_a_node(); break;
            case 8: disks_hang_at_a_split(); break;
            default: anything();
        }
        return finish();
    }

private:
    // For the steps of a synchronisation, and a probe or two.
    static constexpr std::int64_t kMomentUs = 300'000, kMarginUs = 250'000;
    // A node that stops sends them first, while the ring goes on.
    static constexpr std::int64_t kLastMessagesUs = 500'000;

    std::int64_t lease_us() const { return timeout_us_ + kMarginUs + timeout_us_ / 500; }
    void costs(Ids nodes, std::int64_t us) { plan_.costs.push_back({now_us_, us + kMomentUs, std::move(nodes)}); }
    void set_token(NodeId node, std::uint32_t ms, TokenChange how) {
        Step& step = add(Act::token, node);
        step.a = ms;
        step.b = static_cast<std::uint64_t>(how);
    }
    void lose(NodeId from, NodeId to) {
        Step& step = add(Act::loss, from);
        step.other = to;
        step.a = 1'000'000;
    }
    void cut_off(NodeId node) { add(Act::partition).components = {{node}}; }
    std::uint32_t long_token() { return plan_.token_ms * number(2, 10); }

    // Any node may have a longer token than the others, be it the one that fails.
    void one_failure() {
        std::vector<std::uint32_t> tokens(plan_.nodes + 1, plan_.token_ms);
        // One with the short token is left, to notice the failure.
        for (const NodeId node : some(plan_.nodes, number(0, plan_.nodes - 2)))
            set_token(node, tokens[node] = long_token(), chance_.percent(50) ? TokenChange::cmap : TokenChange::reload);
        // The token learns of a longer T one rotation before it learns that others still have the short one.
        if (plan_.steps.size() > 1) pass(plan_.longest_timeout().us());
        if (chance_.percent(50)) add(Act::replace_worker, number(1, plan_.nodes));  // a new ring
        pass(number(500'000, 2'000'000));
        const NodeId node = number(1, plan_.nodes);
        const Ids others = without(up_to(plan_.nodes), {node});
        switch (chance_.below(5)) {
            case 0: return costs(others, 0), void(add(Act::leave_ring, node));
            case 1: {
                const std::uint32_t gap_us = number(1000, 500'000);
                costs(others, gap_us + kMomentUs);
                add(Act::replace_membership, node).a = gap_us;
                return;
            }
            case 2: add(Act::crash, node); break;
            case 3: cut_off(node); break;
            default: add(Act::hang, node).a = static_cast<std::uint64_t>(2 * plan_.longest_timeout().us());
        }
        const std::uint32_t own = std::exchange(tokens[node], 0), both = std::min(own, std::ranges::max(tokens));
        const std::int64_t both_us = timeout_us_ * both / plan_.token_ms;
        costs(others, both_us + kMarginUs + both_us / 500);
        pass(both_us);
    }

    // The node is back before the others have given it up, and they are a quorum without it.
    void quick_boot() {
        plan_.nodes = number(5, 7);
        const Ids order = shuffled(up_to(plan_.nodes));
        add(Act::crash, order[0]);
        pass(3 * timeout_us_);
        add(Act::crash, order[1]);
        costs(without(up_to(plan_.nodes), {order[0]}), lease_us());
        pass(number(1000, static_cast<std::uint32_t>(timeout_us_ * 8 / 10)));
        add(Act::start, order[1]);
    }

    // The token passes neither way between the first and the third.
    void stop_behind_a_dead_link() {
        plan_.nodes = number(5, 7);
        const NodeId stops = number(1, plan_.nodes), deaf = (stops + 1) % plan_.nodes + 1;
        lose(stops, deaf);
        lose(deaf, stops);
        pass(number(1'000'000, static_cast<std::uint32_t>(3 * timeout_us_)));
        costs(without(up_to(plan_.nodes), {stops}), kLastMessagesUs);
        add(Act::leave_ring, stops);
    }

    void shorter_token_by_restarts() {
        plan_.nodes = 3;
        const std::uint32_t before = long_token();
        for (const NodeId node : up_to(3)) set_token(node, before, TokenChange::reload);
        pass(seconds(before / 1000).us());
        const Ids order = shuffled(up_to(3));
        for (const NodeId node : order) set_token(node, plan_.token_ms, TokenChange::file);
        add(Act::leave_ring, order[0]);
        pass(500'000);
        add(Act::start, order[0]);
        pass(number(1'000'000, 2'000'000));
        // The third keeps the lease of the second, which grants the first a short one at most.
        cut_off(order[2]);
        pass(number(1000, 500'000));
        add(chance_.percent(50) ? Act::crash : Act::leave_ring, order[1]);
        pass(500'000);
        add(Act::start, order[1]);
        pass(std::int64_t{before} * 3000);
    }

    // The server would prefer the sick node, which has the lowest id and runs sbd.
    void hang_beside_a_device() {
        plan_.nodes = number(2, 3);
        plan_.device = plan_.nodes - 1;
        plan_.stay_alone_ms = 30'000;
        if (plan_.nodes == 3) add(Act::crash, 3);
        pass(3 * timeout_us_);
        add(Act::hang, 1).a = static_cast<std::uint64_t>(timeout_us_) + number(1'000'000, 20'000'000);
        costs({2}, std::max(lease_us(), timeout_us_ / 4 + Arbiter::kPatience.us()) + kMomentUs);
        pass(60'000'000);
    }

    // The server has lost the nodes that are cut off, and votes for the others at once.
    void restart_beside_a_device() {
        plan_.nodes = chance_.percent(50) ? 2 : 4;
        plan_.device = 1;
        pass(2 * timeout_us_);
        const Ids lost = some(plan_.nodes, plan_.nodes / 2);
        add(Act::partition).components = {lost};
        for (const NodeId node : lost) add(Act::device_loss, node);
        const Ids others = without(up_to(plan_.nodes), lost);
        for (const NodeId node : others) add(Act::crash, node);
        pass(number(1000, 500'000));
        for (const NodeId node : others) add(Act::start, node);
        costs(others, lease_us() + kMomentUs);
    }

    // The nodes with odd numbers run sbd. No count waits for a disk, whoever gets the arbiter's vote.
    void disks_hang_at_a_split() {
        plan_.nodes = number(2, 5);
        if (plan_.nodes == 2 && chance_.percent(30))
            plan_.witness_us = number(100, 20'000);
        else if (chance_.percent(70))
            plan_.device = plan_.nodes - 1;
        pass(2 * timeout_us_);
        for (const NodeId node : some(plan_.nodes, number(1, plan_.nodes))) add(Act::disk_hangs, node);
        pass(number(0, static_cast<std::uint32_t>(timeout_us_)));
        const Ids lost = some(plan_.nodes, number(1, plan_.nodes - 1));
        add(Act::partition).components = {lost};
        if (plan_.device != 0 && chance_.percent(70))
            for (const NodeId node : lost) add(Act::device_loss, node);
        pass(number(0, static_cast<std::uint32_t>(6 * timeout_us_)));
        if (chance_.percent(50)) add(Act::disk_works, number(1, plan_.nodes));
        if (chance_.percent(30)) add(Act::heal);
        pass(30'000'000);
    }

    // Also the very first start: nothing tells it from one of nodes that have lost their disks.
    void boot_without_a_node() {
        now_us_ = 0;
        const Ids off = some(plan_.nodes, number(0, (plan_.nodes - 1) / 2));
        plan_.late = off;
        plan_.cold = 1;
        costs(without(up_to(plan_.nodes), off), off.empty() ? kMomentUs : lease_us());
    }

    void anything() {
        const std::uint32_t tokens[] = {plan_.token_ms, long_token(), long_token()};
        for (unsigned steps = number(4, 14); steps > 0; --steps) {
            const NodeId node = number(1, plan_.nodes);
            const std::uint32_t token = tokens[chance_.below(3)];
            const auto how = static_cast<TokenChange>(chance_.below(3));
            switch (chance_.below(9)) {
                case 0: set_token(node, token, how); break;
                case 1:
                    for (const NodeId each : up_to(plan_.nodes)) set_token(each, token, how);
                    break;
                case 2: add(Act::partition).components = {some(plan_.nodes, number(1, plan_.nodes / 2))}; break;
                case 3: add(Act::heal); break;
                case 4: add(Act::replace_membership, node).a = number(1000, 500'000); break;
                case 5: add(Act::crash, node); break;
                default:
                    add(chance_.percent(60) ? Act::crash : Act::leave_ring, node);
                    pass(number(30'000, 2'000'000));
                    add(Act::start, node);
            }
            pass(number(1000, static_cast<std::uint32_t>(chance_.percent(70) ? timeout_us_ / 4 : 2 * timeout_us_)));
        }
    }
};

}  // namespace

Plan draw_leases(std::uint64_t seed) { return LeaseStories(seed).draw(); }

}  // namespace motet::sim
