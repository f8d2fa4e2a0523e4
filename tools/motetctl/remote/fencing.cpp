#include "tools/motetctl/remote/fencing.h"

#include <regex.h>
#include <strings.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <sstream>

#include "tools/motetctl/remote/pacemaker_tools.h"

namespace motet::ctl::pacemaker {
namespace {

using change::Words;

bool has(const Words& words, const std::string& word) {
    return std::ranges::any_of(words, [&](const std::string& one) { return strcasecmp(one.c_str(), word.c_str()) == 0; });
}

// The items of the preferred values of these names. Of a map they are the nodes that have a port.
Words values_of(const Pairs& pairs, const Words& names) {
    Words out;
    for (const std::string& name : names) {
        std::string value = pairs.contains(name) ? pairs.lower_bound(name)->second : "";
        std::ranges::replace_if(value, [](char c) { return c == ',' || c == ';'; }, ' ');
        std::istringstream items(value);
        for (std::string item; items >> item;) {
            const std::size_t port = item.find_first_of(":=");
            if (name != "pcmk_host_map" || port < item.size() - 1) out.push_back(item.substr(0, port));
        }
    }
    return out;
}

// Pacemaker 3 has a second name for these options, and prefers it.
std::string fencing_option(const Cib& cib, const std::string& name) {
    for (const char* prefix : {"fencing-", "stonith-"})
        if (cib.options.contains(prefix + name)) return cib.options.lower_bound(prefix + name)->second;
    return "";
}

// An answer that cannot be read names no device.
Result<Words> ask_fencer(const std::string& option, std::chrono::steady_clock::time_point until) {
    const auto left = std::chrono::ceil<std::chrono::seconds>(until - std::chrono::steady_clock::now());
    const Result<std::string> xml = tool({"stonith_admin", option, "--output-as=xml"}, left);
    if (!xml) return xml.error();
    const Result<Words> devices = read_devices(*xml);
    return devices ? *devices : Words();
}

bool matches(const std::string& pattern, const std::string& text) {
    regex_t compiled{};
    if (regcomp(&compiled, pattern.c_str(), REG_EXTENDED | REG_NOSUB) != 0) return false;
    const bool found = regexec(&compiled, text.c_str(), 0, nullptr, 0) == 0;
    regfree(&compiled);
    return found;
}

}  // namespace

// Pacemaker takes those that name the node, or else those whose pattern fits, or else those of an attribute.
std::vector<Words> levels_of(const Cib& cib, const std::string& name) {
    const auto node = std::ranges::find(cib.nodes, name, &Cib::Node::name);
    std::array<std::map<std::string, std::vector<Words>>, 3> kinds;
    for (const Cib::Level& level : cib.levels) {
        if (has({level.target}, name)) kinds[0][name].push_back(level.devices);
        if (!level.pattern.empty() && matches(level.pattern, name)) kinds[1][level.pattern].push_back(level.devices);
        const auto is_target = [&](const auto& pair) {
            return pair.first == level.attribute && has({pair.second}, level.value);
        };
        if (node != cib.nodes.end() && std::ranges::any_of(node->attributes, is_target))
            kinds[2][level.attribute].push_back(level.devices);
    }
    const auto& fitting = !kinds[0].empty() ? kinds[0] : !kinds[1].empty() ? kinds[1] : kinds[2];
    if (fitting.size() <= 1) return fitting.empty() ? std::vector<Words>() : fitting.begin()->second;
    // Of several that fit it takes any one, so all their devices have to work.
    return {fitting | std::views::values | std::views::join | std::views::join | std::ranges::to<Words>()};
}

bool is_fencing_off(const Cib& cib) { return has({"false", "no", "n", "off", "0"}, fencing_option(cib, "enabled")); }

bool has_watchdog(const Cib& cib, const std::string& node) {
    if (std::strtol(fencing_option(cib, "watchdog-timeout").c_str(), nullptr, 10) == 0) return false;
    const auto limit = std::ranges::find(cib.primitives, "fence_watchdog", &Cib::Primitive::type);
    const auto serves = [&](const FenceDevice& one) { return one.id == limit->id && one.lists(node); };
    return limit == cib.primitives.end() || std::ranges::any_of(devices_in(cib), serves);
}

bool FenceDevice::lists(const std::string& node) const { return serves_all || has(targets, node); }

std::vector<Words> ways_to_fence(const Cib& cib, const std::string& node, const Words& able) {
    std::vector<Words> ways = levels_of(cib, node);
    // The instances of a unique clone have their numbers in their names, so a level finds none.
    const auto is_unique = [&](const std::string& device) {
        return cib.copied.contains(device) && cib.copied.at(device).unique;
    };
    const bool has_levels = !ways.empty();
    std::erase_if(ways, [&](const Words& way) { return std::ranges::any_of(way, is_unique); });
    for (const std::string& device : has_levels ? Words() : able) ways.push_back({device});
    // fence_kdump only sees a kernel that has crashed write its dump.
    const auto is_useless = [&](const std::string& device) {
        const auto one = std::ranges::find(cib.primitives, device, &Cib::Primitive::id);
        return !has(able, device) || one == cib.primitives.end() || one->type == "fence_kdump";
    };
    std::erase_if(ways, [&](const Words& way) { return std::ranges::any_of(way, is_useless); });
    return ways;
}

bool needs_devices(const Cib& cib) {
    if (!cib.complete) return true;
    if (is_fencing_off(cib)) return false;
    // That agent limits the watchdog to the nodes of its list.
    if (std::ranges::count(cib.primitives, "fence_watchdog", &Cib::Primitive::type) != 0) return true;
    return std::strtol(fencing_option(cib, "watchdog-timeout").c_str(), nullptr, 10) == 0 && !cib.primitives.empty();
}

// sbd lists a node only once it has run there.
std::vector<FenceDevice> devices_in(const Cib& cib) {
    std::vector<FenceDevice> out;
    for (const Cib::Primitive& one : cib.primitives) {
        if (one.standard != "stonith" || has(values_of(one.attributes, {"target-role"}), "stopped")) continue;
        const Words check = values_of(one.attributes, {"pcmk_host_check"});
        const bool listed = check.empty() || has(check, "static-list");
        const Words targets = listed ? values_of(one.attributes, {"pcmk_host_list", "pcmk_host_map"}) : Words();
        out.push_back({one.id, targets, targets.empty() && (one.type.ends_with("sbd") || one.type == "fence_watchdog")});
    }
    return out;
}

// The fencer of a node knows only the devices that may run there, and a device is often banned from its target. So the CIB
// is read too. That also spares the devices a question at each look.
std::map<std::string, change::Fencers> fencers_of(const Words& nodes, const Cib& cib, const Unfit& unfit,
                                                  std::chrono::seconds limit) {
    const auto until = std::chrono::steady_clock::now() + limit;
    const std::set<std::string>& failed = unfit.failed;
    const std::vector<FenceDevice> devices = devices_in(cib);
    std::map<std::string, change::Fencers> out;
    if (nodes.empty() || !needs_devices(cib)) return out;
    for (const std::string& node : cib.complete ? Words() : nodes) out[node] = {};
    const Result<Words> here = ask_fencer("--list-registered", until);
    for (const std::string& node : here ? nodes : Words()) {
        change::Fencers fencers;
        bool ask = false;
        Words working;
        const auto is_tied = [&](const std::string& device) { return node == unfit.node && unfit.tied.contains(device); };
        for (const FenceDevice& one : devices) {
            if (is_tied(one.id)) continue;
            const bool registered = has(*here, one.id);
            if (one.may_serve(node)) (failed.contains(one.id) ? fencers.failed : working).push_back(one.id);
            if (failed.contains(one.id)) continue;
            fencers.certain = fencers.certain || (one.lists(node) && registered);
            ask = ask || (registered && one.targets.empty());
            if (!registered && one.may_serve(node)) fencers.possible.push_back(one.id);
        }
        // The fencer still offers a device that has failed, and a level needs all of its own.
        const Words in_levels = levels_of(cib, node) | std::views::join | std::ranges::to<Words>();
        if (!in_levels.empty()) std::erase_if(fencers.failed, [&](const std::string& one) { return !has(in_levels, one); });
        if ((!fencers.failed.empty() || !in_levels.empty()) && ways_to_fence(cib, node, working).empty()) {
            out[node] = {.failed = fencers.failed};
            continue;
        }
        if (!fencers.certain && (ask || fencers.possible.empty())) {
            const Result<Words> able = ask_fencer("--list=" + node, until);
            if (!able) continue;
            fencers.certain =
                std::ranges::any_of(*able, [&](const std::string& one) { return !failed.contains(one) && !is_tied(one); });
        }
        out[node] = fencers;
    }
    return out;
}

}  // namespace motet::ctl::pacemaker
