// Machines with more to do than their processors can: each process runs for a moment now and then, and what comes
// meanwhile waits for it.
#include <algorithm>
#include <map>
#include <utility>

#include "tests/unit/membership/totem/net.h"

namespace motet::totem::test {
namespace {

class Busy {
public:
    // `wait`: for a processor, on average. `links`: two nodes that run hear each other after so long at the latest.
    // `early`: node 1 is there so long before the others.
    Busy(std::size_t count, Duration wait, std::uint64_t seed, Duration links = {}, Duration early = {})
        : net_({.nodes = first(count), .seed = seed, .tune = [=](Config& config) { tune(config, count); }}), wait_(wait) {
        for (const NodeId id : first(count)) {
            net_.pause(id);
            wake_[id] = net_.now + (id == 1 ? 0_ms : early) + random(800_ms);  // so long it takes until all have started
        }
        if (links == Duration{}) return;
        for (const auto& [a, when] : wake_)
            for (const auto& [b, later] : wake_)
                if (a < b) heard_[{a, b}] = std::max(when, later) + random(links);
        net_.drop = [this](NodeId a, NodeId b, ByteView) { return net_.now < heard_.at(std::minmax(a, b)); };
    }

    // The time from the first start until all are in one ring.
    Duration start_all(Duration limit) {
        const Instant begin = net_.now;
        std::set<NodeId> started;
        while (started.size() < wake_.size() || !net_.formed(first(wake_.size()))) {
            const auto next =
                std::min_element(wake_.begin(), wake_.end(), [](auto& a, auto& b) { return a.second < b.second; });
            if (next->second - begin > limit) return limit;
            net_.run_for(next->second - net_.now);
            run(next->first, started.insert(next->first).second);
            next->second = net_.now + random(wait_ * 2);
        }
        return net_.now - begin;
    }

private:
    static std::vector<NodeId> first(std::size_t count) {
        std::vector<NodeId> ids;
        for (NodeId id = 1; id <= count; ++id) ids.push_back(id);
        return ids;
    }
    // As the configuration's default values come to.
    static void tune(Config& config, std::size_t count) {
        config.token = 1000_ms + 650_ms * static_cast<std::int64_t>(count - 2);
        config.consensus = config.token * 6 / 5;
        config.token_retransmit = config.token * 10 / 42;
        config.hold = config.token_retransmit * 8 / 10 - 10_ms;
        config.quick_rest = true;
    }
    Duration random(Duration most) {
        return 100_us + Duration{static_cast<std::int64_t>(net_.draw() * static_cast<double>(most.ns))};
    }
    void run(NodeId id, bool starts) {
        net_.resume(id, !starts && net_.draw() < 0.5);
        if (starts) net_.start(id);
        for (Node& node = net_.node(id); node.core.deadline() <= net_.now; node.settle()) node.core.on_time(net_.now, node);
        net_.pause(id);
    }

    Net net_;
    Duration wait_;
    std::map<NodeId, Instant> wake_;
    std::map<std::pair<NodeId, NodeId>, Instant> heard_;
};

// Who answers late is neither given up nor does it tear up what the others have agreed on.
TEST(BusyMachines, NodesFormOneRing) {
    const struct {
        std::size_t nodes;
        Duration wait, limit;
    } cases[] = {{3, 30_ms, 4_s}, {3, 100_ms, 6_s}, {8, 30_ms, 4_s}, {8, 60_ms, 12_s}, {16, 30_ms, 6_s}, {32, 30_ms, 9_s}};
    for (const auto& each : cases)
        for (std::uint64_t seed = 1; seed <= 3; ++seed)
            EXPECT_LT(Busy(each.nodes, each.wait, seed).start_all(each.limit), each.limit)
                << each.nodes << " nodes that wait for " << each.wait.ms() << " ms, seed " << seed;
}

// Nobody may be given up only because the way to it is not there yet, or because it is busy with forming a ring.
TEST(BusyMachines, NodesWhoseLinksComeUpLateFormOneRing) {
    const struct {
        std::size_t nodes;
        Duration wait, limit;
    } cases[] = {{8, 5_ms, 3_s}, {16, 10_ms, 6_s}, {32, 3_ms, 4_s}};
    for (const Duration early : {0_ms, 4000_ms})
        for (const auto& each : cases)
            for (std::uint64_t seed = 1; seed <= 16; ++seed)
                EXPECT_LT(Busy(each.nodes, each.wait, seed, 250_ms, early).start_all(early + each.limit),
                          early + each.limit)
                    << each.nodes << " nodes, the first one " << early.ms() << " ms before the others, seed " << seed;
}

}  // namespace
}  // namespace motet::totem::test
