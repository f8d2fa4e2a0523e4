#include "libs/config/voting.h"

#include <charconv>

#include "libs/config/quorum_settings.h"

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

    const quorum::Settings settings = quorum::settings_from(snapshot, totem);
    rule.shrinks = totem.votequorum && settings.last_man_standing;
    if (totem.votequorum && settings.auto_tie_breaker && rule.node_votes() % 2 == 0)
        rule.tie_breaker = tie_breaker_of(snapshot.get_or("quorum.auto_tie_breaker_node", "lowest"), rule);
    if (totem.votequorum && settings.device.configured) rule.device_votes = settings.device.votes;
    if (settings.witness) rule.device_votes = 1;
    rule.needed = static_cast<std::uint32_t>(settings.needed(rule.node_votes() + rule.device_votes));
    return rule;
}

}  // namespace motet::config
