#include "tools/motetctl/remote/pacemaker.h"

#include <grp.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <thread>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/soundness.h"
#include "tools/motetctl/files.h"
#include "tools/motetctl/remote/pacemaker_status.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/units.h"

namespace motet::ctl::pacemaker {
namespace {

using namespace std::chrono_literals;
using change::Words;

constexpr std::chrono::seconds kOnlineLimit = 180s, kIdleLimit = 1800s, kReturnLimit = 60s, kBriefLimit = 10s;
constexpr int kRemovalsMax = 300;
constexpr unsigned kUsualWatchdog = 5;  // seconds
constexpr std::size_t kCibMax = std::size_t{32} << 20;
const std::string kCibFile = std::string(kCibFolder) + "/cib.xml";

Result<ClusterStatus> status() { return read_output(read_status, {"crm_mon", "--output-as=xml"}); }

// A name for each instance that runs, and another for each that is promoted.
Words active_in(const ClusterStatus& now, bool managed_only = false) {
    Words out;
    for (const auto& [name, nodes] : status_in(now, managed_only).instances) out.insert(out.end(), nodes.size(), name);
    return out;
}

// Those that `after` lacks altogether.
Words lost(const Words& before, const Words& after) {
    Words out;
    for (const std::string& name : before)
        if (std::ranges::count(after, name) == 0 && std::ranges::count(out, name) == 0) out.push_back(name);
    return out;
}

Words moves_between(const change::Managed& before, const change::Managed& after) {
    Words moves;
    for (const auto& [name, nodes] : after.instances)
        for (const NodeId node : nodes)
            if (name != change::kServingResource && before.instances.contains(name) && after.online.contains(node) &&
                !std::ranges::contains(before.instances.at(name), node))
                moves.push_back(formatted("{} moves to {}", name, after.online.at(node)));
    return moves;
}

ClusterStatus::Node node_in(const ClusterStatus& now, const std::string& name) {
    const auto found = std::ranges::find(now.nodes, name, &ClusterStatus::Node::name);
    return found == now.nodes.end() ? ClusterStatus::Node() : *found;
}

Words active_on(const ClusterStatus& now, const Words& nodes, bool managed) {
    Words out;
    for (const ClusterStatus::Resource& one : now.resources)
        if (one.active && one.managed == managed && (managed || !one.agent.starts_with("stonith:")) &&
            std::ranges::count(nodes, one.node_name) != 0)
            out.push_back(one.id);
    return out;
}

// What a call of crm_simulate has saved.
Result<ClusterStatus> status_of_file(const std::string& cib) {
    return read_output(read_status, {"crm_simulate", "--xml-file=" + cib, "--output-as=xml"});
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
                      "--name=shutdown", formatted("--update={}", std::time(nullptr))}},
                    kToolLimit)
                .status != 0)
            return Error{"the copy of the CIB cannot be changed"};
    Words left;
    for (int transition = 0; transition < kTransitionsMax && (transition == 0 || !left.empty()); ++transition) {
        const auto done = tool({"crm_simulate", "--xml-file=" + copy, "--simulate", "--quiet", "--save-output=" + copy});
        const Result<ClusterStatus> then = done ? status_of_file(copy) : done.error();
        if (!then) return then.error();
        left = active_on(*then, nodes, true);
    }
    return left;
}

bool is_online() {
    const Result<std::string> name = tool({"crm_node", "--name"});
    const Result<ClusterStatus> now = name ? status() : name.error();
    if (!now) return false;
    const ClusterStatus::Node own = node_in(*now, name->substr(0, name->find('\n')));
    return own.online && !own.pending && !now->coordinator.value_or("").empty();
}

// By the controller's own list, "ID NAME STATE" a line. The answer also shows that it has read what it was sent before.
Result<bool> controller_knows(const std::string& node) {
    const Result<std::string> list = tool({"crm_node", "--list"});
    return list ? Result<bool>(list->find(formatted(" {} ", node)) != std::string::npos) : list.error();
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
    return known ? Error{formatted("Pacemaker still lists {}; see crm_node --list", node)} : known.error();
}

// Pacemaker would fence it at its next start.
Status remove_from_stored_cib(const std::string& node) {
    const Outcome done = run_one({change::removal_from_stored_cib(node)}, kToolLimit);
    return done.status == 0 ? Status(Done{}) : Error{"cibadmin: " + done.complaint()};
}

// As systemd reads the file: the last line counts, and quotes are optional.
std::string sbd_setting(const std::string& name) {
    std::string value;
    for (const char* path : {"/etc/default/sbd", "/etc/sysconfig/sbd"}) {
        const Result<std::string> text = read_file(path);
        for (std::string& line : lines_of(text ? *text : "")) {
            std::erase_if(line, [](char c) { return std::string_view(" \t\r\"'").find(c) != std::string_view::npos; });
            if (line.starts_with(name + "=")) value = line.substr(name.size() + 1);
        }
    }
    return value;
}

void look_at_sbd(change::Seen& seen) {
    seen.sbd = unit_state("sbd");
    if (!(seen.sbd.active || seen.sbd.enabled) || sbd_setting("SBD_DEVICE").find('/') != std::string::npos) return;
    seen.diskless_sbd = seen.sbd.active;
    seen.watchdog_s = seconds_in(sbd_setting("SBD_WATCHDOG_TIMEOUT"));
    if (seen.watchdog_s == 0) seen.watchdog_s = kUsualWatchdog;
}

Result<Cib> live_cib(std::chrono::seconds limit) {
    constexpr int kNotPrivileged = 4;  // as the exit status of Pacemaker's tools
    const group* const clients = getgrnam("haclient");
    if (geteuid() != 0 && (clients == nullptr || (getegid() != clients->gr_gid && group_member(clients->gr_gid) == 0)))
        return Error{"this user is not in the group haclient"};
    const Outcome done = run_one({{"/usr/sbin/cibadmin", "--query"}}, limit);
    if (done.status != 0 && done.status != kNotPrivileged) return Cib();
    Result<Cib> cib = read_cib(done.output);
    if (!cib && done.status == 0) return Error{"its CIB cannot be read: " + cib.error().text};
    return cib && cib->complete && cib->has_status ? cib : Error{"its ACLs do not let this user read the whole CIB"};
}

}  // namespace

Result<Cib> current_cib(const change::Seen& seen, std::chrono::seconds limit) {
    const Result<std::string> text = read_state_file(kCibFile, kCibMax);
    Result<Cib> cib = text ? read_cib(*text) : text.error();
    return (!cib || !cib->complete) && seen.pacemaker_tools && seen.pacemaker.active ? live_cib(limit) : cib;
}

void look(change::Seen& seen) {
    seen.pacemaker = unit_state(kPacemakerUnit);
    seen.pacemaker_tools = access("/usr/sbin/crm_mon", X_OK) == 0;
    look_at_sbd(seen);
    look_at_cib(seen, current_cib(seen, kBriefLimit));
}

void look_at_cib(change::Seen& seen, const Result<Cib>& cib) {
    const bool known = cib && cib->complete;
    seen.has_cib = known || access(kCibFile.c_str(), R_OK) == 0;
    // Pacemaker goes back to an earlier copy of a damaged file, so the machine may well have resources.
    if (!known && seen.has_cib) seen.resources = {formatted("unknown, as {} is damaged", kCibFile)};
    if (!known) return;
    for (const Cib::Primitive& one : cib->primitives) {
        seen.resources.push_back(one.id);
        if (one.type == "remote" && one.provider == "pacemaker") seen.remote_nodes.push_back(one.id);
        for (const auto& [name, value] : one.attributes)
            if (name == "remote-node") seen.remote_nodes.push_back(value);
    }
    seen.resources.insert(seen.resources.end(), cib->bundles.begin(), cib->bundles.end());
    for (const Cib::Node& node : cib->nodes)
        if (const NodeId id = member_id(node.id); id != 0) seen.cib_nodes[id] = node.name;
}

void look_at_former_remotes(change::Seen& seen) {
    constexpr const char* kRemotes = "--xpath=//node_state[@remote_node='true']|//nodes/node[@type='remote']";
    if (const Result<Words> ids = read_output(read_matches, {"cibadmin", "--query", kRemotes}, kBriefLimit))
        seen.remote_nodes.insert(seen.remote_nodes.end(), ids->begin(), ids->end());
}

// In two calls, as Pacemaker 3.0 leaves the outcome out of the XML of a simulation with --node-down.
Result<Words> stranded(const Words& nodes, bool return_soon, Words& going_on, Words& moves) {
    const Scratch scratch;
    if (scratch.path().empty()) return Error{"no temporary folder can be made"};
    const std::string outcome = scratch.path() + "/cib.xml";
    Words words{"crm_simulate", "--live-check", "--simulate", "--output-as=xml", "--save-output=" + outcome};
    for (const std::string& node : nodes) words.push_back("--node-down=" + node);
    const Result<ClusterStatus> before = read_output(read_status, words), after = before ? status_of_file(outcome) : before;
    if (!after) return after.error();
    const Words now = active_in(*before, return_soon), then = active_in(*after);
    for (const std::string& name : then)
        if (std::ranges::count(going_on, name) < std::ranges::count(now, name)) going_on.push_back(name);
    moves = moves_between(status_in(*before), status_in(*after));
    Words out = lost(now, then);
    // A clone's copy that is not managed would go on, on a machine that nobody fences any more.
    for (const std::string& name : return_soon ? Words() : lost(active_on(*before, nodes, false), out)) out.push_back(name);
    return out;
}

// A simulation lets every fencing succeed.
std::string obstacle_to_stop(const Words& nodes, bool all) {
    const Result<ClusterStatus> now = status();
    if (!now) return "";
    for (const std::string& name : status_in(*now).unclean)
        if (all || std::ranges::count(nodes, name) == 0) return all ? "" : change::about_unclean(name);
    const Result<Words> left = left_by_shutdown(nodes);
    if (!left || left->empty()) return "";
    return formatted(
        "Pacemaker cannot shut down on {}, as it cannot stop {}; a resource that depends on that is not managed, or has "
        "failed to stop; see crm_mon -1",
        joined(nodes), joined(*left));
}

bool may_end_dlm(NodeId node) {
    const Result<std::string> xml = tool({"crm_mon", "--output-as=xml"}, kBriefLimit);
    if (!xml) return true;
    const Result<ClusterStatus> now = read_status(*xml);
    if (!now) return false;
    bool manages = false;
    for (const ClusterStatus::Resource& one : now->resources) {
        if (!one.active || one.node_id != std::to_string(node)) continue;
        if (!one.managed && one.agent.ends_with(":controld")) return false;
        manages = manages || one.managed;
    }
    return manages;
}

// In one update, and in the status, which ends with the cluster. If that fails the nodes still stop in order.
void stand_by(const Words& ids) {
    std::string xml = "<status>";
    for (const std::string& word : ids) {
        const std::string id = std::to_string(std::strtoul(word.c_str(), nullptr, 10));
        xml += formatted(
            "<node_state id='{0}'><transient_attributes id='{0}'>"
            "<instance_attributes id='motetctl-stop-{0}' score='INFINITY'>"
            "<nvpair name='standby' value='on' id='motetctl-standby-{0}'/>"
            "</instance_attributes></transient_attributes></node_state>",
            id);
    }
    (void)tool({"cibadmin", "--modify", "--scope=status", formatted("--xml-text={}</status>", xml)}, kBriefLimit);
}

// Pacemaker stops no clone that has a copy on an unclean node, and would wait for the fencing until systemd kills it.
Status await_stops(const Words& ids) {
    constexpr const char* kWayBack = ". To call the stop off, run motetctl cluster start";
    Words before;
    for (auto began = std::chrono::steady_clock::now(), moved = began;; std::this_thread::sleep_for(1s)) {
        const Result<ClusterStatus> whole = status();
        if (!whole) return Done{};
        const change::Managed now = status_in(*whole);
        Words nodes, failed;
        for (const auto& [id, name] : now.online)
            if (std::ranges::count(ids, std::to_string(id)) != 0 && now.standby.contains(id)) nodes.push_back(name);
        bool busy = false;
        for (const ClusterStatus::Resource& one : whole->resources) {
            busy = busy || one.pending;
            if (one.active && one.failed && one.blocked) failed.push_back(one.id);
        }
        const Words left = active_on(*whole, nodes, true);
        const auto time = std::chrono::steady_clock::now();
        if (std::exchange(before, left) != left || busy) moved = time;
        // With record-pending off, a long stop does not show in the status.
        if (time - moved >= kReturnLimit && now.unclean.empty() &&
            observe(kBriefLimit, Depth::thorough).activity == change::Managed::Activity::working)
            moved = time;
        if (!left.empty() && time - moved < kReturnLimit && time - began < kIdleLimit) continue;
        if (!failed.empty())
            return Error{formatted(
                "these resources have failed, and may still run: {}; stop them by hand, and run crm_resource --cleanup{}",
                joined(failed), kWayBack)};
        if (left.empty()) return Done{};
        return Error{
            formatted("these resources still run: {}. {}{}", joined(lost(left, {})),
                      now.unclean.empty()
                          ? "Pacemaker does not stop them; see crm_mon -1, or stop them by hand and give --drop-resources"
                          : change::about_unclean(*now.unclean.begin()),
                      kWayBack)};
    }
}

Status hand_over(NodeId node) {
    const Result<ClusterStatus> before = status();
    if (!before) return before.error();
    stand_by({std::to_string(node)});
    Status good = await_stops({std::to_string(node)});
    if (good) good = settle(true);
    const Result<ClusterStatus> after = good ? status() : good.error();
    Words gone = after ? lost(active_in(*before, true), active_in(*after)) : Words();
    std::erase(gone, change::kServingResource);
    if (after && gone.empty()) return Done{};
    end_standby();
    return after ? Error{formatted("no other node has started {}, so this one stays; see crm_mon -1 -r", joined(gone))}
                 : after.error();
}

void end_standby() {
    (void)tool(
        {"cibadmin", "--delete-all", "--force", "--xpath=//status//instance_attributes[starts-with(@id,'motetctl-stop-')]"},
        kBriefLimit);
}

Status settle(bool idle) {
    for (const auto until = std::chrono::steady_clock::now() + kOnlineLimit; !is_online();
         std::this_thread::sleep_for(500ms))
        if (std::chrono::steady_clock::now() > until) return Error{"Pacemaker is not online; see crm_mon -1"};
    if (!idle) return Done{};
    // crm_resource --wait only passes the time. It also waits for a loop and for actions that can never run, which the
    // command judges. And in Pacemaker 2.1.5 it ends as soon as the last action has begun.
    for (const auto until = std::chrono::steady_clock::now() + kIdleLimit;;) {
        (void)tool({"crm_resource", "--wait", formatted("--timeout={}s", kBriefLimit.count())});
        if (observe(kBriefLimit, Depth::thorough).activity != change::Managed::Activity::working) return Done{};
        if (std::chrono::steady_clock::now() > until) return Error{"Pacemaker does not come to rest; see crm_mon -1"};
    }
}

Result<Words> forget(const Words& nodes, bool stopped) {
    for (const std::string& node : stopped ? nodes : Words())
        if (const Status done = remove_from_stored_cib(node); !done) return done.error();
    if (stopped) return Words();
    const Result<ClusterStatus> now = status();
    if (!now) return now.error();
    Words kept;
    for (const std::string& node : nodes) {
        if (const ClusterStatus::Node known = node_in(*now, node); known.unclean || known.online)
            kept.push_back(node);
        else if (const Status done = remove_node(node); !done)
            return done.error();
    }
    return kept;
}

}  // namespace motet::ctl::pacemaker
