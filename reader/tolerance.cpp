#include "reader/tolerance.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>

#include "libs/base/text.h"
#include "libs/config/address.h"

namespace motet::reader {
namespace {

using Kind = Substitute::Kind;

// Erasing one key can leave another without its partner.
constexpr int kRoundsMax = 8;

// Any guess at these could cost encryption, quorum or the way to the other nodes.
bool bears_no_guess(const config::Key& key) {
    constexpr std::array kNames{"version",     "transport",         "knet_transport", "crypto_cipher",
                                "crypto_hash", "allow_unencrypted", "provider",       "quorum_votes"};
    return std::ranges::count(kNames, key.name) != 0;
}

// Corosync does not start if these are no numbers. Of all others it knows nothing, or keeps the text.
bool is_number_to_corosync(const config::Key& key) {
    const bool of_ring =
        key.section.starts_with("totem") || key.section.starts_with("quorum") || key.section == "nodelist.node";
    return of_ring && !key.has(config::kInert) && !key.has(config::kRdmaOnly) && !key.has(config::kDscp);
}

Substitute for_number(const config::Key& key, std::string_view written) {
    const bool wraps = key.type == config::Type::u64 && written.starts_with('-');  // as with strtoull()
    if (written.starts_with('+') || written == "-0" || wraps) written.remove_prefix(1);
    std::uint64_t number = 0;
    const auto [end, failure] = std::from_chars(written.begin(), written.end(), number);
    if (wraps) number = 0 - number;
    const bool is_number = failure == std::errc() && end == written.end();
    if (is_number && config::normalise(key, std::to_string(number), false)) return {Kind::value, std::to_string(number)};
    if (!is_number_to_corosync(key)) return {Kind::ignored};
    const std::uint64_t width = key.type == config::Type::u8    ? UINT8_MAX
                                : key.type == config::Type::u16 ? UINT16_MAX
                                                                : UINT32_MAX;
    if (!is_number || number > width || bears_no_guess(key) || (key.unit == "ms" && number < key.min)) return {};
    if (number == 0) return {Kind::ignored};
    return {Kind::value, std::to_string(std::clamp(number, key.min, key.max))};
}

void erase_with_section(config::Snapshot& snapshot, const std::string& name) {
    std::vector<std::string> keys{name};
    for (const auto& entry : snapshot.entries())
        if (entry.first.starts_with(name + ".")) keys.push_back(entry.first);
    for (const std::string& key : keys) snapshot.erase(key);
}

}  // namespace

Substitute substitute(const config::Key& key, std::string_view written) {
    // The quorum device judges its own keys; without "tls" it might do with less than was meant.
    if (key.type == config::Type::text || key.section.starts_with("quorum.device."))
        return {Kind::value, std::string(written)};
    if (key.type != config::Type::word) return for_number(key, written);
    return {bears_no_guess(key) ? Kind::refused : Kind::ignored};
}

std::vector<config::Finding> tolerate(config::Snapshot& snapshot) {
    std::vector<config::Finding> out;
    std::set<std::string> told;
    bool erased = true;
    for (int round = 0; erased && round < kRoundsMax; ++round) {
        erased = false;
        for (config::Finding& finding : config::check(snapshot)) {
            for (const std::string& name : finding.ignored) erase_with_section(snapshot, name);
            erased = erased || !finding.ignored.empty();
            if (finding.tolerable && told.insert(finding.key + finding.text).second) out.push_back(std::move(finding));
        }
    }
    return out;
}

std::string consequence_of(const config::Finding& finding) {
    if (finding.ignored.empty()) return "the node runs with this fault";
    return joined(finding.ignored, " and ") + (finding.ignored.size() == 1 ? " is ignored" : " are ignored");
}

std::optional<std::size_t> first_node_here(const config::TotemSettings& settings, const config::Host& host) {
    for (std::size_t i = 0; i < settings.nodes.size(); ++i) {
        const std::vector<std::string>& links = settings.nodes[i].addresses;
        const auto first = std::ranges::find_if(links, [](const std::string& text) { return !text.empty(); });
        const auto address = first != links.end() ? config::parse_address(*first) : std::nullopt;
        if (address && std::ranges::count(host.addresses, address, config::parse_address) != 0) return i;
    }
    return std::nullopt;
}

}  // namespace motet::reader
