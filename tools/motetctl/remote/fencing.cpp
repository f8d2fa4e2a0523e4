#include "tools/motetctl/remote/fencing.h"

#include <strings.h>

#include <algorithm>
#include <sstream>

#include "tools/motetctl/remote/pacemaker_tools.h"

namespace motet::ctl::pacemaker {
namespace {

using change::Words;

bool has(const Words& words, const std::string& word) {
    return std::ranges::any_of(words, [&](const std::string& one) { return strcasecmp(one.c_str(), word.c_str()) == 0; });
}

// The items of all values of these names; of "node:port" the node.
Words values_of(const Pairs& pairs, const Words& names) {
    Words out;
    for (auto [name, value] : pairs) {
        std::ranges::replace_if(value, [](char c) { return c == ',' || c == ';'; }, ' ');
        std::istringstream items(has(names, name) ? value : "");
        for (std::string item; items >> item;) out.push_back(item.substr(0, item.find_first_of(":=")));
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

}  // namespace

bool needs_devices(const Cib& cib) {
    if (!cib.complete) return true;
    if (has({"false", "no", "n", "off", "0"}, fencing_option(cib, "enabled"))) return false;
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
std::map<std::string, change::Fencers> fencers_of(const Words& nodes, const Cib& cib, std::chrono::seconds limit) {
    const auto until = std::chrono::steady_clock::now() + limit;
    const std::vector<FenceDevice> devices = devices_in(cib);
    std::map<std::string, change::Fencers> out;
    if (nodes.empty() || !needs_devices(cib)) return out;
    for (const std::string& node : cib.complete ? Words() : nodes) out[node] = {};
    const Result<Words> here = ask_fencer("--list-registered", until);
    for (const std::string& node : here ? nodes : Words()) {
        change::Fencers fencers;
        bool ask = false;
        for (const FenceDevice& one : devices) {
            const bool lists = one.serves_all || has(one.targets, node), registered = has(*here, one.id);
            fencers.certain = fencers.certain || (lists && registered);
            ask = ask || (registered && one.targets.empty());
            if (!registered && (lists || one.targets.empty())) fencers.possible.push_back(one.id);
        }
        if (!fencers.certain && (ask || fencers.possible.empty())) {
            const Result<Words> able = ask_fencer("--list=" + node, until);
            if (!able) continue;
            fencers.certain = !able->empty();
        }
        out[node] = fencers;
    }
    return out;
}

}  // namespace motet::ctl::pacemaker
