// Two links between all nodes; see links.h.
#include "tests/sim/links.h"

#include <algorithm>

namespace motet::sim {

using transport::udps::Path;

Links::Links(const Plan& plan) : nodes_(plan.nodes), chance_(plan.seed, 8) {
    const Path::Settings settings{
        .interval = plan.token() / 4, .timeout = plan.token() / 2, .most = transport::udps::PathMtu::kUsual};
    Path path(settings);
    path.begin({});
    pairs_.assign(std::size_t{nodes_} * nodes_, {std::vector(kCount, path), {}, {}});
}

void Links::ping(NodeId from, NodeId to, Instant now) {
    Pair& there = pair(from, to);
    for (std::uint32_t link = 0; link < kCount; ++link) {
        Path& path = there.paths[link];
        for (Instant at = there.pinged_until; (at = std::max(at, path.deadline())) <= now; at = at + milliseconds(1)) {
            while (const auto due = path.due(at)) {
                if (!chance_.per_million(there.loss.at(link)) && !chance_.per_million(pair(to, from).loss.at(link)))
                    path.on_answer(due->number, due->size, at);
            }
        }
    }
    there.pinged_until = now;
}

void Links::ping_all(Instant now) {
    for (NodeId from = 1; from <= nodes_; ++from)
        for (NodeId to = 1; to <= nodes_; ++to) ping(from, to, now);
}

bool Links::passes(NodeId from, NodeId to, wire::FrameRole role, Instant now) {
    ping(from, to, now);
    Pair& there = pair(from, to);
    const auto arrives = [&](std::uint32_t link) {
        there.paths[link].used(0, role, now);
        return there.paths[link].up() && !chance_.per_million(there.loss.at(link));
    };
    const auto worth = [&](const Path& path) { return !path.up() ? -1 : path.worth(now); };
    const bool passed = arrives(worth(there.paths[1]) > worth(there.paths[0]) ? 1 : 0);
    if (passed && role == wire::FrameRole::answer)
        for (Path& path : pair(to, from).paths) path.heartbeat_answered(now);
    return passed;
}

void Links::set_loss(NodeId from, NodeId to, std::uint32_t link, std::uint32_t per_million, Instant now) {
    ping_all(now);
    for (NodeId node = 1; node <= nodes_; ++node)
        if (to == 0 || to == node) pair(from, node).loss.at(link) = per_million;
}

void Links::heal(Instant now) {
    ping_all(now);
    for (Pair& each : pairs_) each.loss = {};
}

std::uint32_t Links::least_loss(NodeId from, NodeId to) {
    const auto worse = [&](std::uint32_t link) {
        return std::max(pair(from, to).loss.at(link), pair(to, from).loss.at(link));
    };
    return std::min(worse(0), worse(1));
}

}  // namespace motet::sim
