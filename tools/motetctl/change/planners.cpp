#include "tools/motetctl/change/planners.h"

#include "libs/base/format.h"
#include "libs/base/text.h"
#include "tools/motetctl/change/device.h"
#include "tools/motetctl/change/nodes.h"
#include "tools/motetctl/change/reloads.h"
#include "tools/motetctl/change/silent_files.h"
#include "tools/motetctl/change/stack_guards.h"
#include "tools/motetctl/change/witness.h"

namespace motet::change {
namespace {

// Nodes stay only if an interrupted run has given them their files.
void plan_create(const Survey& survey, const Request& request, Plan& plan) {
    const Course course = course_of_create(survey, request);
    if (!course) return void(plan.refusal = course.error().text);
    const Wanted& wanted = course->at(0);
    const Settings none;
    Stage stage{.changes = differences(none, wanted.settings)};
    if (!request.witness.empty()) plan.witness = Contents{{}, wanted.settings, wanted.key};
    if (refuse_machines(survey, *course, false, plan)) return plan.append(stage);
    NodeFiles files(survey, request, none, *course);
    const auto is_new = [&](const Node& node, const Machine& one) {
        return one.seen.needs_files_of(node.id) || one.seen.disk.settings != wanted.settings ||
               one.seen.disk.key != wanted.key || (one.seen.running && !one.seen.settled());
    };
    Transition all(survey, none, wanted, {}, is_new, files, plan);
    for (const Index machine : plan.renewed = all.joining) {
        const Machine& one = survey[machine];
        if (!one.seen.unused())
            plan.dangers.push_back(
                {Risk::overwrite, formatted("{} has the file of a cluster, {}", one.called(), one.seen.disk.path)});
        if (one.seen.ring.size() > 1)
            plan.dangers.push_back({Risk::stop_members, one.called() + " is a member of a ring, and stops"});
        all.guard_resources_of(one);
    }
    guard_file_under_sbd(survey, none, wanted.settings, all.named.size(), plan);
    const ctl::Rule rule = ctl::rule_of(wanted.settings.snapshot());
    stage.quorum =
        formatted("{} of {} votes will be needed", rule.threshold(rule.expected_in_ring()).votes, rule.expected_in_ring());

    const Step reload{.doing = "Reloading", .reload = all.staying};
    stage.undo = {
        plan.undoing_of(step_for(all.joining, act::Join{}, ""), formatted("Putting {} back", survey.names(all.joining)))};
    all.write({}, true, stage);
    stage.steps.push_back(reload);
    stage.undo.push_back(reload);
    for (const Step& step : all.join({})) stage.steps.push_back(step);
    stage.steps.push_back(all.start(Boot::enabled, true));
    plan.append(stage);
    plan_witness(survey, none, wanted, {}, !wanted.key.empty(), plan);
    const Indexes managed = survey.those(all.named, [&](const Machine& one) {
        const Unit& unit = one.seen.pacemaker;
        return unit.installed && (unit.active || unit.enabled) && !plan.state_of(one.index).running.pacemaker;
    });
    if (!managed.empty()) plan.append({.steps = pacemaker_steps(survey, managed, Boot::as_before)});
    all.note_odd_ffsplit();
    if (all.refuse_early_join()) plan.advice.push_back({kHere, {"cluster", "restart"}});
    plan.append({});  // so that all before is committed
    plan.proposed = files.whole(kHere, wanted, {});
}

// Without ssh the plan ends after its first reload.
std::optional<std::vector<Wanted>> feasible(Course course, const Survey& survey, Plan& plan) {
    if (!course) return plan.refusal = course.error().text, std::nullopt;
    plan.continues = survey.assumed && course->size() > 1;
    if (plan.continues) course->resize(1);
    return *course;
}

// The first node to restart is part of the stage before: if it does not come back, the files are the likely cause.
void restart_for_file(const Survey& survey, const Request& request, bool edits, Transition& next, Plan& plan) {
    const Words keys = next.keys_waiting();
    if (keys.empty()) return;
    next.refuse_early_join();
    const bool apart = !go_one_by_one(next.restarting());
    plan.offers_restart = !request.restart;
    if (!request.restart && apart && edits) {
        Request restarting = request;
        restarting.restart = true;
        plan.dangers.push_back({Risk::stop_members,
                                formatted("a node that restarts for {} would not work with the other nodes", joined(keys)),
                                Advice{kHere, restarting.with_options()}});
    }
    if (!request.restart) return;
    bool joins_stage = !apart && next.leaving.empty() && next.named.empty();
    for (const Stage& stage : restart_stages(survey, request, next.restarting(), plan))
        std::exchange(joins_stage, false) ? plan.extend(stage) : plan.append(stage);
}

void plan_apply(const Survey& survey, const Request& request, Plan& plan) {
    const Course whole = course_of_apply(survey, request);
    plan.moves_to_udps = whole && whole->size() > 1;
    const auto course = feasible(whole, survey, plan);
    if (!course) return;
    Reloads reloads(survey, request, *course, plan);
    if (!reloads.begin()) return;
    // An interrupted restart may have left a node without its Pacemaker.
    const Indexes halted = survey.those(reloads.transition(0).staying, [&](const Machine& one) {
        return request.restart && survey.quorate() && survey.is_member(one.index) && !one.seen.pacemaker.active &&
               keeps_pacemaker(one);
    });
    if (!halted.empty()) plan.append({.steps = pacemaker_steps(survey, halted, Boot::as_before)});
    for (std::size_t i = 0; i < reloads.count(); ++i) {
        Transition next = reloads.transition(i);
        const bool new_key = reloads.reload(next, i == 0);
        // Where only settings change, the old files mend what the new ones have done, also to the quorum device.
        const bool only_settings =
            !new_key && next.gone.empty() && next.leaving.empty() && next.named.empty() && survey.here().unfinished.empty();
        const bool together = only_settings && has_arbiter(next.wanted.settings);
        if (const std::optional<Stage> device = i == 0 ? reloads.device_stage(next, together) : std::nullopt)
            together ? plan.extend(*device) : plan.append(*device);
        if (only_settings) plan.extend({.steps = {{.doing = "Looking at the cluster", .judged = true}}});
        reloads.start_pacemakers(next, i + 1 == reloads.count());
        restart_for_file(survey, request, !agree(course->at(0).settings, survey.settings()), next, plan);
    }
    reloads.clean_up();
}

// For the commands that edit the file themselves. They restart no node.
void follow(Course wanted, const Survey& survey, const Request& request, Plan& plan) {
    const auto course = feasible(std::move(wanted), survey, plan);
    if (!course) return;
    Reloads reloads(survey, request, *course, plan);
    if (!reloads.begin()) return;
    for (std::size_t i = 0; i < reloads.count(); ++i) {
        Transition next = reloads.transition(i);
        reloads.reload(next, i == 0);
        if (const std::optional<Stage> device = i == 0 ? reloads.device_stage(next) : std::nullopt) plan.append(*device);
        reloads.start_pacemakers(next, i + 1 == reloads.count());
        if (next.refuse_early_join()) plan.advice.push_back({kHere, {"cluster", "restart"}});
    }
    reloads.clean_up();
}

// The present witness has to answer too, as it may have been reinstalled.
void plan_witness_change(const Survey& survey, const Request& request, Plan& plan) {
    const Course course = course_of_witness(survey, request);
    follow(course, survey, request, plan);
    if (course && !request.witness.empty()) plan.witness = Contents{{}, course->back().settings, course->back().key};
    const Words& resources = survey.here().resources;
    if (!request.witness.empty() && !resources.empty() && !std::ranges::contains(resources, kServingResource))
        plan.notes.emplace_back("So that a split moves no service, run: motetctl witness follow RESOURCE");
}

void plan_command(const Survey& survey, const Request& request, Plan& plan) {
    switch (request.verb) {
        case Verb::look: break;
        case Verb::create: return plan_create(survey, request, plan);
        case Verb::apply: return plan_apply(survey, request, plan);
        case Verb::add: return follow(course_of_add(survey, request), survey, request, plan);
        case Verb::remove: return follow(course_of_remove(survey, request), survey, request, plan);
        case Verb::replace: return follow(course_of_replace(survey, request), survey, request, plan);
        case Verb::rotate: return follow(course_of_rotate(survey, request), survey, request, plan);
        case Verb::witness: return plan_witness_change(survey, request, plan);
        case Verb::reset: return plan_reset(survey, plan);
        case Verb::start: return plan_start(survey, plan);
        case Verb::stop: return plan_stop(survey, request, plan);
        case Verb::restart:
            return request.is_night() ? plan_night(survey, request, plan) : plan_restart(survey, request, plan);
        case Verb::start_node: return plan_node_start(survey, request, plan);
        case Verb::stop_node: return plan_node_stop(survey, request, plan);
    }
}

}  // namespace

Plan plan_for(const Survey& survey, const Request& request) {
    Plan plan(survey);
    const File& disk = survey.here().disk;
    if (std::ranges::any_of(survey.machines, [](const Machine& one) { return one.seen.proxmox; }))
        plan.refusal = kUnderProxmox;
    else if (const auto why = against_silent_files(survey, request))
        plan.refusal = *why;
    else if (request.verb != Verb::create && request.verb != Verb::reset && survey.settings().nodes().empty())
        plan.refusal =
            disk.path.empty()
                ? "this machine has no configuration; run this command on a node of the cluster, or see motetctl create"
                : disk.fault;
    else
        plan_command(survey, request, plan);
    guard_stops_under_sbd(survey, plan);
    guard_lockspaces(survey, plan);
    guard_held_mounts(survey, plan);
    return plan;
}

}  // namespace motet::change
