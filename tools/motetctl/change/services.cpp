#include "tools/motetctl/change/services.h"

#include <algorithm>

#include "tools/motetctl/change/device.h"
#include "tools/motetctl/change/stack_guards.h"

namespace motet::change {
namespace {

constexpr Units kEngine{.engine = true}, kPacemaker{.pacemaker = true};

bool may_run_pacemaker(const Machine& one) {
    return one.seen.pacemaker.installed && (one.seen.pacemaker.enabled || one.seen.has_cib);
}

Units engine_with_device(const Machine& one, const Settings& file) {
    return {.engine = true, .qdevice = one.seen.qdevice.installed && !file.get("quorum.device.model").empty()};
}

void append(std::vector<Step>& steps, const std::vector<Step>& more) {
    steps.insert(steps.end(), more.begin(), more.end());
}

// No engine stops before every Pacemaker has, or the last of those would lose quorum with resources still running.
std::vector<Step> stop_steps(const Survey& survey, const Request& request, const Indexes& machines) {
    const Indexes managed = survey.those(machines, [](const Machine& one) { return one.seen.pacemaker.active; });
    const Indexes running = survey.those(machines, [](const Machine& one) { return one.seen.running; });
    Words ids;
    for (const Index machine : managed) ids.push_back(std::to_string(survey[machine].seen.id));
    Step pacemaker = step_for(
        managed, {.verb = Verb::stop, .units = kPacemaker, .names = ids, .for_now = request.allows(Risk::drop_resources)},
        "Stopping the resources and Pacemaker", "Pacemaker is stopped: " + survey.names(managed) + ".");
    pacemaker.shut_down = pacemaker_names(survey, managed);
    return {pacemaker, step_for(running, {.verb = Verb::stop, .units = kEngine}, "Stopping Motet",
                                "Stopped: " + survey.names(running) + ".")};
}

// No Pacemaker starts before all are in the ring, or it would fence those that it has not seen.
std::vector<Step> start_steps(const Survey& survey, const std::vector<Restarting>& nodes, bool all,
                              const Indexes& managed) {
    Step start{"Starting Motet"};
    Indexes started;
    for (const Restarting& node : nodes) {
        const Machine& one = survey[node.machine];
        const Units units = engine_with_device(one, node.file);
        start.goal.watched.push_back(node.machine);
        start.goal.with.insert(node.id);
        if (!all && one.seen.running && (!units.qdevice || one.seen.qdevice.active)) continue;
        start.orders.emplace_back(node.machine, Order{.verb = Verb::start, .units = units});
        started.push_back(node.machine);
    }
    const ctl::Rule rule = ctl::rule_of(nodes.at(0).file.snapshot());
    start.goal.quorate =
        rule.wait_for_all ? start.goal.with.size() == rule.nodes.size() : ctl::is_quorum(rule, start.goal.with, false);
    start.done = "Started and in the ring: " + survey.names(started) + ".";
    std::vector<Step> steps{start};
    append(steps, pacemaker_steps(survey, managed, false));
    // Last, as they may need quorum, or pull Pacemaker in.
    const Indexes were_down = survey.those(
        start.goal.watched, [all](const Machine& one) { return all || !one.seen.running || !one.seen.unfinished.empty(); });
    steps.push_back(step_for(were_down, {.verb = Verb::start, .units = {.others = true}}, "Starting dependent units"));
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
        stage.steps.push_back(
            step_for(self, {.verb = Verb::stop, .units = kPacemaker}, "Moving the resources off " + one.called()));
        stage.steps.back().emptied = pacemaker_names(survey, self);
        stage.steps.back().returns = true;
        const auto other = std::ranges::find_if(nodes, [&](const Restarting& peer) {
            return peer.id != node.id && peer.member && survey[peer.machine].seen.pacemaker.active;
        });
        if (other != nodes.end())
            stage.steps.push_back(
                step_for({other->machine}, {.verb = Verb::settle, .flag = true}, "Waiting for the resources"));
    }
    stage.steps.push_back(others_stay);
    stage.steps.push_back(step_for(self, {.verb = Verb::restart}, "Restarting " + one.called()));
    Step back = step_for(self, {.verb = Verb::start, .units = engine_with_device(one, node.file)},
                         "Waiting for " + one.called() + " to come back");
    back.goal = {.watched = self, .with = ring, .quorate = survey.quorate(), .device_votes = one.seen.device_votes};
    back.goal.well = survey.quorate();
    stage.steps.push_back(back);
    if (keeps_pacemaker(one)) {
        stage.steps.push_back(
            step_for(self, {.verb = Verb::start, .units = kPacemaker}, "Starting Pacemaker on " + one.called()));
        stage.steps.push_back(step_for(self, {.verb = Verb::settle, .flag = true}, "Waiting for the resources"));
    }
    stage.steps.back().judged = true;
    stage.steps.back().done = "Restarted: " + one.called() + ".";
    return stage;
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
    const std::string key = reference.running ? reference.key_in_force : reference.disk.key_fingerprint;
    const Indexes odd = survey.those(starting, [&](const Machine& one) {
        const File& disk = one.seen.disk;
        if (!disk.settings || (disk.yaml && !disk.fault.empty()) || disk.key_fingerprint != key) return true;
        Settings own = *disk.settings;
        const bool current = own.version() == ours.version() && (!one.seen.running || agree(own, one.seen.loaded));
        for (const std::string& name : differing_keys(own, ours))
            if (current && name.ends_with("_addr") && own.keys.contains(name)) own.set(name, ours.get(name));
        return !agree(own, ours);
    });
    if (odd.empty()) return false;
    plan.refusal = "the file or key on " + survey.names(odd) + " differs from the cluster's";
    const bool edited_here = std::ranges::count(odd, kHere) != 0 && (survey.is_member(kHere) || !reference.running) &&
                             survey.here().disk.settings && survey.here().disk.settings->version() >= ours.version();
    plan.advice.push_back({edited_here ? kHere : survey.reference, {"apply"}});
    return true;
}

void plan_start(const Survey& survey, const Indexes& present, Plan& plan) {
    if (refuse_other_files(survey, survey.those(present, [](const Machine& one) { return !one.seen.running; }), plan))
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
            {Risk::allow_fencing, "Pacemaker would fence " + survey.names(absent) + ", which cannot be started"});
    else if (undecided && !active.empty() && stopped.size() > 1)
        plan.dangers.push_back({Risk::allow_fencing,
                                "Pacemaker on " + survey.names(active) +
                                    " waits for quorum, and could fence whichever of " + survey.names(stopped) +
                                    " comes last",
                                Advice{kHere, {"cluster", "restart"}}});
    plan.stages.push_back({.steps = start_steps(survey, nodes, false, managed)});
    plan_device(survey, present, survey.settings(), survey.settings(), plan);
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
    if (NodeIds others = here.ring; here.quorate && others.erase(here.id) != 0 && !others.empty()) {
        if (const ctl::Rule rule = ctl::rule_of(here.loaded.snapshot()); !ctl::is_quorum(rule, others, here.device_votes))
            plan.dangers.push_back({Risk::lose_quorum, "the other nodes would lose quorum: " +
                                                           ctl::count_of(rule, others, here.device_votes)});
    }
    plan.stages.push_back(
        {.steps = {
             step_for({kHere}, {.verb = Verb::stop, .flag = true, .units = kEngine}, "Stopping Motet"),
             step_for({kHere}, {.verb = Verb::retire}, "Putting the files aside",
                      "Stopped and disabled; the configuration and the CIB are put aside, and the key is deleted.")}});
    if (here.quorate && here.ring.size() > 1) plan.stages.back().steps[0].emptied = pacemaker_names(survey, {kHere});
}

}  // namespace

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
        lines.push_back(survey[index].called() + " cannot be reached: " +
                        (survey[index].seen.reached() ? "ssh leads to another machine than the one in the ring"
                                                      : survey[index].seen.problem));
    if (!missing.empty()) plan.refusal = joined(lines, "\n");
    return !missing.empty();
}

Step await_resources(const Survey& survey, const Indexes& staying) {
    Indexes able = survey.those(staying, [&](const Machine& one) {
        return survey.is_member(one.index) && one.seen.pacemaker.active && one.seen.pacemaker_tools;
    });
    able.resize(std::min<std::size_t>(able.size(), 1));
    Step step = step_for(able, {.verb = Verb::settle, .flag = true}, "Waiting for the resources");
    step.judged = true;
    return step;
}

std::vector<Step> pacemaker_steps(const Survey& survey, const Indexes& machines, bool enable) {
    const Indexes watched = survey.those(machines, [](const Machine& one) { return one.seen.pacemaker_tools; });
    return {step_for(machines, {.verb = Verb::start, .flag = enable, .units = kPacemaker}, "Starting Pacemaker",
                     watched == machines ? "" : "Pacemaker is started: " + survey.names(machines) + "."),
            step_for(watched, {.verb = Verb::settle}, "Waiting for Pacemaker",
                     "Pacemaker is online: " + survey.names(watched) + ".")};
}

bool go_one_by_one(const std::vector<Restarting>& nodes) {
    return std::ranges::all_of(nodes, [&](const Restarting& node) {
        return !node.wanted || std::ranges::all_of(nodes, [&](const Restarting& other) {
            return other.id == node.id || !other.member || meet(node.file, other.in_force);
        });
    });
}

// Nodes outside the ring come first, as each that returns is one more vote while a member is away. Then come those
// without Pacemaker, which can take resources afterwards. Primaries come last: they move once, and only when the replicas
// are back.
void plan_restarts(const Survey& survey, const Request& request, const std::vector<Restarting>& nodes, Plan& plan) {
    Indexes all;
    NodeIds ring;
    for (const Restarting& node : nodes) {
        all.push_back(node.machine);
        if (node.member) ring.insert(node.id);
    }
    const Indexes managed = survey.those(all, keeps_pacemaker);
    if (const Indexes blind = survey.those(managed, [](const Machine& one) { return !one.seen.pacemaker_tools; });
        !blind.empty()) {
        plan.refusal =
            "Pacemaker's tools are needed to watch the resources; install pacemaker-cli-utils on " + survey.names(blind);
        return;
    }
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
            plan.dangers.push_back(
                {Risk::allow_fencing, "Pacemaker would fence " + survey.names(absent) + ", which cannot be started"});
        Stage stage{.steps = stop_steps(survey, request, all)};
        append(stage.steps, start_steps(survey, nodes, true, managed));
        plan.stages.push_back(stage);
        return;
    }
    std::vector<Restarting> order = nodes;
    std::erase_if(order, [](const Restarting& node) { return !node.wanted; });
    std::ranges::stable_sort(order, {}, [&](const Restarting& node) {
        return std::tuple(node.member, survey[node.machine].seen.pacemaker.active, survey[node.machine].seen.has_primary);
    });
    // A restart that has failed leaves its node without Pacemaker.
    std::optional<Advice> start;
    if (!survey.those(managed, [](const Machine& one) { return !one.seen.pacemaker.active; }).empty())
        start = Advice{kHere, {"cluster", "start"}};
    bool endangered = false;
    for (const Restarting& node : order) {
        const ctl::Rule rule = ctl::rule_of(node.file.snapshot());
        const bool device = survey[survey.reference].seen.device_votes;
        ring.erase(node.id);
        if (node.member && survey.quorate() && rule.nodes.size() > 1 && !ctl::is_quorum(rule, ring, device) &&
            !std::exchange(endangered, true))
            plan.dangers.push_back(
                {Risk::lose_quorum,
                 "restarting " + survey[node.machine].called() + " would cost quorum: " + ctl::count_of(rule, ring, device),
                 start});
        if (const std::string why = about_tie_at_start(node.file); !why.empty() && !std::exchange(endangered, true))
            plan.dangers.push_back({Risk::lose_quorum, "a restart could cost quorum: " + why});
        Seen restarted = survey[node.machine].seen;
        restarted.loaded = node.file;
        if (const std::string why = about_other_name(restarted); !why.empty())
            plan.dangers.push_back({Risk::drop_resources, why, Advice{kHere, {"cluster", "stop"}}});
        ring.insert(node.id);
        plan.stages.push_back(restart_of(survey, node, nodes, ring));
    }
    if (request.action == Action::restart)
        plan.dangers.push_back(
            {.risk = Risk::stop_members, .why = survey.names(all) + " restart one after the other", .asked_for = true});
}

void plan_services(const Survey& survey, const Request& request, Plan& plan) {
    if (request.action == Action::reset) return plan_reset(survey, plan);
    plan.nodes = survey.machines_of(survey.settings());
    const Indexes present = survey.those(plan.nodes, &Machine::usable);
    if (refuse_unreached(survey, {}, request.action != Action::start, plan)) return;
    if (present.empty()) {
        plan.refusal = "no node of the cluster can be reached";
    } else if (request.action == Action::start) {
        plan_start(survey, present, plan);
    } else if (request.action == Action::restart) {
        if (refuse_other_files(survey, present, plan)) return;
        const Indexes running = survey.those(present, [](const Machine& one) { return one.seen.running; });
        plan_device(survey, running, survey.settings(), survey.settings(), plan);
        plan_restarts(survey, request, nodes_of(survey, present), plan);
    } else {
        if (!survey.those(present, [](const Machine& one) { return one.seen.running; }).empty())
            plan.dangers.push_back(
                {.risk = Risk::stop_members, .why = "all nodes and their resources stop", .asked_for = true});
        plan.stages.push_back({.steps = stop_steps(survey, request, present)});
    }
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
    if (std::ranges::any_of(survey.machines, distrusts) && std::ranges::any_of(plan.stages, stops_one))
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
            const Order& order = each.second;
            return order.verb == Verb::restart ||
                   (order.verb == Verb::stop && (order.units.engine || order.units.pacemaker));
        });
    };
    if (std::ranges::none_of(plan.stages, [&](const Stage& stage) { return std::ranges::any_of(stage.steps, stops); }))
        return;
    for (const Machine& one : survey.machines)
        if (one.ours && !one.seen.held_mounts.empty() && plan.refusal.empty())
            plan.refusal = "on " + one.called() + ", " + one.seen.held_mounts;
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
