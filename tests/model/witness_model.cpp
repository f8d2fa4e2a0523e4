// A pair splits beside the real core of its witness. At any moment either node may begin or cease to claim that it serves,
// and its line to the witness may fail or return. Every choice of a few such changes is played, for every preferred node
// and several moments at which each node notices the split. Nodes claim what they like here, also after the split.
//
//   No node is quorate in a ring of its own while the other one is quorate.
//   While the lines work, a node that has been quorate alone stays so.
//   If nothing changes after the split, one node ends quorate: the one that serves, if only one does.
//
// Without arguments: three changes. --deep: four. Exit status 1: a promise is broken; the way there is printed.
#include <array>
#include <cstdio>
#include <string_view>
#include <vector>

#include "membership/leases/witness_lease.h"
#include "witness/core/voter.h"

namespace {

using namespace motet;
using witness::Verdict;

constexpr Duration kTimeout = seconds(8), kTick = seconds(1);
// In ticks. The leases between the nodes end T after the split, and their grants a little later.
constexpr int kSplit = 11, kOwnRing = kSplit + 8, kGrantsEnd = kOwnRing + 1, kEnd = kSplit + 24, kFirstChange = kSplit - 1;

struct Node {
    NodeId id;
    int notices;
    bool serves = false, has_line = true, was_quorate_alone = false;
    std::uint64_t ring_seq = 4;
    leases::WitnessLease lease{id};

    bool quorate(int tick, Instant now) const { return tick < kOwnRing || lease.counts(now); }
    bool is_quorate_alone(Instant now) const { return ring_seq > 4 && lease.confirms(ring_seq) && lease.counts(now); }
};

struct World {
    NodeId preferred;
    std::array<Node, 2> nodes;
    witness::Voter voter{{}, 7, Instant{}};
    bool lines_failed = false, changed_late = false;
};

struct Change {
    int tick;
    std::size_t node;
    bool of_line;
};

void ask(World& world, Node& node, int tick, Instant now) {
    const std::vector<NodeId> both{1, 2}, own{node.id};
    if (tick == kOwnRing) node.ring_seq += 4 + node.id;
    witness::Request request;
    request.node = node.id;
    request.lease = kTimeout;
    request.ring_seq = node.ring_seq;
    request.whole = tick < kOwnRing;
    request.ring = request.whole ? both : own;
    request.majority = tick < node.notices;
    request.half = !request.majority;
    request.reached = request.majority ? both : own;
    request.renews = request.quorate = node.quorate(tick, now);
    request.preferred = request.majority || node.id == world.preferred;
    request.serving = node.serves;
    request.asks = tick >= kGrantsEnd;
    request.counted = request.whole || node.is_quorate_alone(now);
    node.lease.stamp(request, now);
    if (!node.has_line) return;
    const witness::Answer answer = world.voter.on_request(request, now);
    node.lease.on_answer(answer, kTimeout, request.whole, now);
    if (answer.verdict == Verdict::behind) node.ring_seq = answer.ring_seq + 1;
    node.lease.ring_begins(node.ring_seq);
}

// The promise that this tick breaks, or null.
const char* step(World& world, int tick) {
    const Instant now = Instant{} + kTick * tick;
    for (Node& node : world.nodes) ask(world, node, tick, now);
    for (std::size_t i = 0; i < 2; ++i) {
        Node& node = world.nodes.at(i);
        const Node& other = world.nodes.at(1 - i);
        const bool alone = node.is_quorate_alone(now);
        if (alone && other.quorate(tick, now)) return "both are quorate";
        if (node.was_quorate_alone && !alone && !world.lines_failed) return "the winner has lost the vote";
        node.was_quorate_alone |= alone;
    }
    if (tick < kEnd || world.lines_failed || world.changed_late) return nullptr;
    const auto& [first, second] = world.nodes;
    const bool first_wins = first.serves != second.serves ? first.serves : first.id == world.preferred;
    return (first_wins ? first : second).is_quorate_alone(now) ? nullptr : "the node that should win is not quorate";
}

class Search {
public:
    // Changes of one tick are made in the order of their numbers, from `least` on.
    bool holds(World world, int tick, unsigned least, int changes) {
        for (; tick <= kEnd; ++tick, least = 0) {
            for (unsigned kind = least; kind < 4 && changes > 0 && tick >= kFirstChange; ++kind) {
                way_.push_back({tick, kind % 2, kind >= 2});
                if (!holds(changed(world, way_.back()), tick, kind + 1, changes - 1)) return false;
                way_.pop_back();
            }
            if (const char* const broken = step(world, tick)) return tell(world, tick, broken);
        }
        ++histories_;
        return true;
    }
    std::size_t histories() const { return histories_; }

private:
    static World changed(World world, const Change& change) {
        Node& node = world.nodes.at(change.node);
        bool& flag = change.of_line ? node.has_line : node.serves;
        flag = !flag;
        world.lines_failed |= change.of_line;
        world.changed_late |= change.tick > kSplit;
        return world;
    }
    bool tell(const World& world, int tick, const char* broken) const {
        std::printf("not ok - at tick %d %s; node %u is preferred\n", tick, broken, world.preferred);
        for (const Node& node : world.nodes) std::printf("  node %u notices the split at %d\n", node.id, node.notices);
        for (const Change& change : way_)
            std::printf("  at %d the %s of node %u changes\n", change.tick, change.of_line ? "line" : "claim",
                        world.nodes.at(change.node).id);
        return false;
    }

    std::vector<Change> way_;
    std::size_t histories_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
    const int changes = argc > 1 && std::string_view(argv[1]) == "--deep" ? 4 : 3;
    Search search;
    for (const NodeId preferred : {1U, 2U})
        for (const auto& [first, second] : {std::pair(2, 2), {2, 4}, {4, 2}})
            if (!search.holds({preferred, {{{1, kSplit + first}, {2, kSplit + second}}}}, 1, 0, changes)) return 1;
    std::printf("ok - %zu histories with up to %d changes\n", search.histories(), changes);
}
