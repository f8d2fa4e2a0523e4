#include "libs/config/voting.h"

#include <charconv>

namespace motet::config {
namespace {

NodeId tie_breaker_of(std::string_view text, const VotingRule& rule) {
    if (text == "lowest") return rule.nodes.front().id;
    if (text == "highest") return rule.nodes.back().id;
    for (const char* at = text.data(); at < text.data() + text.size();) {
        NodeId id = 0;
        at = std::max(std::from_chars(at, text.data() + text.size(), id).ptr, at + 1);
        if (rule.find(id) != nullptr) return id;
    }
    return 0;
}

}  // namespace

VotingRule voting_rule(const Snapshot& snapshot, const TotemSettings& totem) {
    const std::string_view provider = snapshot.get_or("quorum.provider", "");
    VotingRule rule;
    if (provider.empty() || totem.nodes.empty()) return rule;
    for (const NodeSettings& node : totem.nodes) rule.nodes.push_back({node.id, totem.votequorum ? node.votes : 1});
    std::ranges::sort(rule.nodes);

    const auto on = [&](const char* key) { return totem.votequorum && snapshot.flag(key, false); };
    const bool two_node = on("quorum.two_node") && !on("quorum.auto_tie_breaker");
    rule.shrinks = on("quorum.last_man_standing");
    if (on("quorum.auto_tie_breaker") && rule.node_votes() % 2 == 0)
        rule.tie_breaker = tie_breaker_of(snapshot.get_or("quorum.auto_tie_breaker_node", "lowest"), rule);
    const bool device = totem.votequorum && !snapshot.get_or("quorum.device.model", "").empty();
    if (device && !two_node && !rule.shrinks && !on("quorum.allow_downscale") && rule.tie_breaker == 0)
        rule.device_votes = static_cast<std::uint32_t>(snapshot.number_or("quorum.device.votes", totem.nodes.size() - 1));
    const std::uint64_t all = rule.node_votes() + rule.device_votes;
    rule.needed = static_cast<std::uint32_t>(provider == "all" ? all : two_node ? 1 : all / 2 + 1);
    return rule;
}

}  // namespace motet::config
