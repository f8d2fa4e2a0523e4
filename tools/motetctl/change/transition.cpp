#include "tools/motetctl/change/transition.h"

#include "libs/base/format.h"
#include "libs/base/text.h"

namespace motet::change {

bool refuse_machines(const Survey& survey, const std::vector<Wanted>& course, bool whole_ring, Plan& plan) {
    plan.nodes = survey.machines_of(course.back().settings);
    Indexes needed;
    for (const Wanted& wanted : course) {
        const Indexes all = survey.machines_of(wanted.settings);
        for (const Index machine : all)
            if (std::ranges::count(all, machine) > 1)
                plan.refusal = "two nodes of the list lead to one machine, " + survey[machine].called();
        for (const Node& node : wanted.named) needed.push_back(survey.machine_of(node));
    }
    const Indexes strangers = survey.those(needed, &Machine::stranger);
    if (!strangers.empty())
        plan.refusal = survey.names(strangers) + ": has the file of another cluster, and is not touched";
    for (const Index machine : strangers) plan.advice.push_back({machine, {"node", "reset"}});
    if (plan.refusal) return true;
    if (!refuse_unreached(survey, needed, whole_ring, plan)) return false;
    plan.lacks_ssh = std::ranges::all_of(survey.machines, [](const Machine& one) {
        return one.same_as || one.seen.reached() || one.failure == Reply::Failure::ssh ||
               one.failure == Reply::Failure::sudo;
    });
    return true;
}

// Whatever a joining machine has is put aside. Not so on one that an interrupted command has started: others count on its
// vote.
Transition::Transition(const Survey& survey, const Settings& from, const Wanted& to, const Indexes& left_over,
                       const IsNew& is_new, NodeFiles& files, Plan& plan)
    : before(from), wanted(to), gone(leaving_between(survey, from, to)), survey_(survey), files_(files), plan_(plan) {
    for (const Node& node : gone)
        if (const Index machine = survey.machine_of(node); survey[machine].usable()) leaving.push_back(machine);
    leaving.insert(leaving.end(), left_over.begin(), left_over.end());
    for (const Node& node : wanted.settings.nodes()) {
        const Machine& one = survey[survey.machine_of(node)];
        const bool is_named = std::ranges::count(wanted.named, node.id, &Node::id) != 0,
                   has_joined = plan.state_of(one.index).joined;
        if (is_named) named.push_back(one.index);
        if (is_named && !has_joined && is_new(node, one))
            joining.push_back(one.index);
        else if (has_joined || (one.usable() && !among(leaving, one.index)))
            staying.push_back(one.index);
        ids[one.index] = node.id;
    }
}

// This node first: whatever another one has got, the command finds it here when it is run again.
void Transition::write(const Words& comments, bool is_first, Stage& stage) {
    Step here{"Writing the files"}, others = here, all;
    Indexes written;
    for (const Index machine : staying) {
        const std::optional<Contents> next = files_.next(machine, wanted, comments, stage.changes, plan_);
        const act::Write action{ids.at(machine), next.value_or(Contents{{}, files_.settings_on(machine), ""}),
                                is_first ? files_.in_force_on(machine) : std::nullopt};
        const bool is_new = plan_.state_of(machine).joined;
        plan_.checks.orders.emplace_back(
            machine, act::Check{action.node, is_new ? files_.whole(machine, wanted, comments) : action.contents, is_new});
        // A file that needs no writing may be an edit that is not in force, and is taken back too.
        all.orders.emplace_back(machine, action);
        if (!next) continue;
        (machine == kHere ? here : others).orders.emplace_back(machine, action);
        written.push_back(machine);
    }
    (others.orders.empty() ? here : others).done = formatted("Written: {}.", survey_.names(written));
    stage.steps.insert(stage.steps.end(), {here, others});
    stage.undo.push_back(plan_.undoing_of(all, "Putting the files back"));
    if (stage.changes.empty())
        stage.changes.push_back(written.empty() ? "none"
                                                : "none to the settings; brought up to date: " + survey_.names(written));
}

std::vector<Step> Transition::join(const Words& comments) {
    Step here{"Giving the files to " + survey_.names(joining)}, others = here;
    for (const Index machine : joining) {
        const act::Join action{ids.at(machine), files_.whole(machine, wanted, comments)};
        plan_.checks.orders.emplace_back(machine, act::Check{action.node, action.contents, true});
        (machine == kHere ? here : others).orders.emplace_back(machine, action);
        if (!survey_[machine].seen.resources.empty() && !among(leaving, machine))
            plan_.notes.push_back(
                formatted("The CIB of {} is kept in /var/lib/pacemaker/cib.old-*.", survey_[machine].called()));
    }
    return {here, others};
}

Step Transition::start(Boot boot, bool quorate) const {
    Step step{.doing = formatted("Waiting for {} to join the ring", survey_.names(named)),
              .goal = {.watched = named, .quorate = quorate}};
    Indexes started;
    for (const Index machine : named) {
        const Seen& seen = survey_[machine].seen;
        const bool device = !wanted.settings.get("quorum.device.model").empty() && seen.qdevice.installed;
        if (among(joining, machine) || !seen.running || (device && !seen.qdevice.active)) {
            step.orders.emplace_back(machine, act::StartEngine{device, boot});
            started.push_back(machine);
        }
        step.goal.with.insert(ids.at(machine));
    }
    for (const Index machine : staying)
        if (survey_.is_member(machine)) step.goal.with.insert(ids.at(machine));
    step.done = formatted("Started and in the ring: {}.", survey_.names(started));
    return step;
}

void Transition::guard_resources_of(const Machine& joining_one) {
    if (joining_one.seen.resources.empty()) return;
    plan_.dangers.push_back(
        {Risk::drop_resources,
         formatted("Pacemaker on {} has resources of its own ({}), which would be stopped and put aside",
                   joining_one.called(), joined(joining_one.seen.resources))});
}

std::vector<Restarting> Transition::restarting() const {
    std::vector<Restarting> nodes;
    for (const Index machine : staying)
        if (const State& state = plan_.state_of(machine); survey_[machine].seen.running || state.joined)
            nodes.push_back({machine, ids.at(machine), state.in_force, state.file,
                             survey_.is_member(machine) || state.joined,
                             !needing_restart(state.in_force, state.file).empty()});
    return nodes;
}

Words Transition::keys_waiting() const {
    for (const Restarting& node : restarting())
        if (node.wanted) return needing_restart(node.in_force, node.file);
    return {};
}

bool Transition::refuse_early_join() {
    if (joining.empty() || go_one_by_one(restarting())) return false;
    plan_.refusal = formatted(
        "a new node would not work with the other nodes before they have restarted for {}; change one thing at a time",
        joined(keys_waiting()));
    return true;
}

void Transition::note_odd_ffsplit() {
    if (wanted.settings.get("quorum.device.net.algorithm") == "ffsplit" && wanted.settings.nodes().size() % 2 != 0)
        plan_.notes.emplace_back(
            "The quorum device's algorithm ffsplit is made for an even number of nodes; see corosync-qdevice(8).");
}

}  // namespace motet::change
