#include "tools/motetctl/remote/pacemaker.h"

#include <unistd.h>

#include <algorithm>
#include <sstream>
#include <thread>

#include "tools/motetctl/files.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/units.h"

namespace motet::ctl::pacemaker {
namespace {

using namespace std::chrono_literals;
using change::Words;

constexpr std::chrono::seconds kToolLimit = 60s, kOnlineLimit = 180s, kIdleLimit = 1800s, kReturnLimit = 60s;
constexpr int kRemovalsMax = 10;
constexpr std::size_t kCibMax = std::size_t{32} << 20;

// Pacemaker writes its XML in one way: a blank behind the name, double quotes, and ">" escaped in values.
std::vector<std::string_view> tags(std::string_view xml, const std::string& name) {
    std::vector<std::string_view> out;
    for (std::size_t at = 0; (at = xml.find("<" + name + " ", at)) != std::string_view::npos; ++at)
        out.push_back(xml.substr(at, xml.find('>', at) - at));
    return out;
}

std::string attribute(std::string_view tag, const std::string& name) {
    const std::size_t at = tag.find(" " + name + "=\"");
    if (at == std::string_view::npos) return "";
    tag.remove_prefix(at + name.size() + 3);
    return std::string(tag.substr(0, tag.find('"')));
}

Result<std::string> tool(Words words, std::chrono::seconds limit = kToolLimit) {
    const std::string name = words[0];
    words[0] = "/usr/sbin/" + name;
    const Outcome done = run_one({words}, limit);
    return done.status == 0 ? Result<std::string>(done.output) : Error{name + ": " + done.complaint()};
}

Result<std::string> status() { return tool({"crm_mon", "--output-as=xml"}); }

// A name for each instance that runs, and another for each that is promoted. Fence devices are often banned from a node,
// and fence without running.
Words active_in(std::string_view xml, bool managed_only = false) {
    Words out;
    for (const std::string_view tag : tags(xml, "resource")) {
        if (attribute(tag, "active") != "true" || attribute(tag, "failed") == "true") continue;
        if (attribute(tag, "resource_agent").starts_with("stonith:") ||
            (managed_only && attribute(tag, "managed") == "false"))
            continue;
        const std::string id = attribute(tag, "id").substr(0, attribute(tag, "id").find(':')),
                          role = attribute(tag, "role");
        out.push_back(id);
        if (role == "Promoted" || role == "Master") out.push_back("the primary of " + id);
    }
    return out;
}

// Those that `after` lacks altogether, or with `each` has less often.
Words lost(const Words& before, const Words& after, bool each) {
    Words out;
    for (const std::string& name : before)
        if (std::ranges::count(after, name) < (each ? std::ranges::count(before, name) : 1) &&
            std::ranges::count(out, name) == 0)
            out.push_back(name);
    return out;
}

bool node_is(std::string_view xml, const std::string& name, const char* state) {
    return std::ranges::any_of(tags(xml, "node"), [&](std::string_view tag) {
        return attribute(tag, "name") == name && attribute(tag, state) == "true";
    });
}

bool is_online() {
    const Result<std::string> name = tool({"crm_node", "--name"}), xml = name ? status() : name;
    if (!xml) return false;
    const std::string own = name->substr(0, name->find('\n'));
    return node_is(*xml, own, "online") && !node_is(*xml, own, "pending") &&
           xml->find("<current_dc present=\"true\"") != std::string::npos;
}

bool sbd_has_disk() {
    const std::string name = "SBD_DEVICE=";
    for (const char* path : {"/etc/default/sbd", "/etc/sysconfig/sbd"}) {
        const Result<std::string> text = read_file(path);
        std::istringstream lines(text ? *text : "");
        for (std::string line; std::getline(lines >> std::ws, line);)
            if (line.starts_with(name) && line.find('/') != std::string::npos) return true;
    }
    return false;
}

// By the controller's own list, "ID NAME STATE" a line. The answer also shows that it has read what it was sent before.
Result<bool> controller_knows(const std::string& node) {
    const Result<std::string> list = tool({"crm_node", "--list"});
    return list ? Result<bool>(list->find(" " + node + " ") != std::string::npos) : list.error();
}

// A controller that is busy, as after the election that follows the leader's stop, misses the removal and later writes the
// node back into the CIB, to be fenced.
Status remove_node(const std::string& node) {
    Result<bool> known = controller_knows(node);
    for (int attempt = 0; known && attempt < kRemovalsMax; ++attempt) {
        if (const auto done = tool({"crm_node", "--force", "--remove=" + node}); !done) return done.error();
        std::this_thread::sleep_for(1s);
        known = controller_knows(node);
        if (known && !*known) return Done{};
    }
    return known ? Error{"Pacemaker still lists " + node + "; see crm_node --list"} : known.error();
}

}  // namespace

void look(change::Seen& seen) {
    seen.pacemaker = unit_state(kPacemakerUnit);
    seen.sbd = unit_state("sbd");
    seen.diskless_sbd = seen.sbd.active && !sbd_has_disk();
    seen.pacemaker_tools = access("/usr/sbin/crm_mon", X_OK) == 0;
    const Result<std::string> cib = read_file(std::string(kCibFolder) + "/cib.xml", kCibMax);
    seen.has_cib = static_cast<bool>(cib);
    if (!cib) return;
    for (const char* kind : {"primitive", "bundle"})
        for (const std::string_view tag : tags(*cib, kind)) seen.resources.push_back(attribute(tag, "id"));
    for (const std::string_view tag : tags(*cib, "node"))
        if (const auto id = std::strtoul(attribute(tag, "id").c_str(), nullptr, 10); id != 0)
            seen.cib_nodes[static_cast<NodeId>(id)] = attribute(tag, "uname");
}

Result<Words> active() {
    const Result<std::string> xml = status();
    return xml ? Result<Words>(active_in(*xml)) : xml.error();
}

// In two calls, as Pacemaker 3.0 leaves the outcome out of the XML of a simulation with --node-down.
Result<Words> stranded(const Words& nodes, bool return_soon) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{"no temporary folder can be made"};
    const std::string outcome = scratch.path() + "/cib.xml";
    Words words{"crm_simulate", "--live-check", "--simulate", "--output-as=xml", "--save-output=" + outcome};
    for (const std::string& node : nodes) words.push_back("--node-down=" + node);
    const Result<std::string> before = tool(words);
    const Result<std::string> after = before ? tool({"crm_simulate", "--xml-file=" + outcome, "--output-as=xml"}) : before;
    if (!after) return after.error();
    return lost(active_in(before->substr(0, before->find("</cluster_status>")), return_soon), active_in(*after), false);
}

Status settle(bool idle, const Words& resources) {
    for (const auto until = std::chrono::steady_clock::now() + kOnlineLimit; !is_online();
         std::this_thread::sleep_for(500ms))
        if (std::chrono::steady_clock::now() > until) return Error{"Pacemaker is not online; see crm_mon -1"};
    if (!idle) return Done{};
    const auto waited =
        tool({"crm_resource", "--wait", "--timeout=" + std::to_string(kIdleLimit.count()) + "s"}, kIdleLimit + kToolLimit);
    if (!waited) return waited.error();
    // An agent may allow a promotion only at its next monitor, while Pacemaker is idle.
    for (const auto until = std::chrono::steady_clock::now() + kReturnLimit;; std::this_thread::sleep_for(2s)) {
        const Result<Words> running = active();
        if (!running) return running.error();
        const Words missing = lost(resources, *running, true);
        if (missing.empty()) return Done{};
        if (std::chrono::steady_clock::now() > until)
            return Error{"these resources do not run again, or on fewer nodes: " + change::joined(missing) +
                         "; see crm_mon -1"};
    }
}

Result<Words> forget(const Words& nodes) {
    const Result<std::string> xml = status();
    if (!xml) return xml.error();
    Words kept;
    for (const std::string& node : nodes) {
        if (node_is(*xml, node, "unclean") || node_is(*xml, node, "online"))
            kept.push_back(node);
        else if (const Status done = remove_node(node); !done)
            return done.error();
    }
    return kept;
}

}  // namespace motet::ctl::pacemaker
