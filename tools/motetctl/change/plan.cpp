#include "tools/motetctl/change/plan.h"

#include <algorithm>

#include "tools/motetctl/change/device.h"
#include "tools/motetctl/change/node_files.h"
#include "tools/motetctl/change/services.h"
#include "tools/motetctl/change/stack_guards.h"
#include "tools/motetctl/change/witness.h"
#include "tools/motetctl/programs.h"

namespace motet::change {
namespace {

bool among(const Indexes& machines, Index one) { return std::ranges::count(machines, one) != 0; }

// The reloads of create, apply, node and key. In each, the nodes that leave stop, those that stay get their files, the ring
// reloads, and those that come start. Up to there it can be taken back; Pacemaker and the deleting of keys come after.
class Changes {
public:
    Changes(const Survey& survey, const Request& request, const Settings& before, const std::vector<Wanted>& course,
            Plan& plan)
        : survey_(survey),
          request_(request),
          before_(before),
          course_(course),
          plan_(plan),
          files_(survey, request, before, course),
          creates_(request.action == Action::create) {}
    void plan();

private:
    struct Cast {
        std::vector<Node> gone;
        Indexes staying, leaving, joining, named;  // the last includes those that join
        std::map<Index, NodeId> ids;
    };

    bool anywhere(bool (*test)(const Machine&)) const;
    bool joins(const Node& node, const Settings& before, const Wanted& wanted) const;
    Cast cast(const Settings& before, const Wanted& wanted) const;
    bool refuse();
    void guard(const Wanted& wanted, const Cast& cast);
    void count_votes(const Settings& before, const Wanted& wanted, const Cast& cast, Stage& stage);
    void write(const Wanted& wanted, const Cast& cast, Stage& stage);
    Goal plan_trial(const Settings& before, const Wanted& wanted, const Cast& cast);
    void start(const Wanted& wanted, const Cast& cast, Stage& stage);
    void reload(const Settings& before, const Wanted& wanted);
    void restart(const Cast& cast);
    void bring_up(const Wanted& wanted, const Cast& cast);
    void clean_up();

    const Survey& survey_;
    const Request& request_;
    const Settings& before_;
    const std::vector<Wanted>& course_;
    Plan& plan_;
    NodeFiles files_;
    const bool creates_;

    // As the stages so far leave the cluster.
    NodeIds present_;
    std::map<Index, Settings> in_force_;
    std::string key_;
    Words comments_;
    std::vector<Node> removed_;
    Indexes joined_, retiring_;
};

bool Changes::anywhere(bool (*test)(const Machine&)) const {
    return !creates_ &&
           std::ranges::any_of(survey_.machines, [&](const Machine& one) { return one.usable() && test(one); });
}

// Whatever it has is put aside. Not so on a machine that an interrupted command has started: others count on its vote.
bool Changes::joins(const Node& node, const Settings& before, const Wanted& wanted) const {
    const Index machine = survey_.machine_of(node);
    const Seen& seen = survey_[machine].seen;
    if (among(joined_, machine) || (!creates_ && survey_.is_member(machine) && seen.id == node.id)) return false;
    if (seen.unused() || seen.runs_starter() || seen.disk.self != node.id) return true;
    if (creates_)
        return seen.disk.settings != wanted.settings || seen.disk.key != wanted.key || (seen.running && !seen.settled());
    const std::optional<Node> old = before.node(node.id);
    return !old || survey_.machine_of(*old) != machine;
}

Changes::Cast Changes::cast(const Settings& before, const Wanted& wanted) const {
    Cast out;
    out.gone = leaving_between(survey_, before, wanted);
    for (const Node& node : out.gone)
        if (const Index machine = survey_.machine_of(node); survey_[machine].usable()) out.leaving.push_back(machine);
    if (&wanted == course_.data())
        for (const Index machine : left_over(survey_, request_, before)) out.leaving.push_back(machine);
    for (const Node& node : wanted.settings.nodes()) {
        const Index machine = survey_.machine_of(node);
        const bool named = std::ranges::count(wanted.named, node.id, &Node::id) != 0;
        if (named) out.named.push_back(machine);
        if (named && joins(node, before, wanted))
            out.joining.push_back(machine);
        else if (among(joined_, machine) || (survey_[machine].usable() && !among(out.leaving, machine)))
            out.staying.push_back(machine);
        out.ids[machine] = node.id;
    }
    return out;
}

bool Changes::refuse() {
    Indexes needed;
    for (const Wanted& wanted : course_) {
        const Indexes all = survey_.machines_of(wanted.settings);
        for (const Index machine : all)
            if (std::ranges::count(all, machine) > 1)
                plan_.refusal = "two nodes of the list lead to one machine, " + survey_[machine].called();
        for (const Node& node : wanted.named) needed.push_back(survey_.machine_of(node));
    }
    const Indexes strangers = survey_.those(needed, &Machine::stranger);
    if (!strangers.empty())
        plan_.refusal = survey_.names(strangers) + ": has the file of another cluster, and is not touched";
    for (const Index machine : strangers) plan_.advice.push_back({machine, {"node", "reset"}});
    if (!plan_.refusal.empty()) return true;
    if (!refuse_unreached(survey_, needed, !creates_, plan_)) return false;
    plan_.lacks_ssh = std::ranges::all_of(survey_.machines, [](const Machine& one) {
        return one.same_as || one.seen.reached() || one.failure == Reply::Failure::ssh ||
               one.failure == Reply::Failure::sudo;
    });
    return true;
}

void Changes::guard(const Wanted& wanted, const Cast& cast) {
    for (const Index machine : cast.leaving) {
        const Machine& one = survey_[machine];
        if (!survey_.is_member(machine)) continue;
        plan_.dangers.push_back({.risk = Risk::stop_members,
                                 .why = one.called() + " is a member of the ring, and stops",
                                 .asked_for = request_.action != Action::apply});
    }
    for (const Index machine : cast.joining) {
        const Machine& one = survey_[machine];
        const bool was_node =
            among(cast.leaving, machine) || (!creates_ && one.ours && one.seen.disk.self != cast.ids.at(machine) &&
                                             std::ranges::count(survey_.removed(), one.seen.disk.self, &Node::id) != 0);
        if (creates_ && !one.seen.unused())
            plan_.dangers.push_back({Risk::overwrite, one.called() + " has the file of a cluster, " + one.seen.disk.path});
        if (creates_ && one.seen.ring.size() > 1)
            plan_.dangers.push_back({Risk::stop_members, one.called() + " is a member of a ring, and stops"});
        if (!was_node && !one.seen.resources.empty())
            plan_.dangers.push_back({Risk::drop_resources, "Pacemaker on " + one.called() + " has resources of its own (" +
                                                               joined(one.seen.resources) +
                                                               "), which would be stopped and put aside"});
        if (anywhere([](const Machine& other) { return other.seen.sbd.active; }) && !one.seen.sbd.enabled)
            plan_.dangers.push_back(
                {Risk::allow_fencing, "the cluster is fenced by sbd, which is not enabled on " + one.called()});
        std::string name = wanted.settings.node(cast.ids.at(machine)).value_or(Node()).name;
        if (name.empty()) name = one.seen.host_name;
        if (!creates_ && !can_be_fenced(name, survey_.sights(kHere)))
            plan_.dangers.push_back(
                {Risk::allow_fencing, "no device can fence " + name + "; add it to a fence device first"});
    }
}

void Changes::count_votes(const Settings& before, const Wanted& wanted, const Cast& cast, Stage& stage) {
    const bool quorate = !creates_ && survey_.quorate();
    ctl::QuorumStep step{
        ctl::rule_of(before.snapshot()), ctl::rule_of(wanted.settings.snapshot()), quorate ? present_ : NodeIds(), {}, {}};
    step.device = quorate && survey_[survey_.reference].seen.device_votes;
    step.new_key = fingerprint_of(wanted.key) != key_;
    for (const Node& node : before_.nodes())
        if (!survey_[survey_.machine_of(node)].seen.reached()) step.missed.insert(node.id);
    for (const Node& node : cast.gone)
        if (present_.erase(node.id) != 0) step.stopped.insert(node.id);
    const std::uint64_t expected = step.after.expected_in_ring();
    stage.quorum = creates_ ? std::to_string(step.after.threshold(expected).votes) + " of " + std::to_string(expected) +
                                  " votes will be needed"
                            : ctl::count_of(step.after, present_, step.device);
    const Indexes coming =
        survey_.those(cast.named, [&](const Machine& one) { return present_.insert(cast.ids.at(one.index)).second; });
    if (!coming.empty() && !creates_)
        stage.quorum += "; with " + survey_.names(coming) + " " +
                        std::to_string(ctl::votes_of(step.after, present_, step.device)) + " are present";
    if (const std::string why = creates_ ? "" : danger_of(step); !why.empty())
        plan_.dangers.push_back({Risk::lose_quorum, why});
}

// This node first: whatever another one has got, the command finds it here when it is run again.
void Changes::write(const Wanted& wanted, const Cast& cast, Stage& stage) {
    Step here{"Writing the files"}, others = here, back{"Putting the files back"};
    Indexes written;
    for (const Index machine : cast.staying) {
        const std::optional<Contents> contents = files_.next(machine, wanted, comments_, stage.changes, plan_);
        const NodeId id = cast.ids.at(machine);
        plan_.checks.orders.emplace_back(
            machine,
            Order{.verb = Verb::check,
                  .flag = among(joined_, machine),
                  .node = id,
                  .contents = among(joined_, machine) ? files_.whole(machine, wanted, comments_)
                                                      : contents.value_or(Contents{{}, files_.settings_on(machine), ""})});
        back.orders.emplace_back(machine,
                                 Order{.verb = Verb::undo,
                                       .node = id,
                                       .contents = &wanted == course_.data() ? files_.in_force_on(machine) : std::nullopt});
        if (!contents) continue;
        (machine == kHere ? here : others)
            .orders.emplace_back(machine, Order{.verb = Verb::write, .node = id, .contents = contents});
        written.push_back(machine);
    }
    (others.orders.empty() ? here : others).done = "Written: " + survey_.names(written) + ".";
    stage.steps.insert(stage.steps.end(), {here, others});
    stage.undo.push_back(back);
    if (stage.changes.empty())
        stage.changes.push_back(written.empty() ? "none"
                                                : "none to the settings; brought up to date: " + survey_.names(written));
}

// The reload tries the links, too. Before it, a failure has changed no file. Returns what has to hold after the reload.
Goal Changes::plan_trial(const Settings& before, const Wanted& wanted, const Cast& cast) {
    Goal goal;
    bool loses_link = false;
    for (const NodeId id : present_) {
        const std::optional<Node> was = before.node(id), is = wanted.settings.node(id);
        if (creates_ || !was || !is || std::ranges::count(cast.gone, id, &Node::id) != 0 || !survey_.ring().contains(id))
            continue;
        for (std::size_t link = 0; link < was->written.size(); ++link)
            loses_link |=
                !was->written[link].empty() && (link >= is->written.size() || is->written[link] != was->written[link]);
        goal.with.insert(id);
        if (const Index machine = survey_.machine_of(*is); among(cast.staying, machine)) goal.watched.push_back(machine);
    }
    if (!loses_link || goal.with.size() < 2) return {};
    const Indexes unable = survey_.those(goal.watched, [](const Machine& one) { return !one.seen.tries_links; });
    if (!unable.empty())
        plan_.notes.push_back("Links change, and are not tried, because " + survey_.names(unable) +
                              " runs a membership process of an earlier release.");
    else if (goal.watched.size() < goal.with.size())
        plan_.notes.emplace_back("Links change, and are not tried before the reload, because a member was not reached.");
    else if (plan_.trial.orders.empty())
        for (const Index machine : goal.watched)
            plan_.trial.orders.emplace_back(machine, Order{.verb = Verb::find_links,
                                                           .node = cast.ids.at(machine),
                                                           .contents = Contents{{}, files_.settings_on(machine), ""}});
    return request_.allows(Risk::lose_quorum) ? Goal() : goal;
}

void Changes::start(const Wanted& wanted, const Cast& cast, Stage& stage) {
    const bool device = !wanted.settings.get("quorum.device.model").empty();
    Step here{"Giving the files to " + survey_.names(cast.joining)},
        others = here, start{"Waiting for " + survey_.names(cast.named) + " to join the ring"};
    for (const Index machine : cast.joining) {
        Order order{.verb = Verb::check,
                    .flag = true,
                    .node = cast.ids.at(machine),
                    .contents = files_.whole(machine, wanted, comments_)};
        plan_.checks.orders.emplace_back(machine, order);
        order.verb = Verb::join;
        (machine == kHere ? here : others).orders.emplace_back(machine, order);
        if (!survey_[machine].seen.resources.empty() && !among(cast.leaving, machine))
            plan_.notes.push_back("The CIB of " + survey_[machine].called() + " is kept in /var/lib/pacemaker/cib.old-*.");
        in_force_[machine] = wanted.settings;
    }
    const bool boots =
        creates_ || anywhere([](const Machine& one) { return one.seen.engine.enabled || !one.seen.engine.installed; });
    Indexes started;
    for (const Index machine : cast.named) {
        const Seen& seen = survey_[machine].seen;
        const Units units{.engine = true, .qdevice = device && seen.qdevice.installed};
        if (among(cast.joining, machine) || !seen.running || (units.qdevice && !seen.qdevice.active)) {
            start.orders.emplace_back(machine,
                                      Order{.verb = Verb::start, .flag = boots, .units = units, .for_now = !boots});
            started.push_back(machine);
        }
        start.goal.with.insert(cast.ids.at(machine));
    }
    start.goal.watched = cast.named;
    start.goal.quorate = creates_ || (survey_.quorate() && !request_.allows(Risk::lose_quorum));
    for (const Index machine : cast.staying)
        if (survey_.is_member(machine)) start.goal.with.insert(cast.ids.at(machine));
    start.done = "Started and in the ring: " + survey_.names(started) + ".";
    stage.steps.insert(stage.steps.end(), {here, others, start});
    joined_.insert(joined_.end(), cast.joining.begin(), cast.joining.end());
}

void Changes::reload(const Settings& before, const Wanted& wanted) {
    const Cast who = cast(before, wanted);
    Stage stage{.changes = differences(before, wanted.settings)};
    if (const std::string key = fingerprint_of(wanted.key); !creates_ && !key_.empty() && !key.empty() && key != key_)
        stage.changes.push_back("the key: " + key_ + " -> " + (wanted.rotated && request_.dry_run ? "a new one" : key));
    for (const Node& node : who.gone) {
        comments_.push_back(removal_comment(node));
        removed_.push_back(node);
    }
    for (const Index machine : who.leaving)
        if (who.ids.contains(machine) && !among(who.joining, machine))
            plan_.refusal =
                survey_[machine].called() + " would become another node; run the command on a node that keeps its id";
    guard(wanted, who);
    if (!creates_) guard_names(survey_, before, wanted.settings, plan_);
    count_votes(before, wanted, who, stage);
    guard_file_under_sbd(survey_, before, wanted.settings, present_.size(), plan_);
    const bool new_key = std::exchange(key_, fingerprint_of(wanted.key)) != fingerprint_of(wanted.key);

    for (const Indexes* some : {&who.leaving, &who.joining})
        plan_.renewed.insert(plan_.renewed.end(), some->begin(), some->end());

    Indexes only_leaving = who.leaving, only_coming = who.named;
    std::erase_if(only_leaving, [&](Index machine) { return among(who.joining, machine); });
    std::erase_if(only_coming, [&](Index machine) { return among(who.leaving, machine) || !among(who.joining, machine); });
    stage.undo.push_back(step_for(only_coming, {.verb = Verb::undo}, "Putting " + survey_.names(only_coming) + " back"));
    Indexes reused = who.joining;
    std::erase_if(reused, [&](Index machine) { return !among(who.leaving, machine); });
    stage.undo.push_back(
        step_for(reused, {.verb = Verb::stop, .units = {.engine = true}}, "Stopping " + survey_.names(reused)));
    if (!who.joining.empty() && !creates_)
        stage.steps.push_back(step_for({survey_.reference}, {.verb = Verb::fetch}, "Fetching the keys of other programs"));

    // While the resources move no file has changed, so a start calls the removal off.
    Step stop = step_for(who.leaving, {.verb = Verb::stop, .units = {.engine = true}},
                         "Moving the resources off " + survey_.names(who.leaving) + " and stopping it",
                         "Stopped: " + survey_.names(who.leaving) + ".");
    stop.emptied = pacemaker_names(survey_, who.leaving);
    for (const Index machine : who.leaving)
        if (survey_.is_member(machine)) stop.goal.without.insert(survey_[machine].seen.id);
    if (!stop.goal.without.empty())
        stop.goal.watched = survey_.those(who.staying, [](const Machine& one) { return one.seen.running; });
    stage.steps.push_back(stop);
    if (!stop.emptied.empty()) stage.steps.push_back(await_resources(survey_, who.staying));
    write(wanted, who, stage);
    const Step reload{.doing = "Reloading", .reload = who.staying};
    stage.steps.push_back(reload);
    stage.steps.back().goal = plan_trial(before, wanted, who);
    start(wanted, who, stage);
    stage.undo.insert(stage.undo.end(), {reload, step_for(who.leaving, {.verb = Verb::undo},
                                                          "Starting " + survey_.names(who.leaving) + " again")});
    plan_.stages.push_back(stage);
    Presence presence{present_, present_};
    for (const Index machine : who.joining) presence.staying.erase(who.ids.at(machine));
    presence.reuses_id =
        std::ranges::any_of(who.joining, [&](Index machine) { return before.node(who.ids.at(machine)).has_value(); });
    plan_witness(survey_, before, wanted, presence, new_key, plan_);
    // Only now: a removal that is called off must leave a node that boots into its cluster.
    if (!only_leaving.empty())
        plan_.stages.push_back(
            {.steps = {step_for(only_leaving, {.verb = Verb::stop, .flag = true, .units = {.engine = true}},
                                "Disabling " + survey_.names(only_leaving))}});
    retiring_.insert(retiring_.end(), only_leaving.begin(), only_leaving.end());
    const Indexes with_device =
        survey_.those(who.staying, [&](const Machine& one) { return one.seen.running || !has_arbiter(wanted.settings); });
    const std::size_t so_far = plan_.stages.size();
    if (!creates_ && &wanted == course_.data()) plan_device(survey_, with_device, before, wanted.settings, plan_);
    // Where only settings change, the old files mend what the new ones have done.
    if (request_.action == Action::apply && !new_key && who.gone.empty() && who.leaving.empty() && who.named.empty() &&
        survey_.here().unfinished.empty()) {
        if (plan_.stages.size() > so_far && has_arbiter(wanted.settings)) join_device_to_reload(survey_, plan_);
        plan_.stages.back().steps.push_back({.doing = "Looking at the cluster", .judged = true});
    }
    bring_up(wanted, who);
    restart(who);
}

void Changes::bring_up(const Wanted& wanted, const Cast& cast) {
    const bool managed = anywhere([](const Machine& one) { return one.seen.pacemaker.active; });
    const Indexes starting = survey_.those(cast.named, [&](const Machine& one) {
        const Unit& unit = one.seen.pacemaker;
        const bool stopped = !unit.active || among(cast.joining, one.index);
        return unit.installed && stopped && (creates_ ? unit.active || unit.enabled : managed);
    });
    const bool enable = anywhere([](const Machine& one) { return one.seen.pacemaker.enabled; });
    if (!starting.empty()) {
        plan_.stages.push_back({.steps = pacemaker_steps(survey_, starting, enable)});
        for (auto& [machine, order] : plan_.stages.back().steps[0].orders) order.for_now = !enable && !creates_;
    }
    for (const Index machine : cast.named) {
        const Machine& one = survey_[machine];
        if (managed && !one.seen.pacemaker.installed)
            plan_.left.emplace_back("Pacemaker is not installed on " + one.called() + "; install it there",
                                    Advice{kHere, {"cluster", "start"}});
        if (!managed && !creates_ && one.seen.pacemaker.active && among(cast.joining, machine))
            plan_.notes.push_back("Pacemaker stays stopped on " + one.called() +
                                  ", as the cluster does not run Pacemaker.");
    }
    const bool pair = wanted.settings.nodes().size() == 2 && wanted.settings.get("quorum.device.model").empty() &&
                      !has_witness(wanted.settings);
    if (pair && &wanted == &course_.back() && !(cast.named.empty() && cast.gone.empty()) &&
        anywhere([](const Machine& one) { return one.seen.diskless_sbd; }))
        plan_.notes.emplace_back("sbd has no disk, and resets a node of a pair as soon as the other is gone; " +
                                 arbiter_advice(survey_) + ".");
    if (wanted.settings.get("quorum.device.net.algorithm") == "ffsplit" && wanted.settings.nodes().size() % 2 != 0 &&
        &wanted == &course_.back() && !(cast.named.empty() && cast.gone.empty()))
        plan_.notes.emplace_back(
            "The quorum device's algorithm ffsplit is made for an even number of nodes; see corosync-qdevice(8).");
}

// The first node to restart is part of the reload's stage: if it does not come back, the files are the likely cause.
void Changes::restart(const Cast& cast) {
    std::vector<Restarting> nodes;
    Words keys;
    for (const Index machine : cast.staying) {
        const Seen& seen = survey_[machine].seen;
        if (!seen.running && !in_force_.contains(machine)) continue;
        const Settings& running = in_force_.try_emplace(machine, seen.in_force).first->second;
        const Words waiting = needing_restart(running, files_.settings_on(machine));
        if (keys.empty()) keys = waiting;
        nodes.push_back({machine, cast.ids.at(machine), running, files_.settings_on(machine),
                         survey_.is_member(machine) || among(joined_, machine), !waiting.empty()});
    }
    // An interrupted restart may have left a node without its Pacemaker.
    const Indexes halted = survey_.those(cast.staying, [&](const Machine& one) {
        return request_.restart && survey_.quorate() && survey_.is_member(one.index) && !one.seen.pacemaker.active &&
               keeps_pacemaker(one);
    });
    if (!halted.empty()) plan_.stages.insert(plan_.stages.begin(), {.steps = pacemaker_steps(survey_, halted, false)});
    if (keys.empty()) return;
    const bool apart = !go_one_by_one(nodes);
    if (apart && !cast.joining.empty()) {
        plan_.refusal = "a new node would not work with the other nodes before they have restarted for " + joined(keys) +
                        "; change one thing at a time";
        if (request_.action != Action::apply) plan_.advice.push_back({kHere, {"cluster", "restart"}});
    }
    if (request_.action != Action::apply) return;
    plan_.offers_restart = !request_.restart;
    if (!request_.restart && apart && !agree(course_[0].settings, before_)) {
        Request restarting = request_;
        restarting.restart = true;
        plan_.dangers.push_back({Risk::stop_members,
                                 "a node that restarts for " + joined(keys) + " would not work with the other nodes",
                                 Advice{kHere, restarting.with_options()}});
    }
    if (!request_.restart) return;
    const std::size_t first = plan_.stages.size();
    plan_restarts(survey_, request_, nodes, plan_);
    for (const Restarting& node : nodes) in_force_[node.machine] = node.file;
    if (apart || plan_.stages.size() == first || !cast.leaving.empty() || !cast.named.empty()) return;
    std::vector<Step>& steps = plan_.stages[first - 1].steps;
    steps.insert(steps.end(), plan_.stages[first].steps.begin(), plan_.stages[first].steps.end());
    plan_.stages.erase(plan_.stages.begin() + static_cast<std::ptrdiff_t>(first));
}

// This machine's files go last, as the command needs them to be run again.
void Changes::clean_up() {
    const Settings& last = course_.back().settings;
    const Indexes nodes =
        survey_.those(plan_.nodes, [&](const Machine& one) { return one.usable() || among(joined_, one.index); });
    Stage stage;
    for (const Index machine :
         survey_.those(nodes, [](const Machine& one) { return one.ours && one.seen.pacemaker.active; }))
        if (survey_.is_member(machine) && survey_[machine].seen.pacemaker_tools && !among(joined_, machine))
            plan_.pacemaker = machine;
    std::vector<Node> gone = survey_.removed();
    gone.insert(gone.end(), removed_.begin(), removed_.end());
    const Indexes stored = survey_.those(nodes, [&](const Machine& one) {
        return one.seen.has_cib && one.seen.pacemaker.installed && !among(joined_, one.index);
    });
    const bool can_edit =
        survey_.those(stored, [](const Machine& one) { return one.seen.pacemaker.active || !one.seen.edits_cib; }).empty();
    std::map<NodeId, std::string> known = survey_[plan_.pacemaker.value_or(survey_.reference)].seen.cib_nodes;
    // An earlier run may have reached the CIB and not the controller.
    for (const Node& node : plan_.pacemaker ? survey_.removed() : std::vector<Node>())
        if (!node.name.empty() && std::ranges::any_of(request_.leaving, [&](const std::string& word) {
                return node.is_called(word) && !before_.node_called(word);
            }))
            known.emplace(node.id, node.name);
    Words names;
    for (const auto& [id, name] : known) {
        const auto node = std::ranges::find(gone, id, &Node::id);
        if (creates_ || last.node(id) || last.node_called(name) || node == gone.end()) continue;
        // Of a machine that does not answer, only its fencing shows that it runs no resource.
        if (plan_.pacemaker || (can_edit && !stored.empty() && among(retiring_, survey_.machine_of(*node))))
            names.push_back(name);
        else if (!stored.empty() && (!removed_.empty() || !request_.leaving.empty()))
            plan_.left.emplace_back("Pacemaker still knows " + name +
                                        ", and may fence it at its start; it can be told only while it runs, so run "
                                        "motetctl cluster start first",
                                    Advice{kHere, {"node", "remove", std::to_string(id)}});
    }
    if (!names.empty())
        stage.steps.push_back(step_for(plan_.pacemaker ? Indexes{*plan_.pacemaker} : stored,
                                       {.verb = Verb::forget, .flag = !plan_.pacemaker, .names = names},
                                       "Telling Pacemaker"));

    const bool rekeyed =
        std::ranges::any_of(course_, &Wanted::rotated) || key_ != survey_[survey_.reference].seen.key_in_force;
    if (!creates_ && !key_.empty() &&
        (rekeyed || !survey_.here().unfinished.empty() ||
         !survey_.those(nodes, [&](const Machine& one) { return one.seen.disk.key_fingerprint != key_; }).empty()))
        stage.steps.push_back(step_for(nodes, {.verb = Verb::purge}, "Deleting earlier keys"));
    for (const Index machine : retiring_)
        (machine == kHere ? plan_.last : stage.steps.emplace_back()) = step_for(
            {machine}, {.verb = Verb::retire}, "Putting the files aside", "Retired: " + survey_[machine].called() + ".");
    plan_.stages.push_back(stage);

    for (const Node& node : removed_) {
        const Machine& one = survey_[survey_.machine_of(node)];
        if (!one.seen.reached())
            plan_.missed.push_back("Not reached: " + one.called() + ". If it comes back, run motetctl node reset there.");
        if (one.stranger()) plan_.notes.push_back(one.called() + " serves another cluster now, and is not touched.");
    }
}

void Changes::plan() {
    const Seen& reference = survey_[survey_.reference].seen;
    plan_.nodes = survey_.machines_of(course_.back().settings);
    if (refuse()) {
        plan_.stages.push_back({.changes = differences(before_, course_[0].settings)});
        if (course_[0].rotated && !creates_) plan_.stages.back().changes.emplace_back("the key: a new one");
        return;
    }
    for (const std::string& word : request_.leaving)
        if (!before_.node_called(word))
            plan_.notes.push_back(word +
                                  " was removed before. The last steps are repeated, in case the removal was interrupted.");
    if (!creates_) {
        present_ = survey_.ring();
        key_ = reference.running ? reference.key_in_force : reference.disk.key_fingerprint;
        for (const Node& node : survey_.removed()) comments_.push_back(removal_comment(node));
        files_.guard(plan_);
    }
    for (const Wanted& wanted : course_) reload(&wanted == course_.data() ? before_ : (&wanted - 1)->settings, wanted);
    clean_up();
    plan_.proposed = files_.whole(kHere, course_[0], comments_);
}

}  // namespace

Step step_for(const Indexes& machines, const Order& order, std::string doing, std::string done) {
    Step step{std::move(doing), std::move(done)};
    for (const Index machine : machines) step.orders.emplace_back(machine, order);
    return step;
}

Expected expected_after(const Plan& plan, const Machine& machine) {
    const Seen& seen = machine.seen;
    Expected out{{seen.running, false, seen.pacemaker.active},
                 {seen.engine.enabled, seen.qdevice.enabled, seen.pacemaker.enabled}};
    const auto follow = [&out](const Order& order) {
        if (order.verb == Verb::join) out = {};
        if (order.verb == Verb::stop && order.units.engine) out.running = {};
        if (order.verb != Verb::stop && order.verb != Verb::start) return;
        const bool starts = order.verb == Verb::start;
        for (const auto unit : {&Units::engine, &Units::qdevice, &Units::pacemaker}) {
            if (!(order.units.*unit)) continue;
            out.running.*unit = starts;
            if (starts && (order.flag || order.for_now)) out.enabled.*unit = order.flag;
        }
        if (!starts && order.units.qdevice && !order.for_now) out.enabled.qdevice = false;
    };
    for (const Stage& stage : plan.stages)
        for (const Step& step : stage.steps)
            for (const auto& [target, order] : step.orders)
                if (target == machine.index) follow(order);
    return out;
}

Words pacemaker_names(const Survey& survey, const Indexes& machines) {
    Words out;
    for (const Index machine : machines)
        if (const Seen& seen = survey[machine].seen;
            survey.is_member(machine) && seen.pacemaker.active && seen.cib_nodes.contains(seen.id))
            out.push_back(seen.cib_nodes.at(seen.id));
    return out;
}

Plan plan_for(const Survey& survey, const Request& request) {
    Plan plan;
    const Seen& here = survey.here();
    const bool creates = request.action == Action::create;
    if (std::ranges::any_of(survey.machines, [](const Machine& one) { return one.seen.proxmox; })) {
        plan.refusal = kUnderProxmox;
    } else if (!creates && request.action != Action::reset && survey.settings().nodes().empty()) {
        plan.refusal =
            here.disk.path.empty()
                ? "this machine has no configuration; run this command on a node of the cluster, or see motetctl create"
                : here.disk.fault;
    } else if (request.action == Action::reset || request.action >= Action::start) {
        plan_services(survey, request, plan);
    } else {
        const Settings before = creates ? Settings() : survey.settings();
        Result<std::vector<Wanted>> course = wanted_by(survey, request, before);
        plan.continues = course && survey.assumed && course->size() > 1;
        const Wanted last = course ? course->back() : Wanted();
        if (plan.continues) course->resize(1);
        if (course) Changes(survey, request, before, *course, plan).plan();
        // Also for the present witness, which may have been reinstalled.
        if (course && !request.witness.empty()) plan.witness = Contents{{}, last.settings, last.key};
        if (!course) plan.refusal = course.error().text;
    }
    guard_stops_under_sbd(survey, plan);
    guard_lockspaces(survey, plan);
    guard_held_mounts(survey, plan);
    return plan;
}

}  // namespace motet::change
