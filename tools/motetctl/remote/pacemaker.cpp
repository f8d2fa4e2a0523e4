#include "tools/motetctl/remote/pacemaker.h"

#include <grp.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <thread>

#include "tools/motetctl/change/soundness.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/fencing.h"
#include "tools/motetctl/remote/pacemaker_status.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/units.h"

namespace motet::ctl::pacemaker {
namespace {

using namespace std::chrono_literals;
using change::Words;

constexpr std::chrono::seconds kOnlineLimit = 180s, kIdleLimit = 1800s, kReturnLimit = 60s, kBriefLimit = 10s;
constexpr int kRemovalsMax = 300;
constexpr std::size_t kCibMax = std::size_t{32} << 20;

Result<std::string> status() { return tool({"crm_mon", "--output-as=xml"}); }

// A name for each instance that runs, and another for each that is promoted.
Words active_in(std::string_view xml, bool managed_only = false) {
    Words out;
    for (const auto& [name, nodes] : status_in(xml, managed_only).instances) out.insert(out.end(), nodes.size(), name);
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

Words active_on(std::string_view xml, const Words& nodes, bool managed) {
    Words out;
    for (const std::string_view tag : tags(xml, "resource"))
        if (attribute(tag, "active") == "true" && (attribute(tag, "managed") == "true") == managed &&
            (managed || !attribute(tag, "resource_agent").starts_with("stonith:")) &&
            std::ranges::count(nodes, of_its_node(xml, tag, "name")) != 0)
            out.push_back(attribute(tag, "id"));
    return out;
}

// Option --node-down would erase the node's history, and so schedule no stop that could be blocked.
Result<Words> left_by_shutdown(const Words& nodes) {
    constexpr int kTransitionsMax = 3;
    const Scratch scratch;
    const Result<std::string> cib = tool({"cibadmin", "--query"});
    const std::string copy = scratch.path() + "/cib.xml";
    if (!cib || scratch.path().empty() || !replace_file(copy, *cib, 0600)) return Error{"the CIB cannot be copied"};
    for (const std::string& node : nodes)
        if (run_one({{"env", "CIB_file=" + copy, "/usr/sbin/crm_attribute", "--type=status", "--node=" + node,
                      "--name=shutdown", "--update=" + std::to_string(std::time(nullptr))}},
                    kToolLimit)
                .status != 0)
            return Error{"the copy of the CIB cannot be changed"};
    Words left;
    for (int transition = 0; transition < kTransitionsMax && (transition == 0 || !left.empty()); ++transition) {
        Result<std::string> xml =
            tool({"crm_simulate", "--xml-file=" + copy, "--simulate", "--quiet", "--save-output=" + copy});
        if (xml) xml = tool({"crm_simulate", "--xml-file=" + copy, "--output-as=xml"});
        if (!xml) return xml.error();
        left = active_on(*xml, nodes, true);
    }
    return left;
}

bool is_online() {
    const Result<std::string> name = tool({"crm_node", "--name"}), xml = name ? status() : name;
    if (!xml) return false;
    const std::string own = name->substr(0, name->find('\n'));
    return node_is(*xml, own, "online") && !node_is(*xml, own, "pending") &&
           xml->find("<current_dc present=\"true\"") != std::string::npos;
}

// By the controller's own list, "ID NAME STATE" a line. The answer also shows that it has read what it was sent before.
Result<bool> controller_knows(const std::string& node) {
    const Result<std::string> list = tool({"crm_node", "--list"});
    return list ? Result<bool>(list->find(" " + node + " ") != std::string::npos) : list.error();
}

// crm_node hangs up without waiting, and a controller that has not read the request by then drops it: on a busy machine
// nine times in ten. That controller would later write the node back into the CIB, to be fenced.
Status remove_node(const std::string& node) {
    Result<bool> known = controller_knows(node);
    for (int attempt = 0; known && attempt < kRemovalsMax; ++attempt) {
        if (const auto done = tool({"crm_node", "--force", "--remove=" + node}); !done) return done.error();
        std::this_thread::sleep_for(200ms);
        known = controller_knows(node);
        if (known && !*known) return Done{};
    }
    return known ? Error{"Pacemaker still lists " + node + "; see crm_node --list"} : known.error();
}

// Pacemaker would fence it at its next start.
Status remove_from_stored_cib(const std::string& node) {
    const Outcome done = run_one({change::removal_from_stored_cib(node)}, kToolLimit);
    return done.status == 0 ? Status(Done{}) : Error{"cibadmin: " + done.complaint()};
}

}  // namespace

Result<std::string> stored_cib() { return read_file(std::string(kCibFolder) + "/cib.xml", kCibMax); }

Result<std::string> live_cib(std::chrono::seconds limit) {
    constexpr int kNotPrivileged = 4;  // as the exit status of Pacemaker's tools
    const group* const clients = getgrnam("haclient");
    if (geteuid() != 0 && (clients == nullptr || (getegid() != clients->gr_gid && group_member(clients->gr_gid) == 0)))
        return Error{"this user is not in the group haclient"};
    const Outcome done = run_one({{"/usr/sbin/cibadmin", "--query"}}, limit);
    if (done.status != 0 && done.status != kNotPrivileged) return std::string();
    for (const char* part : {" epoch=", "<crm_config", "<nodes", "<resources", "<status"})
        if (done.output.find(part) == std::string::npos) return Error{"its ACLs do not let this user read the whole CIB"};
    return done.output.substr(0, done.output.find("<status"));
}

void look(change::Seen& seen) {
    seen.pacemaker = unit_state(kPacemakerUnit);
    look_at_sbd(seen);
    look_at_cib(seen);
}

void look_at_cib(change::Seen& seen, const Result<std::string>& cib) {
    seen.edits_cib = seen.pacemaker_tools = access("/usr/sbin/crm_mon", X_OK) == 0;
    seen.has_cib = static_cast<bool>(cib);
    if (!cib) return;
    for (const char* kind : {"primitive", "bundle"})
        for (const std::string_view tag : tags(*cib, kind)) seen.resources.push_back(attribute(tag, "id"));
    for (const std::string_view tag : tags(*cib, "primitive"))
        if (attribute(tag, "type") == "remote" && attribute(tag, "provider") == "pacemaker")
            seen.remote_nodes.push_back(attribute(tag, "id"));
    for (const std::string_view tag : tags(*cib, "nvpair"))
        if (attribute(tag, "name") == "remote-node") seen.remote_nodes.push_back(attribute(tag, "value"));
    for (const std::string_view tag : tags(*cib, "node"))
        if (const auto id = std::strtoul(attribute(tag, "id").c_str(), nullptr, 10); id != 0)
            seen.cib_nodes[static_cast<NodeId>(id)] = attribute(tag, "uname");
}

void look_at_former_remotes(change::Seen& seen) {
    const Result<std::string> xml = tool(
        {"cibadmin", "--query", "--xpath=//node_state[@remote_node='true']|//nodes/node[@type='remote']"}, kBriefLimit);
    for (const char* kind : {"node_state", "node"})
        for (const std::string_view tag : xml ? tags(*xml, kind) : std::vector<std::string_view>())
            seen.remote_nodes.push_back(attribute(tag, "id"));
}

Result<Words> active() {
    const Result<std::string> xml = status();
    return xml ? Result<Words>(active_in(*xml)) : xml.error();
}

// In two calls, as Pacemaker 3.0 leaves the outcome out of the XML of a simulation with --node-down.
Result<Words> stranded(const Words& nodes, bool return_soon, Words& going_on) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{"no temporary folder can be made"};
    const std::string outcome = scratch.path() + "/cib.xml";
    Words words{"crm_simulate", "--live-check", "--simulate", "--output-as=xml", "--save-output=" + outcome};
    for (const std::string& node : nodes) words.push_back("--node-down=" + node);
    const Result<std::string> before = tool(words);
    const Result<std::string> after = before ? tool({"crm_simulate", "--xml-file=" + outcome, "--output-as=xml"}) : before;
    if (!after) return after.error();
    const Words now = active_in(before->substr(0, before->find("</cluster_status>")), return_soon),
                then = active_in(*after);
    for (const std::string& name : then)
        if (std::ranges::count(going_on, name) < std::ranges::count(now, name)) going_on.push_back(name);
    Words out = lost(now, then, false);
    // A clone's copy that is not managed would go on, on a machine that nobody fences any more.
    const std::string_view present = std::string_view(*before).substr(0, before->find("</cluster_status>"));
    for (const std::string& name : return_soon ? Words() : lost(active_on(present, nodes, false), out, false))
        out.push_back(name);
    return out;
}

// A simulation lets every fencing succeed.
std::string obstacle_to_stop(const Words& nodes, bool all) {
    const Result<std::string> xml = status();
    if (!xml) return "";
    for (const std::string& name : status_in(*xml).unclean)
        if (all || std::ranges::count(nodes, name) == 0) return all ? "" : change::about_unclean(name);
    const Result<Words> left = left_by_shutdown(nodes);
    if (!left || left->empty()) return "";
    return "Pacemaker cannot shut down on " + change::joined(nodes) + ", as it cannot stop " + change::joined(*left) +
           "; a resource that depends on that is not managed, or has failed to stop; see crm_mon -1";
}

bool may_end_dlm(NodeId node) {
    const Result<std::string> xml = tool({"crm_mon", "--output-as=xml"}, kBriefLimit);
    if (!xml) return true;
    bool manages = false;
    for (const std::string_view tag : tags(*xml, "resource")) {
        if (attribute(tag, "active") != "true" || of_its_node(*xml, tag, "id") != std::to_string(node)) continue;
        const bool managed = attribute(tag, "managed") == "true";
        if (!managed && attribute(tag, "resource_agent").ends_with(":controld")) return false;
        manages = manages || managed;
    }
    return manages;
}

// In one update, and in the status, which ends with the cluster. If that fails the nodes still stop in order.
void stand_by(const Words& ids) {
    std::string xml = "<status>";
    for (const std::string& word : ids) {
        const std::string id = std::to_string(std::strtoul(word.c_str(), nullptr, 10));
        for (const char* part :
             {"<node_state id='", "'><transient_attributes id='", "'><instance_attributes id='motetctl-stop-",
              "' score='INFINITY'><nvpair name='standby' value='on' id='motetctl-standby-"})
            xml.append(part).append(id);
        xml += "'/></instance_attributes></transient_attributes></node_state>";
    }
    (void)tool({"cibadmin", "--modify", "--scope=status", "--xml-text=" + xml + "</status>"}, kBriefLimit);
}

// Pacemaker stops no clone that has a copy on an unclean node, and would wait for the fencing until systemd kills it.
Status await_stops(const Words& ids) {
    constexpr const char* kWayBack = ". To call the stop off, run motetctl cluster start";
    Words before;
    for (auto began = std::chrono::steady_clock::now(), moved = began;; std::this_thread::sleep_for(1s)) {
        const Result<std::string> xml = status();
        if (!xml) return Done{};
        const change::Managed now = status_in(*xml);
        Words nodes, failed;
        for (const auto& [id, name] : now.online)
            if (std::ranges::count(ids, std::to_string(id)) != 0 && now.standby.contains(id)) nodes.push_back(name);
        bool busy = false;
        for (const std::string_view tag : tags(*xml, "resource")) {
            const auto is = [&](const char* state) { return attribute(tag, state) == "true"; };
            busy = busy || !attribute(tag, "pending").empty();
            if (is("active") && is("failed") && is("blocked")) failed.push_back(attribute(tag, "id"));
        }
        const Words left = active_on(*xml, nodes, true);
        const auto time = std::chrono::steady_clock::now();
        if (std::exchange(before, left) != left || busy) moved = time;
        // With record-pending off, a long stop does not show in the status.
        if (time - moved >= kReturnLimit && now.unclean.empty() &&
            observe(kBriefLimit, Depth::thorough).activity == change::Managed::Activity::working)
            moved = time;
        if (!left.empty() && time - moved < kReturnLimit && time - began < kIdleLimit) continue;
        if (!failed.empty())
            return Error{"these resources have failed, and may still run: " + change::joined(failed) +
                         "; stop them by hand, and run crm_resource --cleanup" + kWayBack};
        if (left.empty()) return Done{};
        return Error{"these resources still run: " + change::joined(lost(left, {}, false)) + ". " +
                     (now.unclean.empty()
                          ? "Pacemaker does not stop them; see crm_mon -1, or stop them by hand and give --drop-resources"
                          : change::about_unclean(*now.unclean.begin())) +
                     kWayBack};
    }
}

void end_standby() {
    (void)tool(
        {"cibadmin", "--delete-all", "--force", "--xpath=//status//instance_attributes[starts-with(@id,'motetctl-stop-')]"},
        kBriefLimit);
}

Status settle(bool idle, const Words& resources) {
    for (const auto until = std::chrono::steady_clock::now() + kOnlineLimit; !is_online();
         std::this_thread::sleep_for(500ms))
        if (std::chrono::steady_clock::now() > until) return Error{"Pacemaker is not online; see crm_mon -1"};
    if (!idle) return Done{};
    // That tool would also wait for a loop, and for actions that can never run. The command judges those.
    for (const auto until = std::chrono::steady_clock::now() + kIdleLimit;;) {
        const auto waited = tool({"crm_resource", "--wait", "--timeout=" + std::to_string(kBriefLimit.count()) + "s"});
        if (waited || observe(kBriefLimit, Depth::thorough).activity != change::Managed::Activity::working) break;
        if (std::chrono::steady_clock::now() > until) return waited.error();
    }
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

Result<Words> forget(const Words& nodes, bool stopped) {
    for (const std::string& node : stopped ? nodes : Words())
        if (const Status done = remove_from_stored_cib(node); !done) return done.error();
    if (stopped) return Words();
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
