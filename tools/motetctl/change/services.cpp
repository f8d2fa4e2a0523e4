#include "tools/motetctl/change/services.h"

#include <algorithm>

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/device.h"

namespace motet::change {
namespace {

void append(std::vector<Step>& steps, const std::vector<Step>& more) {
    steps.insert(steps.end(), more.begin(), more.end());
}

// No engine stops before every Pacemaker has, or the last of those would lose quorum with resources still running.
std::vector<Step> stop_steps(const Survey& survey, const Request& request, const Indexes& machines) {
    const Indexes managed = survey.those(machines, [](const Machine& one) { return one.seen.pacemaker.active; });
    const Indexes running = survey.those(machines, [](const Machine& one) { return one.seen.running; });
    Words ids;
    for (const Index machine : managed) ids.push_back(std::to_string(survey[machine].seen.id));
    Step pacemaker =
        step_for(managed, act::StopPacemaker{ids, request.allows(Risk::drop_resources)},
                 "Stopping the resources and Pacemaker", formatted("Pacemaker is stopped: {}.", survey.names(managed)));
    pacemaker.shut_down = pacemaker_names(survey, managed);
    return {pacemaker,
            step_for(running, act::StopEngine{}, "Stopping Motet", formatted("Stopped: {}.", survey.names(running)))};
}

// No Pacemaker starts before all are in the ring, or it would fence those that it has not seen.
std::vector<Step> start_steps(const Survey& survey, const std::vector<Restarting>& nodes, bool all,
                              const Indexes& managed) {
    Step start{"Starting Motet"};
    Indexes started;
    for (const Restarting& node : nodes) {
        const Machine& one = survey[node.machine];
        const act::StartEngine action = engine_with_device(one, node.file);
        start.goal.watched.push_back(node.machine);
        start.goal.with.insert(node.id);
        if (!all && one.seen.running && (!action.with_device || one.seen.qdevice.active)) continue;
        start.orders.emplace_back(node.machine, action);
        started.push_back(node.machine);
    }
    const ctl::Rule rule = ctl::rule_of(nodes.at(0).file.snapshot());
    start.goal.quorate =
        rule.wait_for_all ? start.goal.with.size() == rule.nodes.size() : ctl::is_quorum(rule, start.goal.with, false);
    start.done = formatted("Started and in the ring: {}.", survey.names(started));
    std::vector<Step> steps{start};
    append(steps, pacemaker_steps(survey, managed, Boot::as_before));
    // Last, as they may need quorum, or pull Pacemaker in.
    const Indexes were_down = survey.those(
        start.goal.watched, [all](const Machine& one) { return all || !one.seen.running || !one.seen.unfinished.empty(); });
    steps.push_back(step_for(were_down, act::StartDependents{}, "Starting dependent units"));
    return steps;
}

Stage restart_of(const Survey& survey, const Restarting& node, const std::vector<Restarting>& nodes, const NodeIds& ring) {
    const Machine& one = survey[node.machine];
    const Indexes self{node.machine};
    Stage stage;
    // The votes were counted before the first restart, and another node may have failed since.
    Step others_stay{"Waiting for the other nodes"};
    if (node.member) others_stay.goal = {.watched = self, .with = ring, .device_votes = one.seen.device_votes};
    if (keeps_pacemaker(one) && one.seen.running) {
        stage.steps.push_back(others_stay);
        stage.steps.push_back({.doing = "Moving the resources off " + one.called(),
                               .orders = {{node.machine, act::StopPacemaker{}}},
                               .emptied = pacemaker_names(survey, self),
                               .returns = true});
        const auto other = std::ranges::find_if(nodes, [&](const Restarting& peer) {
            return peer.id != node.id && peer.member && survey[peer.machine].seen.pacemaker.active;
        });
        if (other != nodes.end())
            stage.steps.push_back(step_for({other->machine}, act::Settle{.idle = true}, "Waiting for the resources"));
    }
    stage.steps.push_back(others_stay);
    stage.steps.push_back(step_for(self, act::RestartEngine{}, "Restarting " + one.called()));
    Step back = step_for(self, engine_with_device(one, node.file), formatted("Waiting for {} to come back", one.called()));
    back.goal = {.watched = self, .with = ring, .quorate = survey.quorate(), .device_votes = one.seen.device_votes};
    back.goal.well = survey.quorate();
    stage.steps.push_back(back);
    if (keeps_pacemaker(one)) {
        stage.steps.push_back(step_for(self, act::StartPacemaker{}, "Starting Pacemaker on " + one.called()));
        stage.steps.push_back(step_for(self, act::Settle{.idle = true}, "Waiting for the resources"));
    }
    stage.steps.push_back(
        {.doing = "Looking at the cluster", .done = formatted("Restarted: {}.", one.called()), .judged = true});
    return stage;
}

Indexes machines_in(const std::vector<Restarting>& nodes) {
    Indexes all;
    for (const Restarting& node : nodes) all.push_back(node.machine);
    return all;
}

NodeIds members_in(const std::vector<Restarting>& nodes) {
    NodeIds ring;
    for (const Restarting& node : nodes)
        if (node.member) ring.insert(node.id);
    return ring;
}

bool refuse_blind(const Survey& survey, const Indexes& managed, Plan& plan) {
    const Indexes blind = survey.those(managed, [](const Machine& one) { return !one.seen.pacemaker_tools; });
    if (!blind.empty())
        plan.refusal =
            "Pacemaker's tools are needed to watch the resources; install pacemaker-cli-utils on " + survey.names(blind);
    return !blind.empty();
}

// The nodes that a command can start or stop; none if it is refused.
Indexes nodes_at_hand(const Survey& survey, bool whole_ring, Plan& plan) {
    plan.nodes = survey.machines_of(survey.settings());
    if (refuse_unreached(survey, {}, whole_ring, plan)) return {};
    Indexes present = survey.those(plan.nodes, &Machine::usable);
    if (present.empty()) plan.refusal = "no node of the cluster can be reached";
    return present;
}

}  // namespace

bool may_run_pacemaker(const Machine& one) {
    return one.seen.pacemaker.installed && (one.seen.pacemaker.enabled || one.seen.has_cib);
}

act::StartEngine engine_with_device(const Machine& one, const Settings& file) {
    return {.with_device = one.seen.qdevice.installed && !file.get("quorum.device.model").empty()};
}

std::vector<Restarting> nodes_of(const Survey& survey, const Indexes& machines) {
    std::vector<Restarting> out;
    for (const Index index : machines) {
        const Seen& seen = survey[index].seen;
        const Settings file = seen.disk.settings.value_or(Settings());
        out.push_back({index, seen.disk.self, seen.running ? seen.in_force : file, file, survey.is_member(index), true});
    }
    return out;
}

// A node that started with other files than the rest would stay outside. Behind NAT its list has another address.
bool refuse_other_files(const Survey& survey, const Indexes& starting, Plan& plan) {
    const Seen& reference = survey[survey.reference].seen;
    const Settings& ours = survey.settings();
    const Indexes odd = survey.those(starting, [&](const Machine& one) {
        const File& disk = one.seen.disk;
        if (!disk.settings || (disk.yaml && !disk.fault.empty()) || disk.key_fingerprint != survey.key()) return true;
        Settings own = *disk.settings;
        const bool current = own.version() == ours.version() && (!one.seen.running || agree(own, one.seen.loaded));
        for (const std::string& name : differing_keys(own, ours))
            if (current && name.ends_with("_addr") && own.keys.contains(name)) own.set(name, ours.get(name));
        return !agree(own, ours);
    });
    if (odd.empty()) return false;
    plan.refusal = formatted("the file or key on {} differs from the cluster's", survey.names(odd));
    const bool edited_here = std::ranges::count(odd, kHere) != 0 && (survey.is_member(kHere) || !reference.running) &&
                             survey.here().disk.settings && survey.here().disk.settings->version() >= ours.version();
    plan.advice.push_back({edited_here ? kHere : survey.reference, {"apply"}});
    return true;
}

void plan_start(const Survey& survey, Plan& plan) {
    const Indexes present = nodes_at_hand(survey, false, plan);
    if (present.empty() ||
        refuse_other_files(survey, survey.those(present, [](const Machine& one) { return !one.seen.running; }), plan))
        return;
    const std::vector<Restarting> nodes = nodes_of(survey, present);
    const Indexes apart = survey.those(present, [&](const Machine& one) {
        return survey[survey.reference].seen.running &&
               !meet(one.seen.running ? one.seen.in_force : *one.seen.state(), survey[survey.reference].seen.in_force);
    });
    if (!apart.empty()) {
        plan.refusal = survey.names(apart) + " would not work with the nodes that run, as a change waits for their restart";
        plan.advice.push_back({kHere, {"cluster", "restart"}});
        return;
    }
    const Indexes managed = survey.those(present, [](const Machine& one) {
        return may_run_pacemaker(one) && (!one.seen.pacemaker.active || !one.seen.unfinished.empty());
    });
    const Indexes absent = survey.those(plan.nodes, [](const Machine& one) { return !one.usable(); });
    const Indexes active = survey.those(present, [](const Machine& one) { return one.seen.pacemaker.active; });
    const Indexes stopped = survey.those(present, [](const Machine& one) { return !one.seen.running; });
    // Pacemaker fences the nodes that it has not seen when it first has quorum.
    const bool undecided = survey.those(active, [](const Machine& one) { return one.seen.quorate; }).empty();
    if (undecided && !absent.empty() && !survey.those(present, may_run_pacemaker).empty())
        plan.dangers.push_back(
            {Risk::allow_fencing, formatted("Pacemaker would fence {}, which cannot be started", survey.names(absent))});
    else if (undecided && !active.empty() && stopped.size() > 1)
        plan.dangers.push_back({Risk::allow_fencing,
                                formatted("Pacemaker on {} waits for quorum, and could fence whichever of {} comes last",
                                          survey.names(active), survey.names(stopped)),
                                Advice{kHere, {"cluster", "restart"}}});
    Stage start{.steps = start_steps(survey, nodes, false, managed)};
    const Indexes able = survey.those(managed, [](const Machine& one) { return one.seen.pacemaker_tools; });
    if (!able.empty()) start.steps.push_back(step_for({able[0]}, act::Settle{.idle = true}, "Waiting for the resources"));
    plan.append(start);
    if (const auto device = device_stage(survey, present, survey.settings(), survey.settings(), plan)) plan.append(*device);
}

void guard_quorum_without(const Seen& node, Plan& plan) {
    if (NodeIds others = node.ring; node.quorate && others.erase(node.id) != 0 && !others.empty()) {
        if (const ctl::Rule rule = ctl::rule_of(node.loaded.snapshot()); !ctl::is_quorum(rule, others, node.device_votes))
            plan.dangers.push_back({Risk::lose_quorum, "the other nodes would lose quorum: " +
                                                           ctl::count_of(rule, others, node.device_votes)});
    }
}

void plan_reset(const Survey& survey, Plan& plan) {
    const Seen& here = survey.here();
    if (here.ring.size() > 1)
        plan.dangers.push_back(
            {Risk::stop_members, "this machine is in a ring with other nodes; take it out with motetctl node remove"});
    else if (!here.resources.empty() && here.pacemaker.active && here.quorate)
        plan.dangers.push_back({Risk::drop_resources, "Pacemaker runs here with the resources " + joined(here.resources)});
    else
        plan.dangers.push_back(
            {.risk = Risk::stop_members, .why = "this machine is taken out of service", .asked_for = true});
    guard_quorum_without(here, plan);
    Step stop = step_for({kHere}, act::StopEngine{.disables = true}, "Stopping Motet");
    if (here.quorate && here.ring.size() > 1) stop.emptied = pacemaker_names(survey, {kHere});
    plan.append(
        {.steps = {
             stop,
             step_for({kHere}, act::Retire{}, "Putting the files aside",
                      "Stopped and disabled; the configuration and the CIB are put aside, and the key is deleted.")}});
}

bool keeps_pacemaker(const Machine& one) {
    return one.seen.pacemaker.active || (may_run_pacemaker(one) && (!one.seen.running || !one.seen.unfinished.empty()));
}

bool refuse_unreached(const Survey& survey, const Indexes& needed, bool whole_ring, Plan& plan) {
    Indexes missing = survey.those(needed, [](const Machine& one) { return !one.seen.reached(); });
    for (const Node& node : whole_ring ? survey.settings().nodes() : std::vector<Node>())
        if (const Index index = survey.machine_of(node); survey.ring().contains(node.id) &&
                                                         !(survey[index].usable() && survey[index].seen.id == node.id) &&
                                                         std::ranges::count(missing, index) == 0)
            missing.push_back(index);
    Words lines;
    for (const Index index : missing)
        lines.push_back(formatted("{} cannot be reached: {}", survey[index].called(),
                                  survey[index].seen.reached() ? "ssh leads to another machine than the one in the ring"
                                                               : survey[index].seen.problem));
    if (!missing.empty()) plan.refusal = joined(lines, "\n");
    return !missing.empty();
}

Step await_resources(const Survey& survey, const Indexes& staying) {
    Indexes able = survey.those(staying, [&](const Machine& one) {
        return survey.is_member(one.index) && one.seen.pacemaker.active && one.seen.pacemaker_tools;
    });
    able.resize(std::min<std::size_t>(able.size(), 1));
    Step step = step_for(able, act::Settle{.idle = true}, "Waiting for the resources");
    step.judged = true;
    return step;
}

std::vector<Step> pacemaker_steps(const Survey& survey, const Indexes& machines, Boot boot) {
    const Indexes watched = survey.those(machines, [](const Machine& one) { return one.seen.pacemaker_tools; });
    return {step_for(machines, act::StartPacemaker{boot}, "Starting Pacemaker",
                     watched == machines ? "" : formatted("Pacemaker is started: {}.", survey.names(machines))),
            step_for(watched, act::Settle{}, "Waiting for Pacemaker",
                     formatted("Pacemaker is online: {}.", survey.names(watched)))};
}

bool go_one_by_one(const std::vector<Restarting>& nodes) {
    return std::ranges::all_of(nodes, [&](const Restarting& node) {
        return !node.wanted || std::ranges::all_of(nodes, [&](const Restarting& other) {
            return other.id == node.id || !other.member || meet(node.file, other.in_force);
        });
    });
}

std::vector<Stage> restart_stages(const Survey& survey, const Request& request, const std::vector<Restarting>& nodes,
                                  Plan& plan) {
    const Indexes all = machines_in(nodes), managed = survey.those(all, keeps_pacemaker);
    const NodeIds ring = members_in(nodes);
    if (refuse_blind(survey, managed, plan)) return {};
    // Without quorum the first node to return could give it, and Pacemaker would fence the rest.
    if (!go_one_by_one(nodes) || !survey.quorate()) {
        if (!survey.quorate() && !ring.empty())
            plan.dangers.push_back(
                {.risk = Risk::stop_members, .why = "without quorum all nodes restart together", .asked_for = true});
        if (survey.quorate())
            plan.dangers.push_back(
                {Risk::stop_members,
                 "a restarted node would not work with the other nodes, so all nodes and their resources stop together"});
        if (const Indexes absent = survey.those(plan.nodes, [](const Machine& one) { return !one.seen.reached(); });
            !absent.empty() && !managed.empty())
            plan.dangers.push_back({Risk::allow_fencing,
                                    formatted("Pacemaker would fence {}, which cannot be started", survey.names(absent))});
        Stage stage{.steps = stop_steps(survey, request, all)};
        append(stage.steps, start_steps(survey, nodes, true, managed));
        return {stage};
    }
    const auto stage_of = [&](const Restarting& node, const NodeIds& with) {
        return restart_of(survey, node, nodes, with);
    };
    return one_by_one(survey, request, nodes, stage_of, plan);
}

// Nodes outside the ring come first, as each that returns is one more vote while a member is away. Then come those
// without Pacemaker, which can take resources afterwards. Primaries come last: they move once, and only when the replicas
// are back. A night keeps this machine to the end, since a command that fails there may take the night along.
std::vector<Stage> one_by_one(const Survey& survey, const Request& request, const std::vector<Restarting>& nodes,
                              const StageOf& stage_of, Plan& plan) {
    const Indexes managed = survey.those(machines_in(nodes), keeps_pacemaker);
    if (refuse_blind(survey, managed, plan)) return {};
    NodeIds ring = members_in(nodes);
    std::vector<Restarting> order = nodes;
    std::erase_if(order, [](const Restarting& node) { return !node.wanted; });
    std::ranges::stable_sort(order, {}, [&](const Restarting& node) {
        const Seen& seen = survey[node.machine].seen;
        return std::tuple(node.member, seen.pacemaker.active, request.is_night() && node.machine == kHere,
                          seen.has_primary);
    });
    // A restart that has failed leaves its node without Pacemaker.
    std::optional<Advice> start;
    if (!survey.those(managed, [](const Machine& one) { return !one.seen.pacemaker.active; }).empty())
        start = Advice{kHere, {"cluster", "start"}};
    bool endangered = false;
    std::vector<Stage> stages;
    for (const Restarting& node : order) {
        const ctl::Rule rule = ctl::rule_of(node.file.snapshot());
        const bool device = survey[survey.reference].seen.device_votes;
        ring.erase(node.id);
        if (node.member && survey.quorate() && rule.nodes.size() > 1 && !ctl::is_quorum(rule, ring, device) &&
            !std::exchange(endangered, true))
            plan.dangers.push_back({Risk::lose_quorum,
                                    formatted("restarting {} would cost quorum: {}", survey[node.machine].called(),
                                              ctl::count_of(rule, ring, device)),
                                    start});
        if (const std::string why = about_tie_at_start(node.file); !why.empty() && !std::exchange(endangered, true))
            plan.dangers.push_back({Risk::lose_quorum, "a restart could cost quorum: " + why});
        Seen restarted = survey[node.machine].seen;
        restarted.loaded = node.file;
        if (const std::string why = about_other_name(restarted); !why.empty())
            plan.dangers.push_back({Risk::drop_resources, why, Advice{kHere, {"cluster", "stop"}}});
        ring.insert(node.id);
        stages.push_back(stage_of(node, ring));
    }
    if (!order.empty()) plan.order.push_back(formatted("Order: {}.", survey.names(machines_in(order))));
    if (request.verb == Verb::restart && !order.empty())
        plan.dangers.push_back({.risk = Risk::stop_members,
                                .why = formatted("{} {} one after the other", survey.names(machines_in(order)),
                                                 request.reboot ? "reboot" : "restart"),
                                .asked_for = true});
    return stages;
}

void plan_stop(const Survey& survey, const Request& request, Plan& plan) {
    const Indexes present = nodes_at_hand(survey, true, plan);
    if (present.empty()) return;
    if (!survey.those(present, [](const Machine& one) { return one.seen.running; }).empty())
        plan.dangers.push_back(
            {.risk = Risk::stop_members, .why = "all nodes and their resources stop", .asked_for = true});
    plan.stopping = plan.nodes;
    plan.append({.steps = stop_steps(survey, request, present)});
}

void plan_restart(const Survey& survey, const Request& request, Plan& plan) {
    const Indexes present = nodes_at_hand(survey, true, plan);
    if (present.empty() || refuse_other_files(survey, present, plan)) return;
    const Indexes running = survey.those(present, [](const Machine& one) { return one.seen.running; });
    if (const auto device = device_stage(survey, running, survey.settings(), survey.settings(), plan)) plan.append(*device);
    for (const Stage& stage : restart_stages(survey, request, nodes_of(survey, present), plan)) plan.append(stage);
}

// Without a disk sbd resets a node that lacks quorum, and does not trust the quorum that two_node gives to one node.
void guard_stops_under_sbd(const Survey& survey, Plan& plan) {
    const auto distrusts = [](const Machine& one) {
        return one.ours && one.seen.diskless_sbd && one.seen.ring.size() == 2 &&
               one.seen.in_force.get("quorum.two_node") == "1";
    };
    const auto stops_member = [&](const auto& each) { return survey.is_member(each.first) && ends_engine(each.second); };
    const auto stops_one = [&](const Stage& stage) {
        return std::ranges::any_of(stage.steps,
                                   [&](const Step& step) { return std::ranges::count_if(step.orders, stops_member) == 1; });
    };
    if (std::ranges::any_of(survey.machines, distrusts) && std::ranges::any_of(plan.stages(), stops_one))
        plan.dangers.push_back({Risk::allow_fencing,
                                "sbd has no disk, and would reset the node of this pair that keeps running; run motetctl "
                                "cluster stop first, or " +
                                    arbiter_advice(survey)});
    if (std::ranges::any_of(survey.machines, [](const Machine& one) { return one.ours && one.seen.diskless_sbd; }) &&
        std::ranges::count(plan.dangers, Risk::lose_quorum, &Danger::risk) != 0)
        plan.dangers.push_back({Risk::allow_fencing, "sbd has no disk, and would reset the nodes that lose quorum"});
}

// Whichever node stops, Pacemaker may move a file system to or from the one that holds it.
void guard_held_mounts(const Survey& survey, Plan& plan) {
    const auto stops = [](const Step& step) {
        return std::ranges::any_of(step.orders, [](const auto& each) {
            const Units stopped = after({}, each.second).stopped;
            return stopped.engine || stopped.pacemaker;
        });
    };
    if (std::ranges::none_of(plan.stages(), [&](const Stage& stage) { return std::ranges::any_of(stage.steps, stops); }))
        return;
    for (const Machine& one : survey.machines)
        if (one.ours && !one.seen.held_mounts.empty() && !plan.refusal)
            plan.refusal = formatted("on {}, {}", one.called(), one.seen.held_mounts);
}

bool has_loose_ends(const Survey& survey, const Indexes& nodes) {
    const bool managed = !survey.those(nodes, [](const Machine& one) { return one.seen.pacemaker.active; }).empty();
    return std::ranges::any_of(nodes, [&](Index index) {
        const Machine& one = survey[index];
        return one.locked && one.seen.reached() &&
               (one.seen.unused() || !one.seen.settled() ||
                (managed && one.seen.pacemaker.installed && !one.seen.pacemaker.active));
    });
}

}  // namespace motet::change
