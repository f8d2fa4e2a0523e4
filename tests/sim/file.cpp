#include "tests/sim/file.h"

#include <algorithm>
#include <charconv>

namespace motet::sim {
namespace {

struct FileKey {
    const char* name;
    std::uint32_t File::* field;
};
constexpr FileKey kFileKeys[] = {{"version", &File::version},
                                 {"heavy", &File::heavy},
                                 {"heavy-votes", &File::heavy_votes},
                                 {"two-node", &File::two_node},
                                 {"wait-for-all", &File::wait_for_all},
                                 {"tie-breaker", &File::tie_breaker},
                                 {"last-man", &File::last_man},
                                 {"device", &File::device},
                                 {"by-list", &File::by_list}};

bool read_number(const std::string& word, std::uint32_t& out) {
    const auto [end, why] = std::from_chars(word.data(), word.data() + word.size(), out);
    return why == std::errc{} && end == word.data() + word.size();
}

}  // namespace

bool File::lists(NodeId node) const { return std::ranges::binary_search(nodes, node); }

std::uint32_t File::votes_of(const std::vector<NodeId>& some) const {
    std::uint32_t votes = 0;
    for (const NodeId node : some)
        if (lists(node)) votes += node == heavy ? heavy_votes : 1;
    return votes;
}

bool File::is_quorum(const std::vector<NodeId>& some) const {
    if (device != 0 && some.size() * 2 == nodes.size()) return std::ranges::count(some, 1) != 0;
    return two_node != 0 ? votes_of(some) > 0 : votes_of(some) * 2 > votes_of(nodes);
}

config::Snapshot File::snapshot() const {
    config::Snapshot out;
    out.set("totem.config_version", std::to_string(version));
    out.set("quorum.provider", by_list != 0 ? "majority" : "corosync_votequorum");
    if (two_node != 0) out.set("quorum.two_node", "1");
    if (wait_for_all != 0) out.set("quorum.wait_for_all", "1");
    if (tie_breaker != 0) out.set("quorum.auto_tie_breaker", "1");
    if (tie_breaker == 2) out.set("quorum.auto_tie_breaker_node", "highest");
    if (last_man != 0) {
        out.set("quorum.last_man_standing", "1");
        out.set("quorum.last_man_standing_window", std::to_string(last_man));
    }
    if (witness) out.set("quorum.witness.host", "192.0.2.200");
    if (device != 0) {
        out.set("quorum.device.model", "net");
        out.set("quorum.device.votes", std::to_string(device));
    }
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        const std::string node = "nodelist.node." + std::to_string(i);
        out.set(node + ".nodeid", std::to_string(nodes[i]));
        out.set(node + ".ring0_addr", "192.0.2." + std::to_string(nodes[i]));
        out.set(node + ".quorum_votes", std::to_string(votes_of({nodes[i]})));
    }
    return out;
}

std::string to_text(const File& file) {
    std::string text;
    for (const FileKey& key : kFileKeys)
        if (file.*key.field != File{}.*key.field) text += key.name + (" " + std::to_string(file.*key.field)) + " ";
    text += "nodes";
    for (const NodeId node : file.nodes) text += " " + std::to_string(node);
    return text;
}

bool parse_file(const std::vector<std::string>& words, File& file) {
    for (std::size_t i = 0; i < words.size(); ++i) {
        if (words[i] == "nodes") {
            for (NodeId node = 0; i + 1 < words.size() && read_number(words[i + 1], node); ++i) file.nodes.push_back(node);
            continue;
        }
        const auto* key = std::ranges::find(kFileKeys, words[i], &FileKey::name);
        if (key == std::end(kFileKeys) || ++i == words.size() || !read_number(words[i], file.*key->field)) return false;
    }
    std::ranges::sort(file.nodes);
    return !file.nodes.empty();
}

}  // namespace motet::sim
