#include "tools/motetctl/change/quorum_rule.h"

#include <algorithm>

#include "libs/config/quorum_settings.h"
#include "libs/quorum/decide.h"

namespace motet::ctl {

std::uint64_t QuorumRule::votes_of(const NodeIds& nodes, bool with_device) const {
    std::uint64_t sum = with_device ? device : 0;
    for (const auto& [node, own] : votes) sum += nodes.contains(node) ? own : 0;
    return sum;
}

bool QuorumRule::is_quorum(const NodeIds& nodes, bool with_device, bool at_start) const {
    std::vector<quorum::Vote> present{{quorum::kDeviceVoter, with_device ? device : 0}};
    for (const auto& [node, own] : votes)
        if (node != quorum::kDeviceVoter && nodes.contains(node)) present.push_back({node, own});
    return quorum::decide({at_start ? needed_at_start : needed, expected}, {}, present).quorate();
}

std::string QuorumRule::count(const NodeIds& nodes, bool with_device) const {
    if (needed == 0) return "no provider decides";
    return std::to_string(votes_of(nodes, with_device)) + " of " + std::to_string(expected) + " votes present, " +
           std::to_string(needed) + " needed";
}

QuorumRule rule_of(const config::Snapshot& config) {
    const config::TotemSettings totem = config::derive(config);
    const quorum::Settings settings = quorum::settings_from(config, totem);
    QuorumRule rule;
    for (const config::NodeSettings& node : totem.nodes) rule.votes[node.id] = totem.votequorum ? node.votes : 1;
    rule.device = totem.rule.device_votes;
    for (const auto& [node, votes] : rule.votes) rule.expected += votes;
    // A ring expects the most votes that it has seen, but a node starts with the number in its file.
    const std::uint64_t at_start = totem.votequorum ? settings.expected_votes : rule.expected;
    rule.expected = std::max(rule.expected + rule.device, at_start);
    rule.needed = settings.needed(rule.expected);
    rule.needed_at_start = settings.needed(at_start);
    rule.waits_for_all = totem.votequorum && settings.wait_for_all;
    return rule;
}

std::string danger_of(const QuorumStep& step) {
    NodeIds left = step.ring;
    for (const NodeId node : step.stopped) left.erase(node);
    if (!step.ring.empty() && !step.stopped.empty() && !step.before.is_quorum(left, step.device))
        return "stopping the node would cost quorum: " + step.before.count(left, step.device);
    if (!step.ring.empty() && !step.after.is_quorum(left, step.device))
        return "the change would cost quorum: " + step.after.count(left, step.device);
    // A device that both rules ask votes for one part only. Whoever waits for all does not get quorum beside a quorate
    // ring.
    const bool device = step.after.device == 0, held_back = step.before.waits_for_all && !step.ring.empty();
    if ((step.before != step.after || step.new_key) && !step.missed.empty() && step.before.needed != 0 && !held_back &&
        step.before.is_quorum(step.missed, device, true))
        return "the nodes that were not reached could be quorate by their old file beside the other nodes: " +
               std::to_string(step.before.votes_of(step.missed, device)) + " votes, " +
               std::to_string(step.before.needed_at_start) + " needed";
    return {};
}

}  // namespace motet::ctl
