// Draws the plans in which something happens to knet's links themselves, with the default times.
#include "tests/sim/story.h"

namespace motet::sim {
namespace {

constexpr std::uint32_t kAll = 1'000'000;  // of a loss

class KnetStory : Story {
public:
    explicit KnetStory(std::uint64_t seed) : Story(seed, 21) {}

    Plan draw() {
        using Kind = void (KnetStory::*)();
        static constexpr Kind kStories[] = {
            &KnetStory::one_link_fails, &KnetStory::one_link_fails, &KnetStory::unusual_network,    &KnetStory::narrow_path,
            &KnetStory::quick_restarts, &KnetStory::interface_goes, &KnetStory::any_faults_of_links};
        plan_.nodes = number(2, 5);
        plan_.link.knet = number(1, 3);
        plan_.link.mode = chance_.percent(70) ? 0 : number(1, 2);
        plan_.link.clear = chance_.percent(15);
        plan_.netmtu = 65536;
        (this->*kStories[chance_.below(std::size(kStories))])();
        return finish();
    }

private:
    // One of several links fails in any way, young or old, and later another one. That costs nothing.
    void one_link_fails() {
        plan_.link.knet = number(2, 3);
        keep(up_to(plan_.nodes), now_us_);
        if (chance_.percent(50)) pass(chance_.between(0, 20'000'000));
        for (std::uint32_t n = number(1, 3); n > 0; --n) {
            spoil(chance_.percent(50) ? 0 : number(1, plan_.nodes),
                  chance_.percent(60) ? 0 : number(0, plan_.link.knet - 1));
            traffic(number(1, 12));
            add(Act::heal);
            pass(timeout_us_);
        }
    }

    // Nothing is lost, but the packets are small or large, or the way is long.
    void unusual_network() {
        static constexpr std::uint32_t kSizes[] = {576, 600, 1280, 1400, 1500, 9000};
        plan_.link.mtu = kSizes[chance_.below(std::size(kSizes))];
        if (chance_.percent(50)) {
            use_default_token();
            plan_.link.delay_us = number(5'000, 100'000);
            pass(2 * timeout_us_);  // On such lines a start can take all the time that Availability gives it.
        }
        keep(up_to(plan_.nodes), now_us_);
        traffic(number(4, 40));
    }

    // A path drops large packets without a word, from the start or later.
    void narrow_path() {
        use_default_token();
        const bool from_start = chance_.percent(50);
        keep(up_to(plan_.nodes), now_us_);
        now_us_ = from_start ? 0 : now_us_ + chance_.between(0, 40'000'000);
        const NodeId node = number(1, plan_.nodes);
        const std::uint32_t bytes = number(600, 1450);
        for (const NodeId from : up_to(plan_.nodes)) {
            Step& step = add(Act::mtu, from);
            step.other = from == node ? 0 : node;
            step.a = bytes;
        }
        pass(kStandsUs);
        traffic(number(4, 12));
        plan_.flows_us = now_us_ + 2 * timeout_us_;
    }

    // A node starts anew before its links go down, and some of its first pings are lost.
    void quick_restarts() {
        use_default_token();
        plan_.nodes = number(3, 5);
        plan_.settles = 1;
        const NodeId node = number(1, plan_.nodes);
        keep(without(up_to(plan_.nodes), {node}), now_us_);
        for (std::uint32_t n = number(1, 3); n > 0; --n) {
            traffic(number(1, 6));
            add(chance_.percent(50) ? Act::crash : Act::leave_ring, node);
            pass(number(30'000, 300'000));
            const NodeId deaf = chance_.percent(70) ? node % plan_.nodes + 1 : 0;
            if (deaf != 0) add(Act::cut, node).other = deaf;
            add(Act::start, node);
            pass(number(200'000, 900'000));
            if (deaf != 0) add(Act::mend, node).other = deaf;
            pass(chance_.between(timeout_us_, 3 * timeout_us_));
        }
    }

    // All interfaces of a node are down for less than `token`, perhaps while its paths are measured.
    void interface_goes() {
        use_default_token();
        keep(up_to(plan_.nodes), now_us_);
        if (chance_.percent(50)) now_us_ = 30'200'000 + chance_.between(0, 600'000);
        const NodeId node = number(1, plan_.nodes);
        for (std::uint32_t link = 0; link < plan_.link.knet; ++link) add(Act::interface, node).other = link;
        pass(chance_.between(10'000, plan_.token().us() * 99 / 100));
        add(Act::heal);
        traffic(4);
    }

    // Only Order and Availability are promised here.
    void any_faults_of_links() {
        for (std::uint32_t n = number(2, 10); n > 0; --n) {
            const NodeId node = number(1, plan_.nodes);
            switch (chance_.below(6)) {
                case 0: add(Act::heal); break;
                case 1: add(Act::replace_membership, node).a = number(1000, 500'000); break;
                case 2: add(Act::pause, node).a = static_cast<std::uint64_t>(chance_.between(1000, 2 * timeout_us_)); break;
                default: spoil(chance_.percent(20) ? 0 : node, number(0, plan_.link.knet - 1));
            }
            traffic(number(0, 4));
            pass(chance_.between(0, timeout_us_ / 4));
        }
        add(Act::heal);
    }

    void use_default_token() {
        plan_.token_ms = 3000;
        timeout_us_ = plan_.timeout().us();
    }

    // `hit` 0: at all nodes.
    void spoil(NodeId hit, std::uint32_t link) {
        if (chance_.percent(35)) {
            for (const NodeId node : hit == 0 ? up_to(plan_.nodes) : Ids{hit}) add(Act::interface, node).other = link;
            return;
        }
        const std::uint64_t loss = chance_.percent(40) ? kAll : number(50'000, 950'000);
        lose_on_link(hit, link, loss);
    }

    void traffic(unsigned times) {
        for (; times > 0; --times, pass(timeout_us_ / 4)) {
            Step& step = add(Act::multicast, number(1, plan_.nodes));
            step.client = step.b = 1;
            step.a = number(16, chance_.percent(70) ? 1400 : 12'000);
        }
    }
};

}  // namespace

Plan draw_knet(std::uint64_t seed) { return KnetStory(seed).draw(); }

}  // namespace motet::sim
