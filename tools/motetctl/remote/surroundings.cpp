#include "tools/motetctl/remote/surroundings.h"

#include <unistd.h>

#include <algorithm>
#include <thread>

#include "libs/base/text.h"
#include "libs/config/changes.h"
#include "libs/health/health.h"
#include "tools/motetctl/change/soundness.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/fencing.h"
#include "tools/motetctl/remote/pacemaker.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/simulation.h"
#include "tools/motetctl/remote/units.h"
#include "tools/motetctl/request.h"

namespace motet::ctl {
namespace {

constexpr std::chrono::seconds kHealthLimit{2}, kExamineLimit{20};  // for each other program
// A command that is too hasty fails, so it gives Pacemaker more time than Health does.
constexpr std::chrono::seconds kStartTime{40}, kHealthStartTime{30}, kUsualDeadtime{20};
constexpr std::chrono::milliseconds kPublishTime{1200};  // of a status page
using Texts = std::map<std::string, std::string>;

// A line or a word that is not known here is left out. "HB interval" comes twice; the second is derived.
Texts device_settings(std::chrono::seconds limit) {
    const Outcome status = run_one({{"/usr/sbin/corosync-qdevice-tool", "-s", "-v"}}, limit);
    namespace tool = fixed::qdevice;
    Texts out;
    for (const std::string& line : lines_of(status.output)) {
        const std::string label = line.substr(0, line.find(':')), value = line.substr(line.rfind('\t') + 1);
        if (label == tool::kHost) {
            out["net.host"] = value.substr(0, value.rfind(':'));
            out["net.port"] = value.substr(value.rfind(':') + 1);
        }
        const auto* const key = std::ranges::find(tool::kKeys, label, &tool::Meaning::printed);
        if (key == tool::kKeys.end()) continue;
        for (const tool::Meaning& word : tool::kValues)
            if (word.printed == value) out.emplace(key->configured, word.configured);
        if (value.ends_with("ms")) out.emplace(key->configured, value.substr(0, value.size() - 2));
        if (value.starts_with(tool::kPreferredNode)) out.emplace(key->configured, value.substr(value.rfind(' ') + 1));
    }
    return out;
}

// So long a Pacemaker that starts waits for a coordinator, before it calls an election.
std::chrono::seconds deadtime_in(const pacemaker::Cib& cib) {
    if (!cib.options.contains("dc-deadtime")) return kUsualDeadtime;
    return std::chrono::seconds(pacemaker::seconds_in(cib.options.lower_bound("dc-deadtime")->second));
}

// Pacemaker's controllers meet in this group, so each ordinary start and election follows a change of it.
bool controllers_changed_within(const Invocation& invocation, std::chrono::milliseconds time) {
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    if (const auto group = status ? health::controllers_in(*status) : std::nullopt)
        return group->changed_ms_ago < time.count();
    return active_for(kPacemakerUnit) < time;
}

std::chrono::seconds limit_at(pacemaker::Depth depth) {
    return depth == pacemaker::Depth::glance ? kHealthLimit : kExamineLimit;
}

void observe_pacemaker(const pacemaker::Cib& cib, const Invocation& invocation, change::Seen& seen,
                       const change::Words& nodes, pacemaker::Depth depth) {
    const std::chrono::seconds limit = limit_at(depth);
    const auto is_known = [&](const std::string& name) {
        return std::ranges::any_of(seen.cib_nodes, [&](const auto& one) { return one.second == name; });
    };
    if (!std::ranges::all_of(nodes, is_known)) pacemaker::look_at_former_remotes(seen);
    const auto observe = [&] {
        change::Managed managed = pacemaker::observe(limit, depth);
        managed.starting = controllers_changed_within(
            invocation, deadtime_in(cib) + (depth == pacemaker::Depth::glance ? kHealthStartTime : kStartTime));
        managed.maintenance = pacemaker::is_true(cib.options, "maintenance-mode");
        managed.fencing_off = pacemaker::is_fencing_off(cib);
        pacemaker::find_given_up(managed, limit);
        for (const NodeId id : pacemaker::configured_standby(cib))
            if (!managed.online.contains(id)) managed.standby.insert(id);
        return managed;
    };
    if (seen.managed.emplace(observe()).starting || change::stalls_of(seen).empty()) return;
    // The change may be too new to show, and a busy machine may have made a tool late.
    std::this_thread::sleep_for(kPublishTime);
    seen.managed = observe();
}

void examine_with(const Result<pacemaker::Cib>& read, const Invocation& invocation, change::Seen& seen,
                  const change::Words& nodes, pacemaker::Depth depth) {
    const std::chrono::seconds limit = limit_at(depth);
    if (change::has_arbiter(seen.loaded)) seen.device = device_settings(limit);
    if (!read && !seen.has_cib) return;
    const pacemaker::Cib cib = read ? *read : pacemaker::Cib();
    if (seen.pacemaker.active && seen.pacemaker_tools) observe_pacemaker(cib, invocation, seen, nodes, depth);
    if (!seen.has_cib) return;
    const change::Managed managed = seen.managed.value_or(change::Managed());
    pacemaker::Unfit unfit{managed.failed_devices, managed.online.contains(seen.id) ? managed.online.at(seen.id) : "", {}};
    if (pacemaker::needs_devices(cib))
        unfit.tied = pacemaker::devices_tied_to(seen.id, cib, managed, seen.loaded.nodes().size(), limit);
    seen.fencers = pacemaker::fencers_of(nodes, cib, unfit, limit);
}

}  // namespace

NodeIds ring_in(const Answer& status) {
    NodeIds ring;
    for (const Json& member : list_of(section(status, "membership"), "members"))
        if (text_of(member, "state") == "joined") ring.insert(static_cast<NodeId>(number_of(member, "id")));
    return ring;
}

NodeIds nodes_with_pacemaker(const Answer& status) {
    NodeIds nodes;
    for (const status::Cpg::Member& member : health::controllers_in(status).value_or(status::Cpg::Group()).members)
        nodes.insert(member.node);
    return nodes;
}

void examine(const Invocation& invocation, change::Seen& seen, const change::Words& nodes, pacemaker::Depth depth) {
    examine_with(pacemaker::current_cib(seen, kExamineLimit), invocation, seen, nodes, depth);
}

// The other programs of a machine use the node in the usual directory. One that hangs would hold their answers up.
Section own_flaws(const Invocation& invocation, const Answer& status) {
    if (invocation.runtime_dir != MOTET_RUNDIR || health::diagnose(status).health == health::Health::critical) return {};
    Result<Answer> answer = ask(invocation.runtime_dir, "configuration", invocation.limit_ms);
    const auto snapshot = answer ? config::Snapshot::decode(as_bytes((*answer)["snapshot"].body)) : answer.error();
    if (!snapshot) return {};
    change::Seen seen;
    seen.running = seen.quorate = true;  // or its health would be critical
    seen.id = static_cast<NodeId>(number_of(section(status, "supervisor"), "node"));
    seen.loaded = change::Settings::of(config::as_written(*snapshot));
    seen.ring = ring_in(status);
    const NodeIds controllers = nodes_with_pacemaker(status);
    seen.pacemaker.active = controllers.contains(seen.id);
    const bool installed = seen.pacemaker_tools = access("/usr/sbin/crm_mon", X_OK) == 0;
    if (installed && !seen.pacemaker.active) seen.pacemaker = unit_state(kPacemakerUnit);
    const Result<pacemaker::Cib> cib = pacemaker::current_cib(seen, kHealthLimit);
    pacemaker::look_at_cib(seen, cib);
    examine_with(cib, invocation, seen,
                 seen.cib_nodes.contains(seen.id) ? change::Words{seen.cib_nodes.at(seen.id)} : change::Words(),
                 pacemaker::Depth::glance);
    Troubles troubles;
    for (const change::Flaw& flaw : change::flaws_of(seen, {&seen})) troubles.push_back({flaw.name, flaw.text});
    // Without its configuration, Pacemaker's status can be misread.
    if (!cib || !cib->complete)
        std::erase_if(troubles,
                      [](const Trouble& one) { return one.name == "node-unclean" || one.name == "pacemaker-offline"; });
    status::Findings::Unseen unseen;
    const std::string why =
        !seen.pacemaker.active ? "it does not run here"
        : !installed           ? "its tools are not installed"
        : !cib                 ? cib.error().text
        : !cib->complete || !seen.managed || seen.managed->activity <= change::Managed::Activity::electing
            ? "it is not ready"
            : "";
    const bool stalled = std::ranges::any_of(troubles, [](const Trouble& one) { return one.name == "pacemaker-stalled"; });
    if (!why.empty() && !stalled && (installed || !controllers.empty())) unseen.pacemaker = "Pacemaker, as " + why;
    if (change::has_arbiter(seen.loaded) && seen.device.empty())
        unseen.device = "the settings of the quorum device, as corosync-qdevice-tool gets no answer";
    return {status::to_json(status::Findings{{troubles}, unseen}), 0};
}

}  // namespace motet::ctl
