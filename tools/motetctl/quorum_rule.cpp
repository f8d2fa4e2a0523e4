#include "tools/motetctl/quorum_rule.h"

#include <algorithm>

#include "libs/config/totem_settings.h"

namespace motet::ctl {

std::uint64_t QuorumRule::votes_of(const NodeIds& nodes, bool with_device) const {
    std::uint64_t sum = with_device ? device : 0;
    for (const auto& [node, own] : votes) sum += nodes.contains(node) ? own : 0;
    return sum;
}

std::string QuorumRule::count(const NodeIds& nodes, bool with_device) const {
    if (needed == 0) return "no provider decides";
    return std::to_string(votes_of(nodes, with_device)) + " of " + std::to_string(expected) + " votes present, " +
           std::to_string(needed) + " needed";
}

QuorumRule rule_of(const config::Snapshot& config) {
    const config::TotemSettings totem = config::derive(config);
    const std::string_view provider = config.get_or("quorum.provider", "");
    QuorumRule rule;
    for (const config::NodeSettings& node : totem.nodes) {
        rule.votes[node.id] = totem.votequorum ? node.votes : 1;
        rule.expected += rule.votes[node.id];
    }
    if (provider.empty()) return rule;
    const bool two_node =
        totem.votequorum && config.flag("quorum.two_node", false) && !config.flag("quorum.auto_tie_breaker", false);
    if (totem.votequorum) {
        if (config.get("quorum.device.model") && !two_node)
            rule.device = config.number_or("quorum.device.votes", totem.nodes.size() - 1);
        rule.expected = std::max(rule.expected + rule.device, config.number_or("quorum.expected_votes", 0));
        rule.waits_for_all = config.flag("quorum.wait_for_all", two_node || config.flag("quorum.last_man_standing", false));
    }
    rule.needed = provider == "all" ? rule.expected : two_node ? 1 : rule.expected / 2 + 1;
    return rule;
}

std::string danger_of(const QuorumStep& step) {
    NodeIds left = step.ring;
    for (const NodeId node : step.stopped) left.erase(node);
    if (!step.ring.empty() && !step.stopped.empty() && step.before.votes_of(left, step.device) < step.before.needed)
        return "stopping the node would cost quorum: " + step.before.count(left, step.device);
    if (!step.ring.empty() && step.after.votes_of(left, step.device) < step.after.needed)
        return "the change would cost quorum: " + step.after.count(left, step.device);
    // A device that both rules ask votes for one part only. Whoever waits for all does not get quorum beside a quorate
    // ring.
    const bool device = step.after.device == 0, held_back = step.before.waits_for_all && !step.ring.empty();
    if ((step.before != step.after || step.new_key) && !step.missed.empty() && step.before.needed != 0 && !held_back &&
        step.before.votes_of(step.missed, device) >= step.before.needed)
        return "the nodes that were not reached could be quorate by their old file beside the others: " +
               step.before.count(step.missed, device);
    return {};
}

}  // namespace motet::ctl
