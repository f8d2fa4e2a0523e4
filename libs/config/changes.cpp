// See changes.h.
#include "libs/config/changes.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "libs/config/address.h"
#include "libs/config/key_file.h"
#include "libs/config/secrets.h"
#include "libs/config/totem_settings.h"

namespace motet::config {
namespace {

constexpr std::string_view kDerived = "motet.";
constexpr std::size_t kShownMax = 1024;   // bytes of one value in a message

bool secret(std::string_view key) { return key == "totem.key"; }

std::string shown(std::string_view key, const std::string& value) {
    const bool misspelt = value.size() >= kKeyBytesMin && find_key(key) == nullptr;
    if (misspelt || may_hold_key(std::string(key) + ": " + value)) return "(not shown)";
    return value.empty() ? "(empty)" : value.size() > kShownMax ? value.substr(0, kShownMax) + "..." : value;
}

Reload when_of(std::string_view key) {
    if (key == kLocalPosition) return Reload::live;
    const Key* known = find_key(key);
    return known == nullptr ? Reload::live : known->reload;
}

// Nodes by their id, the addresses as the file has them.
std::map<NodeId, std::vector<std::string>> addresses(const Snapshot& snapshot) {
    std::map<NodeId, std::vector<std::string>> out;
    for (const NodeSettings& node : derive(snapshot).nodes) out[node.id] = node.addresses;
    return out;
}

// The same, but a peer's host name stands for whatever address it has.
std::map<NodeId, std::vector<std::string>> names_or_addresses(Snapshot snapshot) {
    const std::size_t nodes = derive(snapshot).nodes.size();
    for (std::size_t i = 0; i < nodes; ++i)
        for (std::size_t link = 0; link < kLinksMax && snapshot.number(kLocalPosition) != i; ++link) snapshot.erase(address_key(i, link));
    return addresses(snapshot);
}

std::string on_link(const std::vector<std::string>& addresses, std::size_t link) { return link < addresses.size() ? addresses[link] : ""; }

// A setting of a link that is not there: it has no socket that would have to change.
bool of_absent_link(const Snapshot& snapshot, std::string_view key) {
    constexpr std::string_view kInterface = "totem.interface.";
    if (!key.starts_with(kInterface)) return false;
    std::size_t link = 0;
    std::from_chars(key.data() + kInterface.size(), key.data() + key.size(), link);
    const auto all = addresses(snapshot);
    return std::all_of(all.begin(), all.end(), [link](const auto& node) { return on_link(node.second, link).empty(); });
}

constexpr std::string_view kNode = "nodelist.node.";

// Files that list the same nodes in another order mean the same: each node counts by the place that its id has among all.
std::vector<std::size_t> ranks_by_id(const Snapshot& snapshot) {
    const TotemSettings settings = derive(snapshot);
    std::vector<std::size_t> ranks;
    for (const NodeSettings& node : settings.nodes)
        ranks.push_back(static_cast<std::size_t>(std::count_if(settings.nodes.begin(), settings.nodes.end(), [&node](const NodeSettings& n) { return n.id < node.id; })));
    return ranks;
}

// The number in "nodelist.node.7.name"; nullopt for other keys.
std::optional<std::size_t> node_of(std::string_view key) {
    if (!key.starts_with(kNode)) return std::nullopt;
    std::size_t index = 0;
    const auto [end, failure] = std::from_chars(key.data() + kNode.size(), key.data() + key.size(), index);
    if (failure != std::errc() || end == key.data() + key.size() || *end != '.') return std::nullopt;
    return index;
}

std::string with_rank(const std::string& key, const std::vector<std::size_t>& ranks) {
    const std::optional<std::size_t> node = node_of(key);
    if (!node || *node >= ranks.size()) return key;
    return std::string(kNode) + std::to_string(ranks[*node]) + key.substr(key.find('.', kNode.size()));
}

bool is_derived_id(const Snapshot& snapshot, std::string_view key) {
    const std::optional<std::size_t> node = node_of(key);
    return node && key.ends_with(".nodeid") && snapshot.get(derived_id_key(*node)).has_value();
}

NodeId local_id(const Snapshot& snapshot) {
    const auto settings = totem_settings(snapshot, "");
    return settings ? settings->self().id : 0;
}

// `merged` has the file's value and gets the running one; the file's is kept beside it.
void hold_back(Snapshot& merged, const std::string& key, std::optional<std::string_view> running) {
    if (merged.get(key) == running) return;
    merged.set(std::string(kRestartPrefix) + key, std::string(merged.get_or(key, "")));
    if (running) merged.set(key, std::string(*running));
    else merged.erase(key);
}

// Cipher and hash belong to their transport, which gives their defaults and may bear no others. Over rdma a corosync.conf takes its default
// from allow_unencrypted too.
void hold_back_encryption(const Snapshot& running, const Snapshot& fresh, Merged& out) {
    const Transport transport = derive(running).transport;
    const bool other_default = transport == Transport::rdma && running.get("allow_unencrypted") != fresh.get("allow_unencrypted") &&
                               !(running.get("totem.crypto_cipher") && fresh.get("totem.crypto_cipher"));
    if (transport != derive(fresh).transport || other_default)
        for (const char* key : {"totem.crypto_cipher", "totem.crypto_hash", "totem.secauth"}) hold_back(out.snapshot, key, running.get(key));
    if (transport != derive(fresh).transport) hold_back(out.snapshot, std::string(kDecidingKey), running.get(kDecidingKey));
    const bool needs_key = derive(out.snapshot).needs_key();
    if (needs_key == derive(fresh).needs_key() || fresh.get("totem.key")) return;
    hold_back(out.snapshot, std::string(kKeyfile), running.get(kKeyfile));
    if (needs_key && !running.get(kKeyfile))
        out.findings.push_back({false, "totem.key", "is needed until the restart; keep this setting in the file until then"});
}

// Names in the file were looked up for the family of addresses that the file asks for, or its transport.
void hold_back_addresses(const Snapshot& running, Snapshot& merged) {
    const TotemSettings was = derive(running), is = derive(merged);
    const auto written = [](const Snapshot& snapshot, std::size_t node, std::size_t link) {
        return snapshot.get(std::string(kNode) + std::to_string(node) + ".ring" + std::to_string(link) + "_addr");
    };
    for (std::size_t node = 0; node < is.nodes.size(); ++node) {
        const auto same = std::ranges::find(was.nodes, is.nodes[node].id, &NodeSettings::id);
        const auto before = static_cast<std::size_t>(same - was.nodes.begin());
        for (std::size_t link = 0; same != was.nodes.end() && link < kLinksMax; ++link)
            if (written(running, before, link) == written(merged, node, link)) hold_back(merged, address_key(node, link), running.get(address_key(before, link)));
    }
}

// Also those that the reader derives.
std::vector<std::string> held_back_keys(const Snapshot& snapshot) {
    std::vector<std::string> out;
    for (auto i = snapshot.entries().lower_bound(kRestartPrefix); i != snapshot.entries().end() && i->first.starts_with(kRestartPrefix); ++i)
        out.push_back(i->first.substr(kRestartPrefix.size()));
    return out;
}

}  // namespace

std::vector<Change> changes(const Snapshot& before, const Snapshot& after) {
    std::vector<Change> out;
    auto a = before.entries().begin(), b = after.entries().begin();
    const auto a_end = before.entries().end(), b_end = after.entries().end();
    while (a != a_end || b != b_end) {
        const int order = a == a_end ? 1 : b == b_end ? -1 : a->first.compare(b->first);
        const std::string& key = order <= 0 ? a->first : b->first;
        if (!(order == 0 && a->second == b->second) && !key.starts_with(kDerived) && key != kLocalPosition)
            out.push_back({key, order <= 0 ? std::optional(a->second) : std::nullopt, order >= 0 ? std::optional(b->second) : std::nullopt, when_of(key)});
        if (order <= 0) ++a;
        if (order >= 0) ++b;
    }
    return out;
}

std::string describe(const Change& change) {
    if (!change.before) return change.key + ": " + shown(change.key, *change.after) + " (new)";
    if (!change.after) return change.key + ": " + shown(change.key, *change.before) + " (gone)";
    return change.key + ": " + shown(change.key, *change.before) + " -> " + shown(change.key, *change.after);
}

Merged merge(const Snapshot& running, const Snapshot& fresh) {
    Merged out{fresh, {}};
    bool held_back = false;
    for (const Change& change : changes(running, fresh)) {
        if (change.when != Reload::never && change.when != Reload::restart) continue;
        if (of_absent_link(running, change.key) || of_absent_link(fresh, change.key)) continue;
        held_back = true;
        hold_back(out.snapshot, change.key, change.before);
        out.findings.push_back({true, change.key, (change.after ? "is " + shown(change.key, *change.after) + " in the file" : std::string("is no longer in the file")) +
                                                      " but cannot change while the node runs; restart motet to use it"});
    }
    if (held_back) hold_back_encryption(running, fresh, out);
    if (held_back && derive(running).ip_version != derive(fresh).ip_version) hold_back_addresses(running, out.snapshot);
    if (const NodeId was = local_id(running), is = local_id(fresh); was != is && was != 0)
        out.findings.push_back({false, "nodelist", "this node would become node " + std::to_string(is) + " instead of " + std::to_string(was) +
                                                       ", which is not possible while it runs; give the node its id " + std::to_string(was) + " back"});
    if (const NodeId self = local_id(running); derive(running).transport == Transport::udp && on_link(addresses(running)[self], 0) != on_link(addresses(out.snapshot)[self], 0) && self == local_id(fresh))
        out.findings.push_back({false, "nodelist", "the address of a node cannot change over udp while that node runs; stop the node first"});
    if (const TotemSettings was = derive(running); was.transport == Transport::rdma) {
        if (addresses(running) != addresses(out.snapshot) && names_or_addresses(running) != names_or_addresses(out.snapshot))
            out.findings.push_back({false, "nodelist", "nodes and addresses cannot change over rdma while the node runs; restart motet on all nodes to use them"});
        if (was.encrypted != derive(out.snapshot).encrypted)
            out.findings.push_back({false, "totem.crypto_cipher", "encryption over rdma cannot be turned on or off while the node runs; restart motet on all nodes to do it"});
    }
    // What is in force must pass the same checks as a file does, although nobody has written it in this form.
    if (held_back) {
        for (Finding& finding : check(out.snapshot)) {
            if (finding.warning) continue;
            finding.text += " (together with keys that cannot change while the node runs; restart motet to use this file)";
            out.findings.push_back(std::move(finding));
        }
    }
    return out;
}

std::vector<std::string> waiting_for_restart(const Snapshot& snapshot) {
    std::vector<std::string> out = held_back_keys(snapshot);
    std::erase_if(out, [](const std::string& key) { return key.starts_with(kDerived); });
    return out;
}

Snapshot as_written(const Snapshot& snapshot) {
    Snapshot out = snapshot;
    for (const std::string& key : held_back_keys(snapshot)) {
        const std::string wanted(snapshot.get_or(std::string(kRestartPrefix) + key, ""));
        out.erase(std::string(kRestartPrefix) + key);
        if (wanted.empty()) out.erase(key);
        else out.set(key, wanted);
    }
    return out;
}

bool is_shared(std::string_view key) {
    const bool of_cluster = key.starts_with("totem.") || key.starts_with("nodelist.") || key.starts_with("quorum.");
    // What a node may have for itself: where its key lies, which network it binds to, which of the nodes it is.
    const bool own = secret(key) || key == "totem.keyfile" || key == "totem.nodeid" || key == kLocalPosition || key == "quorum.votes" ||
                     key.ends_with(".bindnetaddr") || key.starts_with("quorum.device.heuristics.") || key.find(".x-") != key.npos;
    return of_cluster && !own;
}

std::string shared_settings(const Snapshot& snapshot) {
    std::vector<std::string> lines;
    const std::vector<std::size_t> ranks = ranks_by_id(snapshot);
    // What waits for a restart must be alike too: the node that comes back with it would be alone.
    const Snapshot file = as_written(snapshot);
    for (const auto& [key, value] : file.entries())
        if (is_shared(key) && !is_derived_id(snapshot, key)) lines.push_back(with_rank(key, ranks) + "=" + value + "\n");
    // By key, as the reader of the other side compares them.
    std::sort(lines.begin(), lines.end(), [](const std::string& a, const std::string& b) { return a.substr(0, a.find('=')) < b.substr(0, b.find('=')); });
    std::string out;
    for (const std::string& line : lines) out += line;
    return out;
}

bool moved(const Snapshot& before, const Snapshot& after) {
    const auto was = addresses(before), is = addresses(after);
    const auto was_named = names_or_addresses(before), is_named = names_or_addresses(after);
    return std::any_of(was.begin(), was.end(), [&](const auto& node) {
        const auto now = is.find(node.first);
        if (now == is.end()) return false;
        // A link that comes or goes is no move, nor is a name that begins or ceases to resolve.
        for (std::size_t link = 0; link < std::min(node.second.size(), now->second.size()); ++link) {
            const std::string &from = node.second[link], &to = now->second[link];
            if (from.empty() || to.empty() || from == to) continue;
            if (parse_address(from) && parse_address(to)) return true;
            if (!was_named.contains(node.first) || !is_named.contains(node.first) || on_link(was_named.at(node.first), link) != on_link(is_named.at(node.first), link)) return true;
        }
        return false;
    });
}

std::uint8_t same_links(const Snapshot& before, const Snapshot& after) {
    const auto is = addresses(after);
    unsigned same = 0xff;
    for (const auto& [id, was] : addresses(before)) {
        const auto now = is.find(id);
        for (std::size_t link = 0; now != is.end() && link < kLinksMax; ++link)
            if (on_link(was, link) != on_link(now->second, link)) same &= ~(1u << link);
    }
    return static_cast<std::uint8_t>(same);
}

bool encryption_changed(const Snapshot& before, const Snapshot& after) {
    for (const std::string_view key : {"totem.crypto_cipher", "totem.crypto_hash", "totem.crypto_model", "totem.secauth", "totem.key"})
        if (before.get(key) != after.get(key)) return true;
    return false;
}

}  // namespace motet::config
