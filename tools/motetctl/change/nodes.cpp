#include "tools/motetctl/change/nodes.h"

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/services.h"

namespace motet::change {
namespace {

// The votes were counted before the command, and another node may have failed since.
Step await_others(const Survey& survey, Index machine, const NodeIds& ring) {
    Step step{"Waiting for the other nodes"};
    if (survey.is_member(machine))
        step.goal = {.watched = {machine}, .with = ring, .device_votes = survey[machine].seen.device_votes};
    return step;
}

// Pacemaker stays until the resources run elsewhere, and takes them back if one does not.
Step empty(const Survey& survey, const Request& request, Index machine) {
    const Machine& one = survey[machine];
    const bool hands_over = one.seen.quorate && one.seen.pacemaker_tools && !request.allows(Risk::drop_resources);
    return {.doing = "Moving the resources off " + one.called(),
            .orders = {{machine, act::StopPacemaker{.hands_over = hands_over}}},
            .emptied = one.seen.quorate ? pacemaker_names(survey, {machine}) : Words(),
            .returns = true};
}

std::vector<Step> start_what_ran(const Survey& survey, Index machine, const Goal& goal, bool with_pacemaker) {
    const Machine& one = survey[machine];
    std::vector<Step> steps{step_for({machine}, engine_with_device(one, one.seen.disk.settings.value_or(Settings())),
                                     formatted("Waiting for {} to join", one.called()))};
    steps[0].goal = goal;
    if (with_pacemaker)
        steps.push_back(step_for({machine}, act::StartPacemaker{}, "Starting Pacemaker on " + one.called()));
    steps.push_back(step_for({machine}, act::StartDependents{}, "Starting dependent units"));
    if (with_pacemaker && one.seen.pacemaker_tools)
        steps.push_back(step_for({machine}, act::Settle{.idle = true}, "Waiting for the resources"));
    return steps;
}

Stage night_of(const Survey& survey, const Request& request, Index machine, const NodeIds& ring) {
    const Machine& one = survey[machine];
    const Indexes self{machine};
    const bool managed = keeps_pacemaker(one);
    Stage stage{.steps = {await_others(survey, machine, ring)}};
    if (managed && one.seen.running) stage.steps.push_back(empty(survey, request, machine));
    if (!request.run.empty()) {
        stage.steps.push_back(step_for(self, act::RunCommand{request.run}, "Running the command on " + one.called(),
                                       formatted("The command has run on {}.", one.called())));
        // An upgrade of its package starts it.
        if (managed) stage.steps.push_back(step_for(self, act::StopPacemaker{}, "Stopping Pacemaker"));
    }
    stage.steps.push_back(await_others(survey, machine, ring));
    stage.steps.push_back(step_for(self, act::StopEngine{}, "Stopping Motet on " + one.called()));
    if (request.reboot)
        stage.steps.push_back(step_for(self, act::Reboot{}, formatted("Waiting for {} to boot", one.called())));
    const Goal back{.watched = self,
                    .with = ring,
                    .quorate = true,
                    .device_votes = survey[survey.reference].seen.device_votes,
                    .well = true};
    stage.steps.append_range(start_what_ran(survey, machine, back, managed));
    stage.steps.push_back({.doing = "Looking at the cluster", .judged = true});
    stage.steps.push_back(step_for(self, act::Finish{joined(request.words, " ")}, "Marking the change",
                                   formatted("{}: {}.", request.reboot ? "Rebooted" : "Restarted", one.called())));
    return stage;
}

// Why no night can begin or go on; empty if it can.
std::string against_night(const Survey& survey, const std::vector<Restarting>& nodes, Plan& plan) {
    if (const Indexes old = survey.those(plan.nodes, [](const Machine& one) { return one.seen.boot_id.empty(); });
        !old.empty())
        return formatted("motetctl on {} is of 0.8, and runs no command; upgrade it first", survey.names(old));
    if (survey.quorate() && go_one_by_one(nodes)) return "";
    plan.advice.push_back({kHere, {"cluster", survey.quorate() ? "restart" : "start"}});
    return survey.quorate() ? "a change waits for which all nodes have to restart together" : "the cluster has no quorum";
}

// The machine of the node that the command names, or this one. Nothing: the plan is refused.
std::optional<Index> machine_named(const Survey& survey, const Request& request, Plan& plan) {
    const std::optional<Node> node = survey.settings().node_called(request.node);
    if (!request.node.empty() && !node)
        return plan.refusal = request.node + " is no node of this cluster; motetctl members lists them", std::nullopt;
    const Index machine = request.node.empty() || !node ? kHere : survey.machine_of(*node);
    if (refuse_unreached(survey, {machine}, false, plan)) return std::nullopt;
    if (!survey[machine].ours || survey[machine].seen.unused())
        return plan.refusal = survey[machine].called() + " does not have the files of this cluster", std::nullopt;
    plan.nodes = survey.those(survey.all(), &Machine::usable);
    return machine;
}

}  // namespace

// A machine that is not reached may be the one that has not come back, so it ends every repetition too.
void plan_night(const Survey& survey, const Request& request, Plan& plan) {
    plan.nodes = survey.machines_of(survey.settings());
    if (refuse_unreached(survey, plan.nodes, true, plan) || refuse_other_files(survey, plan.nodes, plan)) return;
    std::vector<Restarting> nodes = nodes_of(survey, plan.nodes);
    if (std::string why = against_night(survey, nodes, plan); !why.empty()) return void(plan.refusal = std::move(why));
    const Indexes finished =
        survey.those(plan.nodes, [&](const Machine& one) { return one.seen.finished == joined(request.words, " "); });
    if (!finished.empty())
        plan.order.push_back(formatted("Skipped, as this command has finished there: {}.", survey.names(finished)));
    const bool leaves_here = request.reboot && among(plan.nodes, kHere) && !among(finished, kHere);
    if (leaves_here && nodes.size() == 1)
        return void(plan.refusal = "the only node cannot watch its own reboot; run motetctl node stop");
    for (Restarting& node : nodes) node.wanted = !among(finished, node.machine) && !(leaves_here && node.machine == kHere);
    const auto stage_of = [&](const Restarting& node, const NodeIds& ring) {
        return night_of(survey, request, node.machine, ring);
    };
    for (const Stage& stage : one_by_one(survey, request, nodes, stage_of, plan)) plan.append(stage);
    if (!leaves_here) return void(plan.last = step_for(plan.nodes, act::Finish{}, "Marking the change"));
    const Index other = plan.nodes[plan.nodes[0] == kHere ? 1 : 0];
    plan.left.emplace_back(
        formatted("{} is left, as this machine cannot watch its own reboot; the same command on {} finishes it",
                  survey[kHere].called(), survey[other].called()),
        Advice{other, request.with_options()});
}

void plan_node_stop(const Survey& survey, const Request& request, Plan& plan) {
    const std::optional<Index> machine = machine_named(survey, request, plan);
    if (!machine) return;
    const Machine& one = survey[*machine];
    const Seen& seen = one.seen;
    plan.stopping = {*machine};
    if (!seen.running && !seen.pacemaker.active) return;
    guard_quorum_without(seen, plan);
    Stage stage{.steps = {await_others(survey, *machine, seen.ring)}};
    if (seen.pacemaker.active) stage.steps.push_back(empty(survey, request, *machine));
    stage.steps.push_back(await_others(survey, *machine, seen.ring));
    stage.steps.push_back(
        step_for({*machine}, act::StopEngine{}, "Stopping Motet", formatted("Stopped: {}.", one.called())));
    plan.append(stage);
}

void plan_node_start(const Survey& survey, const Request& request, Plan& plan) {
    const std::optional<Index> machine = machine_named(survey, request, plan);
    if (!machine) return;
    const Machine& one = survey[*machine];
    const bool starts_pacemaker = may_run_pacemaker(one) && (!one.seen.pacemaker.active || !one.seen.unfinished.empty());
    if (one.seen.running && !starts_pacemaker) return;
    const Goal joined{.watched = {*machine},
                      .with = {one.seen.running ? one.seen.id : one.seen.disk.self},
                      .quorate = true,
                      .fences_nobody = starts_pacemaker && !request.allows(Risk::allow_fencing)};
    Stage stage{.steps = start_what_ran(survey, *machine, joined, starts_pacemaker)};
    stage.steps.push_back(
        {.doing = "Looking at the cluster", .done = formatted("Started: {}.", one.called()), .judged = true});
    plan.append(stage);
}

}  // namespace motet::change
