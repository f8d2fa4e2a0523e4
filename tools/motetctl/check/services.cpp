// The part of each row that is Pacemaker's.
#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/check/rows.h"

namespace motet::check {
namespace {

using change::Managed;
using Fate = Service::Fate;
using Fencing = Row::Fencing;

Pacemaker::Device state_of(const std::string& device, const Pacemaker& pacemaker, const Managed& then) {
    Pacemaker::Device own = pacemaker.devices.contains(device) ? pacemaker.devices.at(device) : Pacemaker::Device();
    if (own.works == Known::no) return own;
    if (pacemaker.now.failed_devices.contains(device))
        return {Known::no, "has failed on every node. Mend it, and run `crm_resource --cleanup`."};
    if (then.devices.contains(device)) return own;
    return {Known::no,
            "would be known to no node that is left. See its constraints, also expired ones, and `stonith_admin "
            "--list-registered` there."};
}

// Pacemaker can ask a device only from the node on which one asks. It has seen it answer another node only if it runs
// there.
bool has_answered_another(NodeId lost, const Pacemaker::Target& target, const Site& site, const Pacemaker& pacemaker,
                          const Managed& then) {
    const auto serves_others = [&](const std::string& device) {
        const auto on = pacemaker.now.devices.find(device);
        const bool runs_elsewhere = on != pacemaker.now.devices.end() && on->second != NodeIds{lost};
        return (runs_elsewhere || (lost != site.self && pacemaker.known_here.contains(device))) &&
               state_of(device, pacemaker, then).works == Known::yes;
    };
    return std::ranges::any_of(target.ways, [&](const Words& way) { return std::ranges::all_of(way, serves_others); });
}

Fencing fencing_of(NodeId node, Row& row, const Site& site, const Pacemaker& pacemaker, const Managed& then) {
    const Pacemaker::Target target = pacemaker.targets.contains(node) ? pacemaker.targets.at(node) : Pacemaker::Target();
    if (target.watchdog) return Fencing::watchdog;
    Known best = Known::no;
    std::string why =
        target.has_levels
            ? formatted("Each fencing level of {} has a device that cannot fence it. Mend the levels.", site.names({node}))
            : formatted("No device can fence {}. Add it to a fence device.", site.names({node}));
    for (const Words& way : target.ways) {
        const auto works = [&](const std::string& device) { return state_of(device, pacemaker, then).works; };
        const auto weakest = std::ranges::min_element(way, {}, works);
        if (weakest == way.end() || works(*weakest) < best) continue;
        best = works(*weakest);
        why = formatted("The fence device {} {}", *weakest, state_of(*weakest, pacemaker, then).why);
    }
    if (best != Known::yes) row.note(best == Known::no ? Verdict::attention : Verdict::unknown, why);
    if (best != Known::yes) return best == Known::no ? Fencing::fails : Fencing::unknown;
    if (row.kind == Row::Kind::node || row.worst == Verdict::accepted) {
        if (has_answered_another(node, target, site, pacemaker, then)) return Fencing::works;
        if (node != site.self) {
            row.note(
                Verdict::unknown,
                "Its fence device runs on no other node, and cannot be asked here. Run this on a node that may use it.");
            return Fencing::unknown;
        }
        row.note(Verdict::accepted,
                 "Its fence device has only been seen to answer this node. Run this on another node too.");
        return Fencing::works;
    }
    row.note(Verdict::unknown, formatted("Nothing is recovered unless the fence devices still answer without {}. With sbd "
                                         "they need not.",
                                         row.kind == Row::Kind::room ? "the power of that room" : "that line"));
    return Fencing::unknown;
}

void add_fencing(Row& row, const NodeIds& lost, const Site& site, const Pacemaker& pacemaker, const Managed& then) {
    if (row.quorum == Row::Quorum::lost) return;
    if (pacemaker.now.fencing_off) {
        row.fencing = Fencing::off;
        return row.note(Verdict::accepted,
                        "Fencing is switched off, so a node that only seems dead runs its services twice.");
    }
    // Pacemaker does not fence a node that it has seen stop.
    for (const NodeId node : lost)
        if (pacemaker.now.online.contains(node)) {
            const Fencing found = fencing_of(node, row, site, pacemaker, then);
            row.fencing =
                row.fencing == Fencing::fails || found == Fencing::fails ? Fencing::fails : std::max(row.fencing, found);
        }
}

// A simulation lets every fencing succeed.
Service fate_of(const std::string& name, const NodeIds& before, const Row& row, const NodeIds& lost, const Managed& then) {
    NodeIds after;
    if (then.instances.contains(name)) after.insert_range(then.instances.at(name));
    std::erase_if(after, [&](NodeId node) {
        return lost.contains(node) || (row.fencing == Fencing::fails && !before.contains(node));
    });
    NodeIds to = after;
    std::erase_if(to, [&](NodeId node) { return before.contains(node); });
    return {name,
            after.empty()     ? Fate::down
            : !to.empty()     ? Fate::moves
            : after == before ? Fate::stays
                              : Fate::shrinks,
            to};
}

std::vector<Service> services_of(const Row& row, const NodeIds& lost, const Managed& now, const Managed& then) {
    std::vector<Service> services;
    for (const auto& [name, nodes] : now.instances)
        if (name != change::kServingResource)
            services.push_back(fate_of(name, {nodes.begin(), nodes.end()}, row, lost, then));
    return services;
}

std::string why_down(const std::vector<Service>& services, const Site& site, const Managed& now, const NodeIds& lost) {
    NodeIds standby, offline;
    for (const NodeId node : site.without(lost)) {
        if (now.standby.contains(node)) standby.insert(node);
        if (!now.online.contains(node)) offline.insert(node);
    }
    const auto is_unmanaged = [&](const Service& one) {
        return one.fate == Fate::down && now.unmanaged.contains(one.name);
    };
    if (const auto found = std::ranges::find_if(services, is_unmanaged); found != services.end())
        return formatted("Pacemaker does not manage {}. End that when your work is done.", found->name);
    if (!offline.empty()) return formatted("Pacemaker is not online on {}. Start it there.", site.names(offline));
    if (!standby.empty()) return formatted("In standby: {}. End that when your work is done.", site.names(standby));
    return "No other node may take over. Look for bans and failures with `crm_mon -1 -L -f`, and for orders that form a "
           "loop.";
}

}  // namespace

void add_services(Row& row, const Site& site, const Pacemaker& pacemaker, const Result<Managed>& then) {
    const Managed& now = pacemaker.now;
    if (!row.lost) {
        row.fencing = row.quorum == Row::Quorum::lost ? Fencing::needless : Fencing::unknown;
        return;
    }
    const NodeIds lost = *row.lost;
    if (!pacemaker.unseen.empty() || (row.needs_scheduler() && !then)) {
        if (!row.needs_scheduler()) return void(row.services.emplace());
        row.fencing = Fencing::unknown;
        return row.note(Verdict::unknown,
                        formatted("Pacemaker cannot be asked: {}.", then ? pacemaker.unseen : then.error().text));
    }
    if (!row.needs_scheduler()) return void(row.services = services_of(row, lost, now, now));
    if (now.maintenance) {
        row.services = services_of(row, lost, now, *then);
        return row.note(Verdict::attention, "In maintenance mode nothing is recovered. End it when your work is done.");
    }
    add_fencing(row, lost, site, pacemaker, *then);
    const std::vector<Service>& services = row.services.emplace(services_of(row, lost, now, *then));
    if (std::ranges::contains(services, Fate::down, &Service::fate) && row.verdict != Verdict::attention &&
        row.quorum != Row::Quorum::lost && row.fencing != Fencing::fails)
        row.note(Verdict::attention, why_down(services, site, now, lost));
    const auto moved = std::ranges::find(services, Fate::moves, &Service::fate);
    if (row.kind != Row::Kind::line || moved == services.end()) return;
    const std::string resource =
        moved->name.substr(moved->name.starts_with(change::kPrimaryOf) ? change::kPrimaryOf.size() : 0);
    row.note(Verdict::attention, formatted("{} would lose, although it is healthy and serves. {}", site.names(lost),
                                           site.arbiter == quorum::Arbiter::witness && site.serving.empty()
                                               ? formatted("Run `motetctl witness follow {}`.", resource)
                                               : "Keep the services on the side that wins."));
}

}  // namespace motet::check
