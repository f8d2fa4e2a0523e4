#include "tools/motetctl/remote/fencing.h"

#include <strings.h>

#include <algorithm>
#include <sstream>

#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/units.h"

namespace motet::ctl::pacemaker {
namespace {

using change::Words;

constexpr unsigned kUsualWatchdog = 5;  // seconds

bool has(const Words& words, const std::string& word) {
    return std::ranges::any_of(words, [&](const std::string& one) { return strcasecmp(one.c_str(), word.c_str()) == 0; });
}

// As systemd reads the file: the last line counts, and quotes are optional.
std::string sbd_setting(const std::string& name) {
    std::string value;
    for (const char* path : {"/etc/default/sbd", "/etc/sysconfig/sbd"}) {
        const Result<std::string> text = read_file(path);
        std::istringstream lines(text ? *text : "");
        for (std::string line; std::getline(lines, line);) {
            std::erase_if(line, [](char c) { return std::string_view(" \t\r\"'").find(c) != std::string_view::npos; });
            if (line.starts_with(name + "=")) value = line.substr(name.size() + 1);
        }
    }
    return value;
}

// The items of all values of that name; of "node:port" the node.
Words values_of(std::string_view xml, const Words& names) {
    Words out;
    for (const std::string_view tag : tags(xml, "nvpair")) {
        std::string value = has(names, attribute(tag, "name")) ? attribute(tag, "value") : "";
        std::ranges::replace_if(
            value, [](char c) { return c == ',' || c == ';'; }, ' ');
        std::istringstream items(value);
        for (std::string item; items >> item;) out.push_back(item.substr(0, item.find_first_of(":=")));
    }
    return out;
}

bool needs_devices(std::string_view cib) {
    const std::string_view options = cib.substr(0, cib.find("</crm_config>"));
    for (const std::string& value : values_of(options, {"stonith-enabled", "fencing-enabled"}))
        if (has({"false", "no", "n", "off", "0"}, value)) return false;
    // That agent limits the watchdog to the nodes of its list.
    if (cib.find("type=\"fence_watchdog\"") != std::string_view::npos) return true;
    for (const std::string& value : values_of(options, {"stonith-watchdog-timeout", "fencing-watchdog-timeout"}))
        if (std::strtol(value.c_str(), nullptr, 10) != 0) return false;
    return !tags(cib, "primitive").empty();
}

struct Device {
    std::string id;
    Words targets;  // empty: its agent is asked
    bool serves_all;
};

// sbd lists a node only once it has run there.
std::vector<Device> devices_in(std::string_view cib) {
    Words templates;
    for (const std::string_view tag : tags(cib, "template"))
        if (attribute(tag, "class") == "stonith") templates.push_back(attribute(tag, "id"));
    std::vector<Device> out;
    for (const std::string_view tag : tags(cib, "primitive")) {
        if (attribute(tag, "class") != "stonith" && !has(templates, attribute(tag, "template"))) continue;
        const std::string_view rest = cib.substr(static_cast<std::size_t>(tag.data() - cib.data()));
        const std::string_view body = tag.ends_with('/') ? tag : rest.substr(0, rest.find("</primitive>"));
        if (has(values_of(body, {"target-role"}), "stopped")) continue;
        const Words check = values_of(body, {"pcmk_host_check"});
        const Words targets =
            check.empty() || has(check, "static-list") ? values_of(body, {"pcmk_host_list", "pcmk_host_map"}) : Words();
        const std::string type = attribute(tag, "type");
        out.push_back(
            {attribute(tag, "id"), targets, targets.empty() && (type.ends_with("sbd") || type == "fence_watchdog")});
    }
    return out;
}

Result<Words> ask_fencer(const std::string& option, std::chrono::steady_clock::time_point until) {
    const auto left = std::chrono::ceil<std::chrono::seconds>(until - std::chrono::steady_clock::now());
    const Result<std::string> xml = tool({"stonith_admin", option, "--output-as=xml"}, left);
    if (!xml) return xml.error();
    Words out;
    for (const std::string_view tag : tags(*xml, "item")) {
        const std::size_t from = std::min(static_cast<std::size_t>(tag.data() - xml->data()) + tag.size() + 1, xml->size());
        out.push_back(xml->substr(from, xml->find('<', from) - from));
    }
    return out;
}

}  // namespace

void look_at_sbd(change::Seen& seen) {
    seen.sbd = unit_state("sbd");
    if (!(seen.sbd.active || seen.sbd.enabled) || sbd_setting("SBD_DEVICE").find('/') != std::string::npos) return;
    seen.diskless_sbd = seen.sbd.active;
    seen.watchdog_s = seconds_in(sbd_setting("SBD_WATCHDOG_TIMEOUT"));
    if (seen.watchdog_s == 0) seen.watchdog_s = kUsualWatchdog;
}

// The fencer of a node knows only the devices that may run there, and a device is often banned from its target. So the CIB
// is read too. That also spares the devices a question at each look.
std::map<std::string, change::Fencers> fencers_of(const Words& nodes, std::string_view cib, std::chrono::seconds limit) {
    const auto until = std::chrono::steady_clock::now() + limit;
    const std::vector<Device> devices = devices_in(cib);
    std::map<std::string, change::Fencers> out;
    if (nodes.empty() || !needs_devices(cib)) return out;
    const Result<Words> here = ask_fencer("--list-registered", until);
    for (const std::string& node : here ? nodes : Words()) {
        change::Fencers fencers;
        bool ask = false;
        for (const Device& one : devices) {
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
