#include "workers/confdb/reload/agreement.h"

#include <algorithm>

#include "libs/base/assert.h"
#include "workers/confdb/cfg_settings.h"

namespace motet::cfg {

std::string list_of(const std::set<NodeId>& nodes) {
    std::string text;
    for (const NodeId node : nodes) text += (text.empty() ? "" : ", ") + std::to_string(node);
    return text;
}

std::set<NodeId> Agreement::awaited() const {
    std::set<NodeId> nodes = members_;
    std::erase_if(nodes, [this](NodeId node) { return passed_ ? passed_->contains(node) : votes_.contains(node); });
    return nodes;
}

void Agreement::add(NodeId from, Vote vote) {
    MOTET_ASSERT(awaits(from));
    votes_.emplace(from, std::move(vote));
}

Agreement::Outcome Agreement::outcome(NodeId asker, const std::vector<NodeId>& listed) const {
    MOTET_ASSERT(!votes_.empty() && votes_.size() == members_.size());
    if (votes_.contains(asker) && std::holds_alternative<Withdraws>(votes_.at(asker))) return Withdrawn{};

    std::string objection;
    bool can_pass = true;
    for (const auto& [node, vote] : votes_) {
        if (std::holds_alternative<Accepts>(vote)) continue;
        if (objection.empty()) objection = "node " + std::to_string(node) + ": " + std::string(message_of(vote).text);
        can_pass = can_pass && std::holds_alternative<Busy>(vote);
    }
    if (!can_pass) return Refused{objection};
    if (objection.empty()) objection = difference_of_files();
    if (objection.empty()) objection = difference_of_keys();
    if (!objection.empty()) return Disagreed{objection};

    for (const NodeId node : members_)
        if (std::ranges::count(listed, node) == 0)
            return Refused{"node " + std::to_string(node) +
                           " is a member of the ring and not in the new nodelist; stop that node first"};

    if (saying(wire::cfg::kLosesLink).empty()) return Agreed{has_new_key()};
    if (const std::set<NodeId> sure = saying(wire::cfg::kSkipsTrial); !sure.empty())
        return Agreed{has_new_key(), "an option of motetctl on node " + list_of(sure) + " has allowed that"};
    return NeedsTrial{};
}

// Of votes that all accept.
std::set<NodeId> Agreement::saying(std::uint8_t trial) const {
    std::set<NodeId> nodes;
    for (const auto& [node, vote] : votes_)
        if ((std::get<Accepts>(vote).trial & trial) != 0) nodes.insert(node);
    return nodes;
}

bool Agreement::all_accept() const {
    return !votes_.empty() && votes_.size() == members_.size() &&
           std::ranges::all_of(votes_, [](const auto& each) { return std::holds_alternative<Accepts>(each.second); });
}

void Agreement::begin_trial() {
    MOTET_ASSERT(all_accept() && !passed_);
    passed_.emplace();
}

void Agreement::on_passed(NodeId from) {
    MOTET_ASSERT(passed_.has_value());
    if (passed_ && members_.contains(from)) passed_->insert(from);
}

bool Agreement::is_valid() const {
    const auto of_a_member = [this](const auto& vote) { return members_.contains(vote.first); };
    return members_.size() <= kNodesMax && std::ranges::all_of(votes_, of_a_member) &&
           (!passed_ || (all_accept() && std::ranges::includes(members_, *passed_)));
}

// Of votes that all accept.
std::string Agreement::difference_of_files() const {
    const NodeId first = votes_.begin()->first;
    const auto& reference = std::get<Accepts>(votes_.begin()->second);
    // Members reach each other, so their addresses are right in each file until the reload changes them.
    const auto compared = [this](const Accepts& file) { return without_addresses(file.settings, members_, same_links_); };
    const std::string expected = compared(reference);
    for (const auto& [node, vote] : votes_) {
        const auto& file = std::get<Accepts>(vote);
        if (const std::string found = difference(first, expected, node, compared(file)); !found.empty())
            return found + "; make the files agree" +
                   (found.find("_addr") == std::string::npos ? ""
                                                             : ", or, for a node behind NAT, restart the nodes one by one");
        if (file.new_key != reference.new_key)
            return "only some nodes have a new key or new encryption; put the same key on every node first";
    }
    return {};
}

// Of votes that all accept.
std::string Agreement::difference_of_keys() const {
    std::map<std::uint32_t, std::set<NodeId>> holders;
    for (const auto& [node, vote] : votes_)
        if (const auto& file = std::get<Accepts>(vote); file.new_key && file.key_check != 0)
            holders[file.key_check].insert(node);
    if (holders.size() < 2) return {};
    std::set<std::string> groups;
    for (const auto& [check, nodes] : holders) groups.insert(list_of(nodes));
    std::string text = "the new key is not the same everywhere";
    for (const std::string& group : groups)
        text += group == *groups.begin() ? ": node " + group + " has one" : ", node " + group + " another";
    return text + "; put the same file on every node";
}

bool Agreement::is_newest(std::string_view settings) const {
    const std::uint64_t own = config_version(settings);
    bool newer = false;
    for (const auto& [node, vote] : votes_) {
        const auto* file = std::get_if<Accepts>(&vote);
        const std::uint64_t version = file != nullptr ? config_version(file->settings) : 0;
        if (version > own) return false;
        newer = newer || version < own;
    }
    return newer;
}

}  // namespace motet::cfg
