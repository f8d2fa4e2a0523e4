#include "tools/motetctl/remote/surroundings.h"

#include <algorithm>
#include <sstream>
#include <thread>

#include "libs/config/changes.h"
#include "libs/health/health.h"
#include "tools/motetctl/change/soundness.h"
#include "tools/motetctl/fields.h"
#include "tools/motetctl/fixed_words.h"
#include "tools/motetctl/programs.h"
#include "tools/motetctl/remote/fencing.h"
#include "tools/motetctl/remote/pacemaker.h"
#include "tools/motetctl/remote/pacemaker_tools.h"
#include "tools/motetctl/remote/units.h"

namespace motet::ctl {
namespace {

constexpr std::chrono::seconds kHealthLimit{2}, kExamineLimit{20};  // for each other program
constexpr std::chrono::seconds kStartTime{40}, kUsualDeadtime{20};
constexpr std::chrono::milliseconds kPublishTime{1200};  // of a status page
using Texts = std::map<std::string, std::string>;

// A line or a word that is not known here is left out. "HB interval" comes twice; the second is derived.
Texts device_settings(std::chrono::seconds limit) {
    std::istringstream lines(run_one({{"/usr/sbin/corosync-qdevice-tool", "-s", "-v"}}, limit).output);
    namespace tool = fixed::qdevice;
    Texts out;
    for (std::string line; std::getline(lines, line);) {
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
std::chrono::seconds deadtime_in(std::string_view cib) {
    for (const std::string_view tag : pacemaker::tags(cib, "nvpair"))
        if (pacemaker::attribute(tag, "name") == "dc-deadtime")
            return std::chrono::seconds(pacemaker::seconds_in(pacemaker::attribute(tag, "value")));
    return kUsualDeadtime;
}

// Pacemaker's controllers meet in this group, so each ordinary start and election follows a change of it.
bool controllers_changed_within(const Invocation& invocation, std::chrono::milliseconds time) {
    const Result<Answer> status = ask(invocation.runtime_dir, "status", invocation.limit_ms);
    for (const Json& group : list_of(status ? section(*status, "cpg") : Json(), "groups"))
        if (const std::string name = text_of(group, "name"); name.substr(0, name.find_first_of("?\\")) == "crmd")
            return number_of(group, "changed_ms_ago") < time.count();
    return active_for(kPacemakerUnit) < time;
}

}  // namespace

NodeIds ring_in(const Answer& status) {
    NodeIds ring;
    for (const Json& member : list_of(section(status, "membership"), "members"))
        if (text_of(member, "state") == "joined") ring.insert(static_cast<NodeId>(number_of(member, "id")));
    return ring;
}

void examine(const Invocation& invocation, change::Seen& seen, const change::Words& nodes, pacemaker::Depth depth) {
    const std::chrono::seconds limit = depth == pacemaker::Depth::glance ? kHealthLimit : kExamineLimit;
    if (change::has_arbiter(seen.loaded)) seen.device = device_settings(limit);
    const Result<std::string> cib = pacemaker::stored_cib();
    if (!cib) return;
    seen.fencers = pacemaker::fencers_of(nodes, *cib, limit);
    if (!seen.pacemaker.active || !seen.pacemaker_tools) return;
    const auto is_known = [&](const std::string& name) {
        return std::ranges::any_of(seen.cib_nodes, [&](const auto& one) { return one.second == name; });
    };
    if (!std::ranges::all_of(nodes, is_known)) pacemaker::look_at_former_remotes(seen);
    const auto observe = [&] {
        change::Managed managed = pacemaker::observe(limit, depth);
        managed.starting = controllers_changed_within(invocation, deadtime_in(*cib) + kStartTime);
        for (const NodeId id : pacemaker::configured_standby(*cib))
            if (!managed.online.contains(id)) managed.standby.insert(id);
        return managed;
    };
    if (seen.managed.emplace(observe()).starting || change::stalls_of(seen).empty()) return;
    // The change may be too new to show, and a busy machine may have made a tool late.
    std::this_thread::sleep_for(kPublishTime);
    seen.managed = observe();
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
    pacemaker::look_at_cib(seen);
    seen.ring = ring_in(status);
    if (seen.has_cib) seen.pacemaker = unit_state(kPacemakerUnit);
    examine(invocation, seen,
            seen.cib_nodes.contains(seen.id) ? change::Words{seen.cib_nodes.at(seen.id)} : change::Words(),
            pacemaker::Depth::glance);
    Troubles troubles;
    for (const change::Flaw& flaw : change::flaws_of(seen, {&seen})) troubles.push_back({flaw.name, flaw.text});
    return {dumped(health::trouble_fields(troubles)), 0};
}

}  // namespace motet::ctl
