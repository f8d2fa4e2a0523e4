// Heartbeats with their trailers, from the bytes to the leases: three nodes exchange them over a network that loses,
// damages and forges them. No node counts on a lease for longer than the time-out, and all that it sends can be read.
#include <deque>
#include <optional>

#include "tests/fuzz/driver.h"
#include "tests/unit/membership/detector/parts.h"

namespace {

using namespace motet;
using fuzz::Draw;

constexpr NodeId kNodes = 3;
constexpr int kStepsMax = 200;
constexpr Duration kTimeout = milliseconds(2200);

Bytes encoded(const wire::Heartbeat& beat) {
    Bytes frame;
    wire::encode_heartbeat(beat, frame);
    return frame;
}

// Ascending, and some are of no cluster.
std::vector<NodeId> draw_nodes(Draw& draw) {
    std::vector<NodeId> nodes;
    const unsigned missing = draw.u8();
    for (NodeId node = 1; node <= kNodes + 1; ++node)
        if ((missing >> node & 1U) == 0) nodes.push_back(node);
    return nodes;
}

wire::FileRule draw_file(Draw& draw) {
    wire::FileRule file{.version = draw.number(), .holder = draw.below(kNodes + 2), .rule = {}};
    for (std::uint32_t* number : {&file.rule.device_votes, &file.rule.needed, &file.rule.tie_breaker})
        *number = static_cast<std::uint32_t>(draw.number());
    file.rule.last_man_standing = draw.one_in(2);
    for (const NodeId node : draw_nodes(draw)) file.rule.nodes.push_back({node, static_cast<std::uint32_t>(draw.number())});
    return file;
}

// One part changes, so that sessions and numbers mostly still fit.
void forge(wire::Heartbeat& beat, Draw& draw) {
    switch (draw.below(9)) {
        case 0: beat.header.nodeid = draw.below(kNodes + 3); break;
        case 1: beat.session = draw.number(); break;
        case 2: beat.probe.number = draw.number(); break;
        case 3: beat.probe.sent.ns = static_cast<std::int64_t>(draw.number()); break;
        case 4: beat.lease_ms = static_cast<std::uint32_t>(draw.number()); break;
        case 5:
            beat.reachable = draw.one_in(4) ? std::nullopt : std::optional(draw_nodes(draw));
            beat.has_reachable = wire::digest(draw_nodes(draw));
            break;
        case 6:
            for (bool* flag : {&beat.answer, &beat.wants_lease, &beat.released, &beat.admits, &beat.quorate})
                *flag ^= draw.one_in(4);
            beat.departure = static_cast<wire::Departure>(draw.u8());
            break;
        case 7:
            beat.ended = draw.one_in(2);
            beat.wait = {draw.below(kNodes + 2), static_cast<std::uint32_t>(draw.number())};
            beat.ended_sessions.assign(draw.below(wire::Heartbeat::kEndedMax + 2),
                                       {draw.below(kNodes + 2), draw.below(kNodes + 2)});
            beat.may_be_quorate = draw_nodes(draw);
            break;
        default: beat.quorate_ring = {draw_file(draw), static_cast<std::uint32_t>(draw.number())};
    }
}

class Network final : public detector::Outputs {
public:
    explicit Network(Draw& draw) : draw_(draw) {
        for (NodeId id = 1; id <= kNodes; ++id) {
            const detector::Config config{.self = id,
                                          .nodes = {{1, 1}, {2, 1}, {3, 1}},
                                          .block_unlisted = draw.one_in(2),
                                          .timeout = kTimeout,
                                          .join = milliseconds(50),
                                          .merge = milliseconds(200),
                                          .rule = {.provider = quorum::Provider::majority, .expected_votes = 3}};
            nodes_.emplace_back(config, id, *this, draw_file(draw));
        }
    }

    void step() {
        const NodeId id = 1 + draw_.below(kNodes);
        detector::Parts& node = nodes_.at(id - 1);
        switch (draw_.below(8)) {
            case 0:
            case 1:
                for (std::uint32_t rounds = 1 + draw_.below(8); rounds > 0; --rounds) round(false);
                break;
            case 2: round(true); break;
            case 3: now_ = now_ + milliseconds(draw_.u8()) * 16; break;
            case 4: {
                const std::vector<NodeId> members = draw_nodes(draw_);
                node.set_members(members, now_);
                node.leases.ring_begins(1, now_);
                break;
            }
            case 5:
                node.leases.set_counted(!draw_.one_in(4));
                node.on_quorum_state({.epoch = node.leases.epoch(), .quorate = !draw_.one_in(2)});
                break;
            case 6: node.leases.publish(now_, draw_.one_in(2)); break;
            default: deliver(id, draw_.bytes(255));
        }
        ask(node);
    }

private:
    void unicast(NodeId to, ByteView frame) override {
        MOTET_ASSERT(wire::is_heartbeat(frame) && wire::decode_heartbeat(frame));
        if (to <= kNodes) under_way_.emplace_back(to, Bytes(frame.begin(), frame.end()));
    }

    void lease_table(const wire::LeaseTable& table) override {
        for (const auto& lease : table.entries) MOTET_ASSERT(lease.until <= now_ + kTimeout);
        // The quorum worker is told what a peer has said of its ring, and must be able to read that.
        Bytes bytes;
        wire::encode_lease_table(table, bytes);
        MOTET_ASSERT(wire::decode_lease_table(bytes));
    }

    // What the membership process asks of the peers' reports.
    void ask(const detector::Parts& node) const {
        (void)node.leases.needs_new_ring(now_);
        MOTET_ASSERT(node.leases.wait(true).until <= now_ + kTimeout * 2);
        const detector::Choice& choice = node.beats.link_map().choice();
        MOTET_ASSERT(!choice.own.empty() && std::ranges::includes(choice.heard, choice.own));
        (void)node.beats.has_to_part(now_);
        (void)node.beats.needs_outsiders();
        for (NodeId other = 1; other <= kNodes + 1; ++other) (void)node.beats.merge_policy().may_merge(other);
    }

    void deliver(NodeId to, ByteView frame) {
        const auto beat = wire::decode_heartbeat(frame);
        if (!beat) return;
        const Bytes again = encoded(*beat);
        const auto second = wire::decode_heartbeat(again);
        MOTET_ASSERT(wire::is_heartbeat(frame) && second && encoded(*second) == again);
        (void)nodes_.at(to - 1).beats.on_heartbeat(*beat, now_);
    }

    void round(bool hostile) {
        now_ = now_ + milliseconds(20);
        for (detector::Parts& node : nodes_) node.on_time(now_);
        for (auto& [to, frame] : std::exchange(under_way_, {})) {
            if (hostile && draw_.one_in(4)) continue;
            if (hostile && draw_.one_in(2)) {
                wire::Heartbeat beat = *wire::decode_heartbeat(frame);
                forge(beat, draw_);
                frame = draw_.damaged(encoded(beat));
            }
            deliver(to, frame);
        }
    }

    Draw& draw_;
    Instant now_{1'000'000'000'000};
    std::vector<std::pair<NodeId, Bytes>> under_way_;
    std::deque<detector::Parts> nodes_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    Draw draw({data, size});
    Network network(draw);
    for (int steps = 0; steps < kStepsMax && draw.more(); ++steps) network.step();
    return 0;
}
