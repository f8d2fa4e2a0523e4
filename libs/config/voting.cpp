#include "libs/config/voting.h"

#include <charconv>

namespace motet::config {
namespace {

using quorum::Arbiter;
using quorum::Preference;
using quorum::Provider;
using quorum::Rule;

void read_tie_breaker(const Snapshot& in, Rule& rule) {
    const std::string_view text = in.value("quorum.auto_tie_breaker_node"_key);
    rule.preference = text == "lowest" ? Preference::lowest : text == "highest" ? Preference::highest : Preference::list;
    for (const char* at = text.data(); at < text.data() + text.size();) {
        NodeId id = 0;
        at = std::max(std::from_chars(at, text.data() + text.size(), id).ptr, at + 1);
        if (id != 0) rule.preferred_nodes.push_back(id);
    }
    if (!rule.auto_tie_breaker || rule.nodes.empty() || rule.node_votes() % 2 != 0) return;
    const auto listed = std::ranges::find_if(rule.preferred_nodes, [&](NodeId id) { return rule.find(id) != nullptr; });
    if (listed != rule.preferred_nodes.end()) rule.tie_breaker = *listed;
    if (rule.preference == Preference::lowest) rule.tie_breaker = rule.nodes.front().id;
    if (rule.preference == Preference::highest) rule.tie_breaker = rule.nodes.back().id;
}

// Returns why the device is not used, if it is not.
const char* read_device(const Snapshot& in, Rule& rule) {
    if (rule.two_node) return "two_node is set";
    if (rule.last_man_standing) return "last_man_standing is set";
    if (rule.breaks_ties()) return "auto_tie_breaker is set";
    if (rule.allow_downscale) return "allow_downscale is set";
    const bool votes_given = in.written("quorum.device.votes"_key).has_value();
    const bool expected_given = in.value("quorum.expected_votes"_key) != 0;
    if (!votes_given &&
        (expected_given || std::ranges::any_of(rule.nodes, [](Rule::Node node) { return node.votes != 1; })))
        return "quorum.device.votes is missing, and nodes have other votes than 1 or quorum.expected_votes is set";
    const auto votes =
        votes_given ? in.value("quorum.device.votes"_key) : static_cast<std::uint32_t>(rule.nodes.size() - 1);
    if (expected_given && rule.expected_votes < std::uint64_t{votes} + 2)
        return "quorum.device.votes is too high or quorum.expected_votes is too low";
    rule.arbiter = Arbiter::device;
    rule.device_votes = votes;
    if (!expected_given) rule.expected_votes += votes;
    rule.device_timeout = in.value("quorum.device.timeout"_key);
    rule.device_sync_timeout = in.value("quorum.device.sync_timeout"_key);
    rule.master_wins = in.value("quorum.device.master_wins"_key);
    return nullptr;
}

void read_votequorum(const Snapshot& in, bool witness, Rule& rule, std::vector<std::string>& remarks) {
    if (rule.nodes.empty()) rule.unlisted_votes = std::max(in.value("quorum.votes"_key), 1U);
    rule.last_man_standing = in.value("quorum.last_man_standing"_key);
    rule.last_man_standing_window = in.value("quorum.last_man_standing_window"_key);
    rule.two_node = in.value("quorum.two_node"_key) && !witness;
    rule.allow_downscale = in.value("quorum.allow_downscale"_key);
    rule.expected_votes_tracking = rule.allow_downscale || in.value("quorum.expected_votes_tracking"_key);
    rule.wait_for_all = in.written("quorum.wait_for_all"_key).value_or(rule.two_node || rule.last_man_standing);
    if (rule.last_man_standing && !rule.wait_for_all)
        remarks.emplace_back(
            "quorum.last_man_standing without wait_for_all: two parts of the cluster can become quorate after restarts");
    rule.auto_tie_breaker = in.value("quorum.auto_tie_breaker"_key) && !witness;
    if (rule.auto_tie_breaker && !rule.breaks_ties())
        remarks.emplace_back(
            "quorum.auto_tie_breaker has nothing to do as long as the expected votes are odd and wait_for_all is off");
    read_tie_breaker(in, rule);
    if (rule.two_node && (rule.breaks_ties() || (rule.auto_tie_breaker && rule.nodes.size() != 2))) {
        rule.two_node = false;
        remarks.emplace_back("quorum.two_node is not used: auto_tie_breaker is on");
    }
    if (!in.value("quorum.device.model"_key).empty())
        if (const char* why = read_device(in, rule)) remarks.push_back(std::string("quorum.device is not used: ") + why);
    // Beside an odd number of votes, one more would only raise the votes that are needed.
    if (!witness || rule.node_votes() % 2 != 0) return;
    rule.arbiter = Arbiter::witness;
    rule.device_votes = 1;
    if (rule.expected_votes == rule.node_votes()) ++rule.expected_votes;
}

}  // namespace

Rule quorum_rule(const Snapshot& in, const TotemSettings& totem, std::vector<std::string>& remarks) {
    Rule rule;
    const std::string_view provider = in.value("quorum.provider"_key);
    if (totem.votequorum) rule.provider = Provider::votequorum;
    if (provider == "majority") rule.provider = Provider::majority;
    if (provider == "all") rule.provider = Provider::all;
    for (const NodeSettings& node : totem.nodes) rule.nodes.push_back({node.id, rule.has_votes() ? node.votes : 1});
    std::ranges::sort(rule.nodes);
    rule.expected_votes = rule.has_votes() ? totem.expected_votes : static_cast<std::uint32_t>(rule.nodes.size());
    if (rule.has_votes()) read_votequorum(in, totem.witness.configured(), rule, remarks);
    if (!rule.nodes.empty()) rule.needed = rule.threshold(rule.node_votes() + rule.device_votes).votes;
    return rule;
}

}  // namespace motet::config
