// The editor of configuration files, on any text. A file that the reader accepts can always be edited, and where it accepts
// the result too, its snapshot differs by what was asked for and by nothing else. First byte: which edit.
#include <array>
#include <cstdio>

#include "reader/censor.h"
#include "reader/compile.h"
#include "reader/edit.h"
#include "tests/fuzz/driver.h"

namespace {

using namespace motet;
using config::Edits;

constexpr const char* kFile = "/etc/motet/motet.yaml";
constexpr std::size_t kLineMax = 150;  // bytes; behind more indentation a key does not fit a line of Corosync's syntax

class NoNames final : public reader::Names {
    std::optional<std::string> address(std::string_view, config::IpVersion) override { return std::nullopt; }
    std::optional<std::uint32_t> user(std::string_view) override { return 1; }
    std::optional<std::uint32_t> group(std::string_view) override { return 1; }
};

std::optional<config::Snapshot> accepted(const std::string& text) {
    reader::Input input;
    input.main = {kFile, text};
    input.anywhere = true;
    NoNames names;
    reader::Problems problems;
    const config::Snapshot snapshot = reader::compile(input, names, problems);
    return problems.ok() ? std::optional(snapshot) : std::nullopt;
}

Edits edits_for(std::uint8_t which) {
    const std::nullopt_t gone = std::nullopt;
    const Edits::Node node{{"nodeid", "77"}, {"name", "new"}, {"ring0_addr", "192.0.2.77"}};
    const auto keys = [](decltype(Edits::keys) changed) { return Edits{std::move(changed), {}, {}, {}}; };
    const std::array all{
        keys({{"totem.config_version", "77"}, {"totem.cluster_name", "a: #b"}}),
        keys({{"totem.key", std::string(128, 'k')}}),
        keys({{"quorum.two_node", "1"}, {"x-rack", "7"}}),
        keys({{"quorum.two_node", gone}, {"quorum.provider", gone}}),
        keys({{"quorum.device.net.host", "fd00::7"}, {"logging.debug", "on"}}),
        keys({{"totem.interface.1.knet_link_priority", "7"}, {"totem.interface.0.mcastport", gone}}),
        keys({{"logging.logger_subsys.CPG.subsys", "CPG"}, {"logging.logger_subsys.CPG.debug", "on"}}),
        keys({{"nodelist.node.0.ring0_addr", "192.0.2.70"}, {"nodelist.node.0.quorum_votes", "1"}}),
        keys({{"nodelist.node.0.ring1_addr", gone}, {"nodelist.node.1.ring1_addr", gone}, {"nodelist.node.0.name", gone}}),
        keys({{"nodelist.node.1.nodeid", gone}, {"nodelist.node.1.ring0_addr", gone}, {"nodelist.node.1.name", gone}}),
        keys({{"totem.version", gone}, {"totem.cluster_name", gone}, {"logging.to_syslog", gone}}),
        Edits{{{"quorum.two_node", gone}}, {}, {node}, {}},
        Edits{{}, {}, {}, {"removed: 2"}},
        Edits{{}, {0}, {}, {}},
        Edits{{}, {1}, {}, {}},
        Edits{{}, {0, 1}, {node}, {"removed: 1"}},
    };
    return all[which % all.size()];
}

// Keys under "motet." follow from the others.
bool says(const config::Snapshot& after, config::Snapshot wanted, const Edits& edits) {
    for (const auto& [key, value] : edits.keys) value ? wanted.set(key, *value) : wanted.erase(key);
    const bool same_nodes = edits.added_nodes.empty() && edits.removed_nodes.empty();
    for (const config::Snapshot* one : std::array<const config::Snapshot*, 2>{&after, &wanted}) {
        for (const auto& [key, value] : one->entries()) {
            const bool of_node = key.starts_with("nodelist.") && (!same_nodes || key.ends_with(".nodeid"));
            if (!of_node && !key.starts_with("motet.") && after.get(key) != wanted.get(key)) return false;
        }
    }
    return true;
}

bool has_long_line(const std::string& text) {
    std::size_t length = 0;
    const reader::Plain plain(text);
    for (const char c : plain.text)
        if ((length = c == '\n' ? 0 : length + 1) > kLineMax) return true;
    return false;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) return 0;
    const std::string text(as_text({data + 1, size - 1}));
    (void)reader::censor(kFile, text);  // it goes by the same outline, also that of a damaged file
    const Edits edits = edits_for(data[0]);
    const Result<std::string> result = reader::edit(kFile, text, edits);
    const std::optional<config::Snapshot> before = accepted(text);
    if (!before || (before->get("motet.syntax") != "yaml" && has_long_line(text))) return 0;
    if (!edits.removed_nodes.empty() && !before->get("nodelist.node.1.ring0_addr")) return 0;
    const std::optional<config::Snapshot> after = result ? accepted(*result) : std::nullopt;
    if (result && (!after || says(*after, *before, edits))) return 0;
    std::fprintf(stderr, "edit %d has made of\n%s\nthis:\n%s\n", data[0], text.c_str(),
                 (result ? *result : result.error().text).c_str());
    MOTET_ASSERT(false, "the file does not say what was asked for");
    return 0;
}
