// Draws the plans that test reloads: new addresses in networks that carry all, some or nothing, files that are refused or
// differ, requests that collide, and faults in each phase.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

class Reloads : Story {
public:
    explicit Reloads(std::uint64_t seed) : Story(seed, 11) {}

    Plan draw() {
        plan_.nodes = number(2, 6);
        const bool calm = chance_.percent(50);
        if (calm) keep(up_to(plan_.nodes), now_us_);
        const bool lossy = chance_.percent(30);
        if (lossy) plan_.link.loss = number(1000, 30'000);
        std::uint64_t moves = 0;
        for (std::uint32_t network = 1, last = number(1, 3); network <= last; ++network) {
            const bool sound = chance_.percent(50);
            if (!sound) spoil(network);
            const bool alike = give_files(network);
            ask();
            if (!calm) fail_in_a_phase();
            send(number(1, plan_.nodes), 10, number(1000, 100'000));
            // Two trials and the repetitions for files that differ are over by then.
            pass(calm ? 14'000'000 : number(0, 14'000'000));
            if (!calm) recover();
            moves += sound && alike ? plan_.nodes : 0;
        }
        if (calm) plan_.expect.push_back({"moves", false, moves});
        return finish();
    }

private:
    // All of it, all ways to or from one node, or one way; for every packet, or for large ones.
    void spoil(std::uint32_t network) {
        const Ids ends = shuffled(up_to(plan_.nodes));
        Step& step = add(Act::limit_network, chance_.percent(60) ? ends[0] : 0);
        step.other = chance_.percent(60) ? ends[1] : 0;
        step.a = network;
        step.b = chance_.percent(60) ? 0 : number(100, 1300);
    }

    void edit(NodeId node, std::uint32_t network, std::uint32_t setting, bool broken) {
        Step& step = add(Act::edit, node);
        step.a = network;
        step.b = setting;
        step.c = broken ? 1 : 0;
    }

    // Returns whether they are alike in time.
    bool give_files(std::uint32_t network) {
        const NodeId odd = chance_.percent(35) ? number(1, plan_.nodes) : 0;
        const std::uint32_t setting = number(0, 2);
        for (const NodeId node : up_to(plan_.nodes))
            if (node != odd) edit(node, network, setting, false);
        if (odd == 0) return true;
        switch (chance_.below(4)) {
            case 0: edit(odd, network, setting, true); return false;
            case 1: edit(odd, network, setting + 1, false); return false;
            case 2: edit(odd, network + 10, setting, false); return false;
            default:
                edit(odd, 20, setting, false);
                edit(odd, network, setting, false);
                plan_.steps.back().at_us += number(1000, 1'500'000);
                return true;
        }
    }

    // One node, or as under Proxmox VE several within a moment.
    void ask() {
        if (chance_.percent(20)) return void(add(Act::new_key, number(1, plan_.nodes)));
        for (const NodeId node : some(plan_.nodes, chance_.percent(50) ? 1 : number(1, plan_.nodes)))
            add(Act::ask, node).at_us += number(0, chance_.percent(50) ? 2000 : 500'000);
    }

    void fail_in_a_phase() {
        static constexpr When kPhases[] = {When::reading, When::trying, When::trying, When::applying, When::switching};
        static constexpr Act kFaults[] = {Act::crash, Act::leave_ring, Act::replace_membership, Act::pause, Act::partition};
        const NodeId node = number(1, plan_.nodes);
        Step& step = add(kFaults[chance_.below(std::size(kFaults))], node);
        if (step.act == Act::partition) step.node = 0, step.components = {{node}};
        if (step.act == Act::pause) step.a = static_cast<std::uint64_t>(chance_.between(1000, 2 * timeout_us_));
        if (step.act == Act::replace_membership) step.a = number(1000, 500'000);
        step.when = kPhases[chance_.below(std::size(kPhases))];
        step.when_node = chance_.percent(60) ? node : number(1, plan_.nodes);
    }

    // A node that starts with a refused file is cut off by it, as Health has said; so the files are put back first.
    void recover() {
        add(Act::heal);
        for (const NodeId node : up_to(plan_.nodes)) {
            edit(node, 0, 0, false);
            add(Act::start, node);
        }
        pass(number(0, 3'000'000));
    }
};

}  // namespace

Plan draw_reloads(std::uint64_t seed) { return Reloads(seed).draw(); }

}  // namespace motet::sim
