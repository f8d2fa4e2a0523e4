// Draws the plans that test Availability: the default times, and what happens to clusters in ordinary operation. Files
// change by reload and by restart, nodes miss a change, machines pause, links lose a little.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class Operation : Story {
public:
    explicit Operation(std::uint64_t seed) : Story(seed, 7) {}

    Plan draw() {
        using Kind = void (Operation::*)();
        static constexpr Kind kStories[] = {&Operation::pauses,           &Operation::light_loss,
                                            &Operation::frames_held_up,   &Operation::rolling_restart,
                                            &Operation::visitor,          &Operation::missed_change,
                                            &Operation::granter_restarts, &Operation::split_during_count,
                                            &Operation::any_history,      &Operation::any_history,
                                            &Operation::one_of_two_links, &Operation::bad_link_beside_a_tie};
        (this->*kStories[chance_.below(std::size(kStories))])();
        return finish();
    }

private:
    // Whole machines stand still, mostly for about the length of a lease.
    void pauses() {
        plan_.nodes = number(2, 5);
        const bool survivor = plan_.nodes == 2;
        if (survivor) {
            boot({1, 2}, file({.nodes = {1, 2}, .two_node = 1}));
            add(Act::leave_ring, 2);
            pass(1'000'000);
        }
        for (std::uint32_t n = number(1, 3); n > 0; --n) {
            const std::int64_t length_us = timeout_us_ * number(90, chance_.percent(80) ? 110 : 300) / 100;
            for (const NodeId node : chance_.percent(50) ? up_to(plan_.nodes) : some(plan_.nodes, number(1, plan_.nodes)))
                add(Act::pause, node).a = static_cast<std::uint64_t>(length_us);
            pass(length_us + chance_.between(0, 3 * timeout_us_));
        }
        if (survivor) keep({1}, now_us_ + 2 * timeout_us_);
    }

    // Links lose some packets, from the start or later. Mostly no vote can be spared.
    void light_loss() {
        plan_.nodes = number(3, 5);
        const Ids running = some(plan_.nodes, chance_.percent(60) ? plan_.nodes / 2 + 1 : plan_.nodes);
        plan_.late = without(up_to(plan_.nodes), running);
        if (chance_.percent(50)) now_us_ = 0;
        const bool all_links = chance_.percent(30);
        const std::uint64_t loss = number(20'000, all_links || running.size() == plan_.nodes ? 150'000 : 200'000);
        for (const NodeId from : running) {
            for (const NodeId to : running) {
                if (from == to || (!all_links && std::max(from, to) > running[1])) continue;
                Step& step = add(Act::loss, from);
                step.other = to;
                step.a = loss;
            }
        }
        send(running.back(), 20, timeout_us_ / 4);
    }

    // For less than `token` one node gets no long packets, or no multicasts, while a fast token goes round.
    void frames_held_up() {
        plan_.nodes = number(2, 4);
        plan_.token_ms = 1000;
        plan_.link.delay_us = number(20, 60);
        plan_.link.jitter_us = 5;
        keep(up_to(plan_.nodes), now_us_);
        const NodeId node = number(2, plan_.nodes);
        if (chance_.percent(50)) {
            add(Act::deaf, node);
        } else {
            for (const NodeId from : up_to(plan_.nodes)) {
                Step& step = add(Act::mtu, from);
                step.other = node;
                step.a = 600;
            }
        }
        send(1, 2, number(300'000, 490'000));
        add(Act::heal);
    }

    // One link of a node or of all nodes dies or loses packets, and later the other one instead. That costs nothing.
    void one_of_two_links() {
        plan_.nodes = number(2, 5);
        plan_.link.two = 1;
        keep(up_to(plan_.nodes), now_us_);
        std::uint32_t link = 0;
        for (std::uint32_t n = number(1, 3); n > 0; --n, link ^= 1U) {
            const NodeId hit = chance_.percent(50) ? 0 : number(1, plan_.nodes);
            const std::uint64_t loss = chance_.percent(25) ? 1'000'000 : number(50'000, 950'000);
            lose_on_link(hit, link, loss);
            send(number(1, plan_.nodes), number(1, 12), timeout_us_ / 4);
            add(Act::heal);
            pass(timeout_us_);
        }
    }

    // One of four nodes is off and a link goes bad. The node that breaks ties keeps quorum with one other.
    void bad_link_beside_a_tie() {
        plan_.nodes = 4;
        plan_.tie_breaker = 1;
        const NodeId off = number(2, 4);
        add(Act::leave_ring, off);
        pass(timeout_us_);
        keep({1}, now_us_);
        const Ids ends = shuffled(without(up_to(4), {off}));
        const std::uint64_t loss = number(500'000, 1'000'000);
        for (const std::size_t from : {0U, 1U}) {
            Step& step = add(Act::loss, ends[from]);
            step.other = ends[1 - from];
            step.a = loss;
        }
    }

    // A new file is copied to all nodes, and they are restarted one after the other.
    void rolling_restart() {
        const std::uint32_t size = number(3, 6);
        plan_.nodes = size + 1;
        const File before{.version = number(0, 1), .nodes = up_to(size)};
        File after = before;
        after.version *= 2;
        switch (chance_.below(4)) {
            case 0: after.wait_for_all = 1; break;
            case 1: after.tie_breaker = 1; break;
            case 2: after.heavy = size > 3 ? number(1, size) : 0; break;
            default: after.nodes = up_to(size > 3 ? size + 1 : size); break;
        }
        boot(before.nodes, file(before));
        const std::uint32_t next = file(after);
        const Ids order = shuffled(before.nodes);
        for (const NodeId node : order) {
            if (node == order.back()) plan_.keep_until_us = now_us_;
            restart(node, next);
        }
        keep({order.back()}, kStandsUs);
    }

    // A node with another file comes to a side that is at work, and goes again.
    void visitor() {
        const std::uint32_t size = number(3, 5);
        plan_.nodes = size + 2;
        const File right{.version = number(0, 1) * 2, .nodes = up_to(size), .by_list = chance_.percent(15)};
        const Ids working = up_to(size / 2 + 1);
        boot(working, file(right));
        keep(working, now_us_);
        File other = right;
        other.version = right.version == 0 ? 0 : chance_.percent(50) ? 1 : 3;
        if (right.by_list != 0 || chance_.percent(50)) {
            other.nodes = up_to(size + number(1, 2));
        } else {
            // Enough to be quorate alone, unless its file is the newer one: then it would be the side at work.
            other.heavy = size;
            other.heavy_votes = other.version > right.version ? 2 : number(2, 7);
        }
        const bool alone_first = chance_.percent(50);
        if (alone_first) add(Act::partition).components = {{size}};
        start(size, file(other));
        if (alone_first) pass(timeout_us_), add(Act::heal);
        pass(timeout_us_);
        plan_.met_us = now_us_;
        if (chance_.percent(40))
            add(Act::partition).components = {{size}};
        else
            add(chance_.percent(50) ? Act::leave_ring : Act::crash, size);
    }

    // The node list changes while some nodes are off. They return, meet the others, and the network splits in any way.
    void missed_change() {
        plan_.nodes = number(5, 7);
        const std::uint32_t fewer = number(3, plan_.nodes - 1);
        const bool grows = chance_.percent(50);
        const std::uint32_t version = number(0, 1);
        const File before{.version = version, .nodes = up_to(grows ? fewer : plan_.nodes)};
        const File after{.version = version * 2, .nodes = up_to(grows ? plan_.nodes : fewer)};
        const std::uint32_t old_file = file(before), new_file = file(after);
        const Ids reached = up_to(fewer - 1), missed = without(before.nodes, reached);
        boot(before.nodes, old_file);
        for (const NodeId node : missed) add(Act::crash, node);
        pass(2 * timeout_us_);
        for (const NodeId node : reached) add(Act::give, node).a = new_file;
        add(Act::reload, 1);
        pass(timeout_us_);
        for (const NodeId node : without(after.nodes, before.nodes)) start(node, new_file);
        pass(timeout_us_);
        if (chance_.percent(50)) add(Act::partition).components = {missed};
        for (const NodeId node : missed) start(node, old_file);
        pass(timeout_us_);
        add(Act::heal);
        pass(2 * timeout_us_);
        plan_.met_us = now_us_;
        for (std::uint32_t n = number(0, 2); n > 0; --n, pass(2 * timeout_us_))
            add(Act::partition).components = {some(plan_.nodes, number(1, plan_.nodes - 1))};
    }

    // Order: a node is cut off, and the one whose lease it holds starts anew and joins the rest.
    void granter_restarts() {
        plan_.nodes = 3;
        plan_.late = {1};
        add(Act::partition).components = {{3}};
        add(Act::start, 1);
        if (chance_.percent(30)) return void(add(Act::replace_membership, 2).a = number(1000, 100'000));
        add(chance_.percent(50) ? Act::leave_ring : Act::crash, 2);
        pass(number(30'000, 500'000));
        add(Act::start, 2);
    }

    // Order: the node that breaks ties returns, and the network splits while the votes are counted.
    void split_during_count() {
        plan_.nodes = 4;
        plan_.tie_breaker = 1;
        plan_.late = {1};
        add(Act::start, 1);
        Step& split = add(Act::partition);
        const NodeId ahead = number(2, 4);
        split.components = {{1, ahead}};
        split.when = When::counted;
        split.when_node = chance_.percent(50) ? 1 : ahead;
    }

    // Only Order and Availability are promised here.
    void any_history() {
        plan_.nodes = number(2, 6);
        File first{.nodes = up_to(plan_.nodes), .tie_breaker = chance_.percent(20)};
        if (chance_.percent(20)) first.heavy = number(1, plan_.nodes);
        File second = first;
        second.wait_for_all = chance_.percent(30);
        if (chance_.percent(30)) second.heavy = number(1, plan_.nodes);
        boot(first.nodes, file(first));
        if (second.heavy == first.heavy) plan_.met_us = 1;
        const std::uint32_t next = file(second);
        for (std::uint32_t n = number(2, 8); n > 0; --n) {
            any_step(next);
            pass(chance_.between(0, chance_.percent(50) ? timeout_us_ / 4 : 3 * timeout_us_));
        }
    }

    void any_step(std::uint32_t next_file) {
        const NodeId node = number(1, plan_.nodes);
        switch (chance_.below(9)) {
            case 0: add(Act::crash, node); break;
            case 1: add(Act::leave_ring, node); break;
            case 2: add(Act::pause, node).a = static_cast<std::uint64_t>(chance_.between(1000, 2 * timeout_us_)); break;
            case 3: add(Act::partition).components = {some(plan_.nodes, number(1, plan_.nodes - 1))}; break;
            case 4: add(Act::heal); break;
            case 5: add(Act::replace_membership, node).a = number(1000, 500'000); break;
            case 6: restart(node, next_file); break;
            case 7:
                for (const NodeId each : up_to(plan_.nodes)) add(Act::give, each).a = next_file;
                add(Act::reload, node);
                break;
            default:
                for (const NodeId each : up_to(plan_.nodes)) add(Act::start, each);
        }
    }
};

}  // namespace

Plan draw_operation(std::uint64_t seed) { return Operation(seed).draw(); }

}  // namespace motet::sim
