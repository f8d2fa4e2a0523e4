#include "workers/quorum/terms.h"

#include <algorithm>
#include <map>

#include "libs/base/crc32c.h"
#include "libs/config/changes.h"
#include "libs/config/totem_settings.h"

namespace motet::quorum {
namespace {

using Lines = std::map<std::string, std::string>;

// What is too long keeps its beginning for people and a checksum for the comparison.
std::string shortened(const std::string& text, std::size_t most) {
    constexpr std::size_t kForChecksum = 20;
    if (text.size() <= most) return text;
    return text.substr(0, most - kForChecksum) + "... #" + std::to_string(crc32c(as_bytes(text)));
}

std::string text_of(const Lines& lines) {
    constexpr std::size_t kValueMax = 100;
    std::string out;
    for (const auto& [key, value] : lines) out += key + "=" + shortened(value, kValueMax) + "\n";
    return out.size() <= wire::kTermsTextMax ? out : shortened(out, wire::kTermsTextMax - 1) + "\n";
}

void append(std::string& list, const std::string& word) { list += (list.empty() ? "" : " ") + word; }

// quorum.expected_votes is not among them: members agree on one number anyway, and administrators set it on single nodes.
Lines of_quorum(const config::Snapshot& file, const Rule& rule) {
    Lines out{{"quorum.provider", std::string(file.written("quorum.provider"_key).value_or("not set"))}};
    if (rule.provider == Provider::none) return out;
    for (const Rule::Node& node : rule.nodes) append(out["nodelist"], std::to_string(node.id));
    if (rule.provider != Provider::votequorum) return out;
    for (const Rule::Node& node : rule.nodes)
        if (node.votes != 1) out["quorum_votes of node " + std::to_string(node.id)] = std::to_string(node.votes);
    for (const auto& [key, on] : {std::pair{"quorum.two_node", rule.two_node},
                                  {"quorum.wait_for_all", rule.wait_for_all},
                                  {"quorum.last_man_standing", rule.last_man_standing},
                                  {"quorum.auto_tie_breaker", rule.auto_tie_breaker},
                                  {"quorum.allow_downscale", rule.allow_downscale},
                                  {"quorum.device.master_wins", rule.master_wins}})
        out[key] = on ? "1" : "0";
    if (rule.auto_tie_breaker) out["quorum.auto_tie_breaker_node"] = file.value("quorum.auto_tie_breaker_node"_key);
    if (rule.has_device()) out["quorum.device.votes"] = std::to_string(rule.device_votes);
    return out;
}

// Of addresses only the links count: behind NAT the files name a node differently.
Lines of_others(const config::Snapshot& file, const std::vector<config::NodeSettings>& nodes) {
    Lines out;
    for (const auto& [key, value] : file.entries()) {
        const config::Key* known = config::find_key(key);
        if (known == nullptr || known->fallback == value || known->has(config::kInert) || !config::is_shared(key)) continue;
        if (!key.starts_with("nodelist.") && key != "totem.config_version") out[key] = value;
    }
    for (const config::NodeSettings& node : nodes)
        append(out["nodelist"], std::to_string(node.id) + (node.name.empty() ? "" : ":" + node.name));
    for (std::size_t link = 0; !nodes.empty() && link < nodes[0].addresses.size(); ++link)
        if (!nodes[0].addresses[link].empty()) out["ring" + std::to_string(link) + "_addr"] = "set";
    // The two syntaxes leave these out differently, and nodes that disagree on them do not hear each other.
    for (const char* key : {"totem.crypto_cipher", "totem.crypto_hash", "totem.secauth"}) out.erase(key);
    return out;
}

}  // namespace

// Keys that wait for a restart count as the file has them, or no node could be restarted first.
wire::Terms terms_of(const config::Snapshot& in_force) {
    const config::Snapshot file = config::as_written(in_force);
    config::TotemSettings totem = config::derive(file);
    std::ranges::sort(totem.nodes, {}, &config::NodeSettings::id);
    return {totem.config_version, text_of(of_quorum(file, totem.rule)), text_of(of_others(file, totem.nodes))};
}

OwnFile own_file(const config::Snapshot& in_force) {
    const config::TotemSettings totem = config::derive(in_force);
    return {terms_of(in_force), totem.rule, totem.token + totem.consensus};
}

}  // namespace motet::quorum
