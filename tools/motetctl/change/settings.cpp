#include "tools/motetctl/change/settings.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "libs/config/address.h"
#include "libs/config/changes.h"
#include "libs/config/meeting.h"
#include "libs/config/roles.h"
#include "libs/config/totem_settings.h"

namespace motet::change {
namespace {

constexpr std::string_view kNodePrefix = "nodelist.node.";
// It stands in stored files, and passes between agents, so it cannot change.
constexpr std::string_view kRemoved = "Removed by motetctl: node ";

std::uint64_t number_in(std::string_view text, std::uint64_t otherwise = 0) {
    std::from_chars(text.begin(), text.end(), otherwise);
    return otherwise;
}

// "nodelist.node.7.name" is 7 and "name".
std::optional<std::pair<NodeId, std::string>> of_a_node(std::string_view key) {
    if (!key.starts_with(kNodePrefix)) return std::nullopt;
    key.remove_prefix(kNodePrefix.size());
    return std::pair(static_cast<NodeId>(number_in(key)), std::string(key.substr(key.find('.') + 1)));
}

bool is_access(std::string_view key) { return key.starts_with("uidgid."); }

// "uidgid.config.uid.801.role" is "uidgid.config.uid.", "801" and ".role".
std::array<std::string, 3> parts_of_access(const std::string& key) {
    const std::size_t id = std::min(key.size(), sizeof "uidgid.config.uid." - 1),
                      rest = std::min(key.size(), key.find('.', id));
    return {key.substr(0, id), key.substr(id, rest - id), key.substr(rest)};
}

std::string link_key(std::size_t link) { return formatted("ring{}_addr", link); }

bool is_bookkeeping(std::string_view key) { return key == "totem.config_version" || key == "totem.outdated_node"; }

}  // namespace

bool same_address(const std::string& one, const std::string& other) {
    if (one == other) return !one.empty();
    const auto parsed = one.find(':') == std::string::npos ? std::nullopt : config::parse_address(one);
    return parsed && parsed == config::parse_address(other);
}

std::string Node::first_address() const {
    const auto found = std::ranges::find_if(addresses, [](const std::string& one) { return !one.empty(); });
    return found == addresses.end() ? "" : *found;
}

bool Node::has_any(const Words& others) const {
    return std::ranges::any_of(others, [&](const std::string& other) {
        const auto same = [&](const std::string& own) { return same_address(own, other); };
        return std::ranges::any_of(addresses, same) || std::ranges::any_of(written, same);
    });
}

bool Node::is_called(const std::string& word) const {
    return !word.empty() && (word == name || word == std::to_string(id) || has_any({word}));
}

std::string node_key(NodeId id, std::string_view name) { return formatted("{}{}.{}", kNodePrefix, id, name); }

// An id that follows from the address stands as an empty text.
Settings Settings::of(const config::Snapshot& snapshot) {
    const config::TotemSettings totem = config::derive(snapshot);
    const std::vector<config::NodeSettings>& listed = totem.nodes;
    Settings out;
    for (const auto& [key, value] : snapshot.entries()) {
        if (key.starts_with(config::kWrittenName)) out.user_names[key.substr(config::kWrittenName.size())] = value;
        if (key.starts_with("motet.") || key == config::kLocalPosition || key == "totem.key") continue;
        // Every corosync.conf implies it, and it must not spread from there to the files of an encrypted cluster.
        if (key == "allow_unencrypted" && totem.encrypted) continue;
        const auto part = of_a_node(key);
        if (!part) out.keys[key] = value;
        if (!part || part->first >= listed.size()) continue;
        const bool derived = part->second == "nodeid" && snapshot.get(config::derived_id_key(part->first));
        out.keys[node_key(listed[part->first].id, part->second)] = derived ? "" : value;
        for (std::size_t link = 0; link < listed[part->first].addresses.size(); ++link)
            if (part->second == link_key(link) && value != listed[part->first].addresses[link])
                out.resolved[value] = listed[part->first].addresses[link];
    }
    return out;
}

config::Snapshot Settings::snapshot() const {
    config::Snapshot out;
    for (const auto& [item, name] : user_names) out.set(std::string(config::kWrittenName) + item, name);
    std::map<NodeId, NodeId> places;
    for (const Node& one : nodes()) {
        const auto place = static_cast<NodeId>(places.size());
        places[one.id] = place;
        for (std::size_t link = 0; link < one.written.size(); ++link)
            if (one.written[link] != one.addresses[link]) out.set(config::address_key(place, link), one.addresses[link]);
    }
    for (const auto& [key, value] : keys) {
        const auto part = of_a_node(key);
        const bool derived = part && part->second == "nodeid" && value.empty();
        if (derived) out.set(config::derived_id_key(places[part->first]), "yes");
        out.set(part ? node_key(places[part->first], part->second) : key, derived ? std::to_string(part->first) : value);
    }
    return out;
}

std::string Settings::get(std::string_view key) const {
    const auto found = keys.find(key);
    return found == keys.end() ? "" : found->second;
}

void Settings::set(const std::string& key, const std::string& value) {
    if (value.empty())
        keys.erase(key);
    else
        keys[key] = value;
}

std::uint64_t Settings::version() const { return number_in(get("totem.config_version")); }

bool Settings::needs_key() const { return config::derive(snapshot()).needs_key(); }

std::string Settings::as_written(const std::string& key) const {
    const auto [kind, id, rest] = parts_of_access(key);
    return user_names.contains(kind + id) ? kind + user_names.at(kind + id) + rest : key;
}

Settings Settings::with_ids_of(const Settings& other) const {
    Keys items;  // of the other machine, by what is written
    for (const auto& [item, name] : other.user_names) items[other.as_written(item)] = item;
    Settings out = *this;
    std::erase_if(out.keys, [](const auto& entry) { return is_access(entry.first); });
    out.user_names.clear();
    for (const auto& [key, value] : keys) {
        if (!is_access(key)) continue;
        const auto [kind, id, rest] = parts_of_access(key);
        const std::string own = kind + id, written = as_written(own);
        // A name that is new there keeps its id, unless another name has that.
        const std::string item = items.contains(written)          ? items.at(written)
                                 : other.user_names.contains(own) ? written
                                                                  : own;
        out.keys[item + rest] = value;
        if (user_names.contains(own)) out.user_names[item] = user_names.at(own);
    }
    return out;
}

std::vector<Node> Settings::nodes() const {
    std::map<NodeId, Node> all;
    for (auto at = keys.lower_bound(kNodePrefix); at != keys.end(); ++at) {
        const auto part = of_a_node(at->first);
        if (!part) break;
        const auto& [id, key] = *part;
        Node& one = all[id];
        one.id = id;
        if (key == "name") one.name = at->second;
        if (key == "quorum_votes") one.votes = number_in(at->second);
        if (const std::size_t link = key.starts_with("ring") ? number_in(key.substr(4)) : config::kLinksMax;
            link < config::kLinksMax && key == link_key(link)) {
            one.written.resize(link + 1);
            one.addresses.resize(link + 1);
            one.written[link] = at->second;
            one.addresses[link] = resolved.contains(at->second) ? resolved.at(at->second) : at->second;
        }
    }
    std::vector<Node> out;
    out.reserve(all.size());
    for (auto& [id, one] : all) out.push_back(std::move(one));
    return out;
}

std::optional<Node> Settings::node(NodeId id) const {
    for (Node& one : nodes())
        if (one.id == id) return std::move(one);
    return std::nullopt;
}

std::optional<Node> Settings::node_called(const std::string& word) const {
    for (Node& one : nodes())
        if (one.is_called(word)) return std::move(one);
    return std::nullopt;
}

void Settings::add(const Node& node) {
    set(node_key(node.id, "nodeid"), std::to_string(node.id));
    set(node_key(node.id, "name"), node.name);
    if (node.votes != 1) set(node_key(node.id, "quorum_votes"), std::to_string(node.votes));
    for (std::size_t link = 0; link < node.written.size(); ++link)
        set(node_key(node.id, link_key(link)), node.written[link]);
}

void Settings::remove(NodeId id) {
    std::erase_if(keys, [prefix = node_key(id, "")](const auto& entry) { return entry.first.starts_with(prefix); });
}

bool Settings::is_starter() const {
    const std::vector<Node> all = nodes();
    return all.size() == 1 && all[0].first_address() == "127.0.0.1";
}

Words differing_keys(const Settings& one, const Settings& other) {
    Words out;
    for (const auto& [key, value] : one.keys)
        if (const auto found = other.keys.find(key); found == other.keys.end() || found->second != value)
            out.push_back(key);
    for (const auto& [key, value] : other.keys)
        if (!one.keys.contains(key)) out.push_back(key);
    return out;
}

bool agree(const Settings& one, const Settings& other) {
    return std::ranges::none_of(differing_keys(one, other),
                                [](const std::string& key) { return config::is_shared(key) && !is_bookkeeping(key); });
}

Settings carried_over(const Settings& own, const Settings& before, const Settings& after) {
    Settings out = own;
    for (const std::string& key : differing_keys(own, after)) {
        if (!config::is_shared(key) && own.get(key) != before.get(key)) continue;
        if (after.keys.contains(key))
            out.keys[key] = after.get(key);
        else
            out.keys.erase(key);
    }
    for (const Node& node : own.nodes())
        if (!after.keys.contains(node_key(node.id, "nodeid"))) out.remove(node.id);
    out.resolved.insert(after.resolved.begin(), after.resolved.end());
    return out;
}

bool revokes(const Settings& from, const Settings& to) {
    return std::ranges::any_of(from.keys,
                               [&](const auto& one) { return is_access(one.first) && to.get(one.first) != one.second; });
}

bool is_editable(const Settings& from, const Settings& to) {
    return std::ranges::all_of(differing_keys(from, to),
                               [](const std::string& key) { return of_a_node(key) || config::is_editable(key); });
}

config::Edits edits_between(const config::Snapshot& from, const Settings& to) {
    std::map<NodeId, NodeId> places;
    config::Edits edits;
    NodeId place = 0;
    for (const config::NodeSettings& node : config::derive(from).nodes) {
        if (!to.node(node.id)) edits.removed_nodes.push_back(place);
        places[node.id] = place++;
    }
    std::map<NodeId, config::Edits::Node> added;
    for (const std::string& key : differing_keys(Settings::of(from), to)) {
        if (is_access(key)) continue;
        const auto part = of_a_node(key);
        const std::optional<std::string> value = to.get(key).empty() ? std::nullopt : std::optional(to.get(key));
        if (!part)
            edits.keys[key] = value;
        else if (!places.contains(part->first) && value)
            added[part->first][part->second] = *value;
        else if (places.contains(part->first) && to.node(part->first))
            edits.keys[node_key(places[part->first], part->second)] = value;
    }
    for (auto& [id, node] : added) edits.added_nodes.push_back(std::move(node));
    return edits;
}

bool meet(const Settings& one, const Settings& other) {
    return config::keys_that_part(one.snapshot(), other.snapshot()).empty();
}

Words needing_restart(const Settings& running, const Settings& file) {
    if (running == file) return {};
    return config::waiting_for_restart(config::merge(running.snapshot(), file.snapshot()).snapshot);
}

Words differences(const Settings& before, const Settings& after) {
    const auto by_id = [](const Settings& settings) {
        std::map<NodeId, std::string> nodes;
        for (const Node& node : settings.nodes()) {
            Words words = node.addresses;
            words.insert(words.begin(), node.name);
            std::erase(words, "");
            nodes[node.id] = joined(words, " ") + (node.votes == 1 ? "" : formatted(", {} votes", node.votes));
        }
        return nodes;
    };
    Words out;
    const auto was = by_id(before), is = by_id(after);
    for (const auto& [id, text] : was)
        if (!is.contains(id) || is.at(id) != text)
            out.push_back(formatted("node {}: {}{}", id, text, is.contains(id) ? " -> " + is.at(id) : " (gone)"));
    for (const auto& [id, text] : is)
        if (!was.contains(id)) out.push_back(formatted("node {}: {} (new)", id, text));
    const Settings alike = before.with_ids_of(after);
    for (config::Change& one : config::changes(alike.snapshot(), after.snapshot())) {
        one.key = (one.after ? after : alike).as_written(one.key);
        const bool later =
            !before.keys.empty() && (one.when == config::Reload::restart || one.when == config::Reload::never);
        if (!one.key.starts_with("nodelist.")) out.push_back(config::describe(one) + (later ? ", at a restart" : ""));
    }
    return out;
}

std::string removal_comment(const Node& node) {
    return printable(formatted("{}{} {} {}", kRemoved, node.id, node.name, node.first_address()));
}

std::vector<Node> removed_in(std::string_view text) {
    std::vector<Node> out;
    for (std::size_t at = 0; (at = text.find(kRemoved)) != std::string_view::npos;) {
        text.remove_prefix(at + kRemoved.size());
        const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
        const std::size_t first = line.find(' '), last = line.rfind(' ');
        if (first == last) continue;
        const Words address{std::string(line.substr(last + 1))};
        out.push_back({static_cast<NodeId>(number_in(line)), std::string(line.substr(first + 1, last - first - 1)), address,
                       address});
    }
    return out;
}

}  // namespace motet::change
