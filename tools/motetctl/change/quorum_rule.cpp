#include "tools/motetctl/change/quorum_rule.h"

#include <tuple>

#include "libs/base/format.h"
#include "libs/config/totem_settings.h"

namespace motet::ctl {
namespace {

std::uint32_t needed(const Rule& rule) { return rule.threshold(rule.expected_in_ring()).votes; }
// By nodes that have seen no others since they started.
std::uint32_t needed_at_start(const Rule& rule) { return rule.threshold(rule.expected_votes).votes; }

bool count_alike(const Rule& a, const Rule& b) {
    const auto counts = [](const Rule& rule) {
        return std::tuple(rule.nodes, rule.device_votes, rule.expected_in_ring(), needed(rule), needed_at_start(rule),
                          rule.wait_for_all);
    };
    return counts(a) == counts(b);
}

}  // namespace

Rule rule_of(const config::Snapshot& config) { return config::derive(config).rule; }

std::uint64_t votes_of(const Rule& rule, const NodeIds& nodes, bool with_device) {
    return rule.votes_of(std::vector(nodes.begin(), nodes.end()), with_device);
}

bool is_quorum(const Rule& rule, const NodeIds& nodes, bool with_device) {
    return votes_of(rule, nodes, with_device) >= needed(rule);
}

std::string count_of(const Rule& rule, const NodeIds& nodes, bool with_device) {
    if (needed(rule) == 0) return "no provider decides";
    return formatted("{} of {} votes present, {} needed", votes_of(rule, nodes, with_device), rule.expected_in_ring(),
                     needed(rule));
}

std::string danger_of(const QuorumStep& step) {
    NodeIds left = step.ring;
    for (const NodeId node : step.stopped) left.erase(node);
    if (!step.ring.empty() && !step.stopped.empty() && !is_quorum(step.before, left, step.device))
        return "stopping the node would cost quorum: " + count_of(step.before, left, step.device);
    if (!step.ring.empty() && !is_quorum(step.after, left, step.device))
        return "the change would cost quorum: " + count_of(step.after, left, step.device);
    // A device that both rules ask votes for one part only. Whoever waits for all does not get quorum beside a quorate
    // ring.
    const bool held_back = step.before.wait_for_all && !step.ring.empty();
    const std::uint64_t missed = votes_of(step.before, step.missed, step.after.device_votes == 0);
    if ((!count_alike(step.before, step.after) || step.new_key) && !step.missed.empty() && needed(step.before) != 0 &&
        !held_back && missed >= needed_at_start(step.before))
        return formatted(
            "the nodes that were not reached could be quorate by their old file beside the other nodes: {} votes, {} "
            "needed",
            missed, needed_at_start(step.before));
    return {};
}

}  // namespace motet::ctl
