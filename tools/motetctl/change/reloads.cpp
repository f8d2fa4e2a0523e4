#include "tools/motetctl/change/reloads.h"

#include "libs/base/format.h"
#include "tools/motetctl/change/device.h"
#include "tools/motetctl/change/stack_guards.h"
#include "tools/motetctl/change/witness.h"

namespace motet::change {

Reloads::Reloads(const Survey& survey, const Request& request, std::vector<Wanted> course, Plan& plan)
    : survey_(survey),
      request_(request),
      before_(survey.settings()),
      course_(std::move(course)),
      plan_(plan),
      files_(survey, request, before_, course_),
      present_(survey.ring()),
      key_(survey.key()) {}

bool Reloads::anywhere(bool (*test)(const Machine&)) const {
    return std::ranges::any_of(survey_.machines, [&](const Machine& one) { return one.usable() && test(one); });
}

bool Reloads::begin() {
    if (refuse_machines(survey_, course_, true, plan_)) {
        Words changes = differences(before_, course_[0].settings);
        if (course_[0].rotated) changes.emplace_back("the key: a new one");
        plan_.append({changes});
        return false;
    }
    for (const std::string& word : request_.leaving)
        if (!before_.node_called(word))
            plan_.notes.push_back(word +
                                  " was removed before. The last steps are repeated, in case the removal was interrupted.");
    for (const Node& node : survey_.removed()) comments_.push_back(removal_comment(node));
    files_.guard(plan_);
    return true;
}

Transition Reloads::transition(std::size_t number) {
    const Settings& from = number == 0 ? before_ : course_.at(number - 1).settings;
    const auto is_new = [&](const Node& node, const Machine& one) {
        if (survey_.is_member(one.index) && one.seen.id == node.id) return false;
        const std::optional<Node> old = from.node(node.id);
        return one.seen.needs_files_of(node.id) || !old || survey_.machine_of(*old) != one.index;
    };
    return {survey_, from, course_.at(number), number == 0 ? left_over(survey_, request_, from) : Indexes(), is_new,
            files_,  plan_};
}

void Reloads::guard(Transition& next) {
    for (const Index machine : next.leaving) {
        const Machine& one = survey_[machine];
        if (!survey_.is_member(machine)) continue;
        plan_.dangers.push_back({.risk = Risk::stop_members,
                                 .why = one.called() + " is a member of the ring, and stops",
                                 .asked_for = !request_.leaving.empty()});
    }
    for (const Index machine : next.joining) {
        const Machine& one = survey_[machine];
        const bool was_node =
            among(next.leaving, machine) || (one.ours && one.seen.disk.self != next.ids.at(machine) &&
                                             std::ranges::count(survey_.removed(), one.seen.disk.self, &Node::id) != 0);
        if (!was_node) next.guard_resources_of(one);
        if (anywhere([](const Machine& other) { return other.seen.sbd.active; }) && !one.seen.sbd.enabled)
            plan_.dangers.push_back(
                {Risk::allow_fencing, "the cluster is fenced by sbd, which is not enabled on " + one.called()});
        std::string name = next.wanted.settings.node(next.ids.at(machine)).value_or(Node()).name;
        if (name.empty()) name = one.seen.host_name;
        if (!can_be_fenced(name, survey_.sights(kHere)))
            plan_.dangers.push_back(
                {Risk::allow_fencing, formatted("no device can fence {}; add it to a fence device first", name)});
    }
}

void Reloads::count_votes(const Transition& next, Stage& stage) {
    ctl::QuorumStep step{ctl::rule_of(next.before.snapshot()),
                         ctl::rule_of(next.wanted.settings.snapshot()),
                         survey_.quorate() ? present_ : NodeIds(),
                         {},
                         {}};
    step.device = survey_.quorate() && survey_[survey_.reference].seen.device_votes;
    step.new_key = fingerprint_of(next.wanted.key) != key_;
    for (const Node& node : before_.nodes())
        if (!survey_[survey_.machine_of(node)].seen.reached()) step.missed.insert(node.id);
    for (const Node& node : next.gone)
        if (present_.erase(node.id) != 0) step.stopped.insert(node.id);
    stage.quorum = ctl::count_of(step.after, present_, step.device);
    const Indexes coming =
        survey_.those(next.named, [&](const Machine& one) { return present_.insert(next.ids.at(one.index)).second; });
    if (!coming.empty())
        stage.quorum +=
            formatted("; with {} {} are present", survey_.names(coming), ctl::votes_of(step.after, present_, step.device));
    if (const std::string why = danger_of(step); !why.empty()) plan_.dangers.push_back({Risk::lose_quorum, why});
}

// The reload tries the links, too. Before it, a failure has changed no file. Returns what has to hold after the reload.
Goal Reloads::plan_trial(const Transition& next) {
    Goal goal;
    bool loses_link = false;
    for (const NodeId id : present_) {
        const std::optional<Node> was = next.before.node(id), is = next.wanted.settings.node(id);
        if (!was || !is || std::ranges::count(next.gone, id, &Node::id) != 0 || !survey_.ring().contains(id)) continue;
        for (std::size_t link = 0; link < was->written.size(); ++link)
            loses_link |=
                !was->written[link].empty() && (link >= is->written.size() || is->written[link] != was->written[link]);
        goal.with.insert(id);
        if (const Index machine = survey_.machine_of(*is); among(next.staying, machine)) goal.watched.push_back(machine);
    }
    if (!loses_link || goal.with.size() < 2) return {};
    if (goal.watched.size() < goal.with.size())
        plan_.notes.emplace_back("Links change, and are not tried before the reload, because a member was not reached.");
    else if (plan_.trial.orders.empty())
        for (const Index machine : goal.watched)
            plan_.trial.orders.emplace_back(machine,
                                            act::FindLinks{next.ids.at(machine), {{}, files_.settings_on(machine), ""}});
    return request_.allows(Risk::lose_quorum) ? Goal() : goal;
}

// While the resources move no file has changed, so a start calls the removal off.
Step Reloads::stop_leaving(const Transition& next) const {
    const std::string names = survey_.names(next.leaving);
    Step stop = step_for(next.leaving, act::StopEngine{}, formatted("Moving the resources off {} and stopping it", names),
                         formatted("Stopped: {}.", names));
    stop.emptied = pacemaker_names(survey_, next.leaving);
    for (const Index machine : next.leaving)
        if (survey_.is_member(machine)) stop.goal.without.insert(survey_[machine].seen.id);
    if (!stop.goal.without.empty())
        stop.goal.watched = survey_.those(next.staying, [](const Machine& one) { return one.seen.running; });
    return stop;
}

bool Reloads::reload(Transition& next, bool is_first) {
    const Wanted& wanted = next.wanted;
    const std::string key = fingerprint_of(wanted.key);
    Stage stage{.changes = differences(next.before, wanted.settings)};
    if (!key_.empty() && !key.empty() && key != key_)
        stage.changes.push_back(
            formatted("the key: {} -> {}", key_, wanted.rotated && request_.dry_run ? "a new one" : key));
    for (const Node& node : next.gone) {
        comments_.push_back(removal_comment(node));
        removed_.push_back(node);
    }
    Indexes only_leaving, only_coming, reused;
    for (const Index machine : next.leaving) {
        if (among(next.joining, machine)) continue;
        only_leaving.push_back(machine);
        if (next.ids.contains(machine))
            plan_.refusal =
                survey_[machine].called() + " would become another node; run the command on a node that keeps its id";
    }
    for (const Index machine : next.joining) (among(next.leaving, machine) ? reused : only_coming).push_back(machine);
    guard(next);
    guard_names(survey_, next.before, wanted.settings, plan_);
    count_votes(next, stage);
    guard_file_under_sbd(survey_, next.before, wanted.settings, present_.size(), plan_);
    const bool new_key = std::exchange(key_, key) != key;
    for (const Indexes* some : {&next.leaving, &next.joining})
        plan_.renewed.insert(plan_.renewed.end(), some->begin(), some->end());

    // A machine that leaves and joins gets its files back with those that leave, so here it only stops.
    stage.undo = {
        plan_.undoing_of(step_for(only_coming, act::Join{}, ""), formatted("Putting {} back", survey_.names(only_coming))),
        plan_.undoing_of(step_for(reused, act::StartEngine{}, ""), "Stopping " + survey_.names(reused))};
    if (!next.joining.empty())
        stage.steps.push_back(step_for({survey_.reference}, act::Fetch{}, "Fetching the keys of other programs"));
    const Step stop = stop_leaving(next);
    stage.steps.push_back(stop);
    if (!stop.emptied.empty()) stage.steps.push_back(await_resources(survey_, next.staying));
    next.write(comments_, is_first, stage);
    stage.steps.push_back({.doing = "Reloading", .reload = next.staying, .goal = plan_trial(next)});
    for (const Step& step : next.join(comments_)) stage.steps.push_back(step);
    const bool boots = anywhere([](const Machine& one) { return one.seen.engine.enabled || !one.seen.engine.installed; });
    stage.steps.push_back(
        next.start(boots ? Boot::enabled : Boot::disabled, survey_.quorate() && !request_.allows(Risk::lose_quorum)));
    stage.undo.push_back({.doing = "Reloading", .reload = next.staying});
    stage.undo.push_back(plan_.undoing_of(stop, formatted("Starting {} again", survey_.names(next.leaving))));
    plan_.append(stage);

    const bool reuses_id = std::ranges::any_of(
        next.joining, [&](Index machine) { return next.before.node(next.ids.at(machine)).has_value(); });
    plan_witness(survey_, next.before, wanted, {present_, reuses_id}, new_key, plan_);
    // Only now: a removal that is called off must leave a node that boots into its cluster.
    if (!only_leaving.empty())
        plan_.append({.steps = {step_for(only_leaving, act::StopEngine{.disables = true},
                                         "Disabling " + survey_.names(only_leaving))}});
    retiring_.insert(retiring_.end(), only_leaving.begin(), only_leaving.end());
    return new_key;
}

std::optional<Stage> Reloads::device_stage(const Transition& first, bool undoable) {
    const Settings& file = first.wanted.settings;
    const Indexes with_device =
        survey_.those(first.staying, [&](const Machine& one) { return one.seen.running || !has_arbiter(file); });
    return change::device_stage(survey_, with_device, first.before, file, plan_, undoable);
}

void Reloads::start_pacemakers(Transition& last_one, bool ends_course) {
    const bool managed = anywhere([](const Machine& one) { return one.seen.pacemaker.active; });
    const Indexes starting = survey_.those(last_one.named, [&](const Machine& one) {
        return managed && one.seen.pacemaker.installed && !plan_.state_of(one.index).running.pacemaker;
    });
    const bool boots = anywhere([](const Machine& one) { return one.seen.pacemaker.enabled; });
    if (!starting.empty())
        plan_.append({.steps = pacemaker_steps(survey_, starting, boots ? Boot::enabled : Boot::disabled)});
    for (const Index machine : last_one.named) {
        const Machine& one = survey_[machine];
        if (managed && !one.seen.pacemaker.installed)
            plan_.left.emplace_back(formatted("Pacemaker is not installed on {}; install it there", one.called()),
                                    Advice{kHere, {"cluster", "start"}});
        if (!managed && one.seen.pacemaker.active && among(last_one.joining, machine))
            plan_.notes.push_back(
                formatted("Pacemaker stays stopped on {}, as the cluster does not run Pacemaker.", one.called()));
    }
    if (!ends_course || (last_one.named.empty() && last_one.gone.empty())) return;
    const Settings& file = last_one.wanted.settings;
    if (file.nodes().size() == 2 && file.get("quorum.device.model").empty() && !has_witness(file) &&
        anywhere([](const Machine& one) { return one.seen.diskless_sbd; }))
        plan_.notes.emplace_back(formatted("sbd has no disk, and resets a node of a pair as soon as the other is gone; {}.",
                                           arbiter_advice(survey_)));
    last_one.note_odd_ffsplit();
}

Step Reloads::forget_removed(const Indexes& nodes) {
    const Settings& last = course_.back().settings;
    std::optional<Index> teller;  // a member whose Pacemaker runs
    for (const Index machine :
         survey_.those(nodes, [](const Machine& one) { return one.ours && one.seen.pacemaker.active; }))
        if (survey_.is_member(machine) && survey_[machine].seen.pacemaker_tools && !has_joined(machine)) teller = machine;
    std::vector<Node> gone = survey_.removed();
    gone.insert(gone.end(), removed_.begin(), removed_.end());
    const Indexes stored = survey_.those(nodes, [&](const Machine& one) {
        return one.seen.has_cib && one.seen.pacemaker.installed && !has_joined(one.index);
    });
    const bool can_edit =
        survey_.those(stored, [](const Machine& one) { return one.seen.pacemaker.active || !one.seen.pacemaker_tools; })
            .empty();
    std::map<NodeId, std::string> known = survey_[teller.value_or(survey_.reference)].seen.cib_nodes;
    // An earlier run may have reached the CIB and not the controller.
    for (const Node& node : teller ? survey_.removed() : std::vector<Node>())
        if (!node.name.empty() && std::ranges::any_of(request_.leaving, [&](const std::string& word) {
                return node.is_called(word) && !before_.node_called(word);
            }))
            known.emplace(node.id, node.name);
    Words names;
    for (const auto& [id, name] : known) {
        const auto node = std::ranges::find(gone, id, &Node::id);
        if (last.node(id) || last.node_called(name) || node == gone.end()) continue;
        // Of a machine that does not answer, only its fencing shows that it runs no resource.
        if (teller || (can_edit && !stored.empty() && among(retiring_, survey_.machine_of(*node))))
            names.push_back(name);
        else if (!stored.empty() && (!removed_.empty() || !request_.leaving.empty()))
            plan_.left.emplace_back(formatted("Pacemaker still knows {}, and may fence it at its start; it can be told "
                                              "only while it runs, so run motetctl cluster start first",
                                              name),
                                    Advice{kHere, {"node", "remove", std::to_string(id)}});
    }
    if (names.empty()) return {};
    return step_for(teller ? Indexes{*teller} : stored, act::Forget{names, !teller}, "Telling Pacemaker");
}

// This machine's files go last, as the command needs them to be run again.
void Reloads::clean_up() {
    const Indexes nodes =
        survey_.those(plan_.nodes, [&](const Machine& one) { return one.usable() || has_joined(one.index); });
    Stage stage;
    if (const Step forget = forget_removed(nodes); !forget.orders.empty()) stage.steps.push_back(forget);
    const bool rekeyed =
        std::ranges::any_of(course_, &Wanted::rotated) || key_ != survey_[survey_.reference].seen.key_in_force;
    if (!key_.empty() &&
        (rekeyed || !survey_.here().unfinished.empty() ||
         !survey_.those(nodes, [&](const Machine& one) { return one.seen.disk.key_fingerprint != key_; }).empty()))
        stage.steps.push_back(step_for(nodes, act::Purge{}, "Deleting earlier keys"));
    for (const Index machine : retiring_)
        (machine == kHere ? plan_.last : stage.steps.emplace_back()) = step_for(
            {machine}, act::Retire{}, "Putting the files aside", formatted("Retired: {}.", survey_[machine].called()));
    plan_.append(stage);
    plan_.proposed = files_.whole(kHere, course_[0], comments_);

    for (const Node& node : removed_) {
        const Machine& one = survey_[survey_.machine_of(node)];
        if (!one.seen.reached())
            plan_.missed.push_back(
                formatted("Not reached: {}. If it comes back, run motetctl node reset there.", one.called()));
        if (one.stranger()) plan_.notes.push_back(one.called() + " serves another cluster now, and is not touched.");
    }
}

}  // namespace motet::change
