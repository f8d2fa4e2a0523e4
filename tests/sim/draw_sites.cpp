// Draws the options of quorum together with leases, on up to nine nodes in two sites; and lines between them that work
// badly.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

constexpr std::uint32_t kEvery = 1'000'000;  // of a loss

class Sites : Story {
public:
    explicit Sites(std::uint64_t seed) : Story(seed, 8) {}

    Plan draw() {
        plan_.stay_alone_ms = 0;
        if (chance_.percent(30)) plan_.first_seq = (chance_.percent(50) ? 0U : 1U << 31) - number(1, 120);
        if (chance_.percent(30)) plan_.disk_ms = number(100, 20'000);
        switch (chance_.below(12)) {
            case 0: jitter(); break;
            case 1: dead_links_beside_the_token(); break;
            case 2: lossy_line(); break;
            case 3: put_out_and_needed(); break;
            default: history(); break;
        }
        return finish();
    }

private:
    void options() {
        plan_.nodes = number(2, chance_.percent(70) ? 5 : 9);
        switch (chance_.below(6)) {
            case 0:
                plan_.two_node = plan_.nodes == 2;
                plan_.wait_for_all = 1;
                plan_.tie_breaker = plan_.nodes > 2 && chance_.percent(40);
                break;
            case 1:
            case 2:
                plan_.last_man = number(100, 3000);
                plan_.tie_breaker = chance_.percent(40);
                break;
            case 3:
            case 4:
                plan_.device = plan_.nodes % 2 == 0 && chance_.percent(70) ? 1 : plan_.nodes - 1;
                plan_.wait_for_all = chance_.percent(20);
                break;
            default: break;
        }
    }

    // Only Order and Availability are promised here.
    void history() {
        options();
        if (chance_.percent(30)) add(Act::disk_hangs, number(1, plan_.nodes));
        const Ids site = some(plan_.nodes, plan_.nodes / 2);
        for (std::uint32_t n = number(3, 12); n > 0; --n) {
            step(site);
            if (Step& last = plan_.steps.back(); last.act == Act::partition && chance_.percent(30)) {
                last.when = chance_.percent(70) ? When::synchronising : When::commit;
                last.when_node = number(1, plan_.nodes);
            }
            pass(chance_.between(0, chance_.percent(50) ? timeout_us_ / 4 : 3 * timeout_us_));
        }
    }

    void step(const Ids& site) {
        const NodeId node = number(1, plan_.nodes);
        switch (chance_.below(12)) {
            case 0: add(Act::crash, node); break;
            case 1: add(Act::leave_ring, node); break;
            case 2:
                add(chance_.percent(50) ? Act::pause : Act::hang, node).a =
                    number(1000, static_cast<std::uint32_t>(2 * timeout_us_));
                break;
            case 3: add(Act::partition).components = {site}; break;
            case 4: add(Act::partition).components = {some(plan_.nodes, number(1, plan_.nodes - 1))}; break;
            case 5: add(Act::replace_membership, node).a = number(1000, 500'000); break;
            case 6:  // as fast as a container
                add(Act::crash, node);
                pass(number(30'000, 500'000));
                add(Act::start, node);
                break;
            case 7: spoil(Act::loss, {node}, some(plan_.nodes, 2), number(1, 4) * kEvery / 4); break;
            case 8: send(node, 1, 0); break;
            case 9: add(Act::heal); break;
            default:
                if (chance_.percent(50)) add(Act::heal);
                for (const NodeId each : some(plan_.nodes, number(1, plan_.nodes))) add(Act::start, each);
        }
    }

    // The packets of one node overtake each other, and none is lost.
    void jitter() {
        plan_.nodes = number(2, 7);
        keep(up_to(plan_.nodes), now_us_);
        const Ids far = some(plan_.nodes, 1);
        spoil(Act::jitter, far, up_to(plan_.nodes), plan_.token_ms * number(10, 60));
        send(number(1, plan_.nodes), 8, timeout_us_ / 2);
    }

    // Mostly no vote can be spared. Other members repeat what a dead link loses.
    void dead_links_beside_the_token() {
        const std::uint32_t running = number(4, 5);
        plan_.nodes = number(running, 2 * running - 1);
        plan_.late = without(up_to(plan_.nodes), up_to(running));
        keep(up_to(running), now_us_);
        for (std::uint32_t n = number(1, 3); n > 0; --n) {
            const NodeId node = number(1, running);
            spoil(Act::loss, {node}, {(node + 1) % running + 1}, chance_.percent(70) ? kEvery : number(kEvery / 4, kEvery));
            send(number(1, running), 3, timeout_us_ / 2);
        }
    }

    // Neither site can spare the other.
    void lossy_line() {
        plan_.nodes = 2 * number(2, 3);
        const Ids site = some(plan_.nodes, plan_.nodes / 2);
        spoil(Act::loss, site, without(up_to(plan_.nodes), site), number(180'000, 400'000));
        send(number(1, plan_.nodes), 12, timeout_us_ / 2);
    }

    // One end of a dead link is put out, and then the other end stops.
    void put_out_and_needed() {
        plan_.nodes = 3;
        plan_.wait_for_all = 1;
        const Ids ends = some(3, 2);
        spoil(Act::loss, {ends[0]}, {ends[1]}, kEvery);
        pass(3 * timeout_us_);
        add(chance_.percent(50) ? Act::leave_ring : Act::crash, ends[0]);
        keep(without(up_to(3), {ends[0]}), now_us_ + 2 * timeout_us_);
    }

    // Both ways.
    void spoil(Act how, const Ids& these, const Ids& those, std::uint32_t amount) {
        for (const NodeId one : these)
            for (const NodeId other : without(those, {one}))
                for (const auto& [from, to] : {std::pair(one, other), {other, one}}) {
                    Step& step = add(how, from);
                    step.other = to;
                    step.a = amount;
                }
    }
};

}  // namespace

Plan draw_sites(std::uint64_t seed) { return Sites(seed).draw(); }

}  // namespace motet::sim
